using System.Buffers;
using Gache.Primitives;

namespace Gache.Cluster.Calls.Wire;

/// <summary>The result of reading received bytes.</summary>
internal enum FrameRead
{
    /// <summary>The frame is not whole yet.</summary>
    Incomplete,

    /// <summary>A frame.</summary>
    Whole,

    /// <summary>The bytes are not a frame. Nothing after them can be trusted, so the connection must end.</summary>
    Bad,
}

/// <summary>A whole frame.</summary>
/// <param name="Head">Its head.</param>
/// <param name="Body">Its body; empty if <paramref name="IsDropped"/>.</param>
/// <param name="IsDropped">True if there was no memory for the body. It was read and found intact, but not kept.</param>
/// <param name="HeldBytes">The bytes that the frame took from the budget. The code that takes the frame must return them.</param>
internal readonly record struct ReceivedFrame(FrameHead Head, ReadOnlyMemory<byte> Body, bool IsDropped, int HeldBytes);

/// <summary>Assembles frames from bytes as they arrive. Memory grows with the bytes that arrived, never with the length that a frame claims.</summary>
internal sealed class FrameAssembler(ByteBudget budget)
{
    private readonly byte[] headBytes = new byte[FrameHead.Length];
    private FrameHead head;
    private byte[] body = [];
    private int filled;
    private int held;
    private uint sum;
    private bool hasHead;
    private bool isDropped;

    /// <summary>The length of the frame that has begun to arrive, or 0.</summary>
    public int BegunLength => hasHead ? FrameHead.Length + head.BodyLength : 0;

    /// <summary>True if a frame has begun to arrive whose bytes would hold a socket loop too long.</summary>
    public bool HasBegunLarge => hasHead && head.BodyLength > CallLimits.SmallBodyBytes;

    /// <summary>Reads on. Removes the bytes that it used from <paramref name="received"/>. Pass the remaining bytes again, together with the next
    /// ones.</summary>
    public FrameRead Read(ref ReadOnlySequence<byte> received, out ReceivedFrame frame, out string? fault)
    {
        frame = default;
        fault = null;
        if (!hasHead)
        {
            if (received.Length < FrameHead.Length) return FrameRead.Incomplete;
            received.Slice(0, FrameHead.Length).CopyTo(headBytes);
            fault = FrameHead.TryRead(headBytes, out head);
            if (fault is not null) return FrameRead.Bad;
            received = received.Slice(FrameHead.Length);
            hasHead = true;
        }

        while (filled < head.BodyLength && !received.IsEmpty)
        {
            ReadOnlySpan<byte> part = received.FirstSpan;
            part = part[..Math.Min(part.Length, head.BodyLength - filled)];
            sum = Crc32C.Compute(part, sum);
            Keep(part);
            filled += part.Length;
            received = received.Slice(part.Length);
        }

        if (filled < head.BodyLength) return FrameRead.Incomplete;
        if (!FrameHead.IsIntact(headBytes, sum))
        {
            fault = "the checksum of a frame does not match";
            return FrameRead.Bad;
        }

        frame = new ReceivedFrame(head, isDropped ? default : body.AsMemory(0, filled), isDropped, held);
        held = 0;
        Reset();
        return FrameRead.Whole;
    }

    /// <summary>Returns the memory of the incomplete frame to the budget. Called at the end of the connection.</summary>
    public void Drop()
    {
        budget.Return(held);
        held = 0;
        Reset();
    }

    private void Keep(ReadOnlySpan<byte> part)
    {
        if (isDropped) return;
        int needed = filled + part.Length;
        if (needed > body.Length)
        {
            int next = Math.Min(head.BodyLength, Math.Max(Math.Max(needed, body.Length * 2), CallLimits.SmallBodyBytes));
            bool hasRoom = head.BodyLength <= CallLimits.SmallBodyBytes
                ? budget.TryTakeSmall(next - held)
                : budget.TryTake(next - held, keptFree: CallLimits.ReservedForSmallBytes(budget.LimitBytes));
            if (!hasRoom)
            {
                budget.Return(held);
                held = 0;
                body = [];
                isDropped = true;
                return;
            }

            held = next;
            byte[] larger = GC.AllocateUninitializedArray<byte>(next);
            body.AsSpan(0, filled).CopyTo(larger);
            body = larger;
        }

        part.CopyTo(body.AsSpan(filled));
    }

    private void Reset()
    {
        body = []; // the last body belongs to the code that took the frame
        filled = 0;
        sum = 0;
        hasHead = isDropped = false;
    }
}
