using System.Buffers;

namespace Gache.Primitives.Pipes;

/// <summary>The bytes that a client has sent and its connection has not consumed. Its owner must lock it.</summary>
/// <remarks>The arrays are never used again. So a small request takes only its own size, and no bytes change under a reader.</remarks>
public struct ReceivedBytes
{
    /// <summary>Bytes that follow others get an array of at least this size. So single bytes cannot take much memory (P10).</summary>
    private const int LeastFollowingBytes = 4 * 1024;

    private Piece? first;
    private Piece? last;
    private long consumed; // these three count from the beginning of the connection
    private long examined;
    private long received;

    /// <summary>The bytes that are not consumed.</summary>
    public readonly ReadOnlySequence<byte> All =>
        first is null ? ReadOnlySequence<byte>.Empty : new(first, (int)(consumed - first.RunningIndex), last!, last!.Memory.Length);

    /// <summary>The number of bytes that the reader has not examined.</summary>
    public readonly long Unexamined => received - examined;

    /// <summary>Adds a copy of bytes.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        received += bytes.Length;
        if (last is not null) bytes = last.Take(bytes);
        if (bytes.IsEmpty) return;
        var piece = new Piece(Math.Max(bytes.Length, last is null ? 0 : LeastFollowingBytes), received - bytes.Length, last);
        piece.Take(bytes);
        (first, last) = (first ?? piece, piece);
    }

    /// <summary>Forgets the bytes before a position, and notes how far the reader has examined the others.</summary>
    public void Advance(SequencePosition consumedTo, SequencePosition examinedTo)
    {
        consumed = Math.Max(consumed, OffsetOf(consumedTo));
        examined = Math.Max(consumed, OffsetOf(examinedTo));
        while (first is not null && first.RunningIndex + first.Memory.Length <= consumed) first = first.Unlink();
        if (first is null) last = null;
    }

    /// <summary>A position in an empty sequence has no piece.</summary>
    private static long OffsetOf(SequencePosition position) =>
        position.GetObject() is Piece piece ? piece.RunningIndex + position.GetInteger() : 0;

    private sealed class Piece : ReadOnlySequenceSegment<byte>
    {
        private readonly byte[] array;

        public Piece(int capacity, long offset, Piece? before)
        {
            (array, RunningIndex) = (GC.AllocateUninitializedArray<byte>(capacity), offset);
            Memory = array.AsMemory(0, 0);
            before?.Next = this;
        }

        /// <summary>Returns the next piece and forgets it. Otherwise an old result of a read would keep all later bytes (P10).</summary>
        public Piece? Unlink()
        {
            var next = (Piece?)Next;
            Next = null;
            return next;
        }

        /// <summary>Appends as many bytes as fit, and returns the others.</summary>
        public ReadOnlySpan<byte> Take(ReadOnlySpan<byte> bytes)
        {
            int count = Math.Min(bytes.Length, array.Length - Memory.Length);
            bytes[..count].CopyTo(array.AsSpan(Memory.Length));
            Memory = array.AsMemory(0, Memory.Length + count);
            return bytes[count..];
        }
    }
}
