using System.Buffers;
using System.IO.Pipelines;
using Gache.Primitives;
using Gache.Server.Hosting.Clients;

namespace Gache.Server.Http.Bodies;

/// <summary>Reads the body of a request.</summary>
internal static class ValueBody
{
    /// <summary>A streamed body takes its share of the budget in steps of this size.</summary>
    private const int StepBytes = BudgetShare.SmallBytes;

    /// <summary>How a streamed body ended.</summary>
    public enum End
    {
        /// <summary>The body is complete.</summary>
        Complete,

        /// <summary>The body is longer than the limit. The rest was not read.</summary>
        TooLarge,

        /// <summary>The budget is used up.</summary>
        OverBudget,
    }

    /// <summary>Returns true if all <paramref name="length"/> bytes of the body have arrived already. The caller must then consume <paramref name="body"/>.</summary>
    public static bool TryPeek(PipeReader reader, int length, out ReadOnlySequence<byte> body)
    {
        body = default;
        if (!reader.TryRead(out ReadResult read)) return false;
        if (read.Buffer.Length >= length)
        {
            body = read.Buffer.Slice(0, length);
            return true;
        }

        reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        return false;
    }

    /// <summary>Reads a body of known length into <paramref name="destination"/>.</summary>
    /// <exception cref="BadHttpRequestException">The body was cut off, or came too slowly.</exception>
    public static async Task ReadAsync(PipeReader reader, Memory<byte> destination, SlowClients.Sender sender)
    {
        int filled = 0;
        while (filled < destination.Length)
        {
            ReadResult read = await sender.WaitAsync(reader.ReadAsync(), filled).ConfigureAwait(false);
            read.Buffer.CopyTo(destination.Span[filled..]);
            filled += (int)read.Buffer.Length;
            reader.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted && filled < destination.Length)
                throw new BadHttpRequestException("the body ended early", StatusCodes.Status400BadRequest);
        }
    }

    /// <summary>Reads a body of unknown length, and counts its bytes as they arrive.</summary>
    /// <param name="reader">The source of the body.</param>
    /// <param name="limit">The most bytes that the body may have.</param>
    /// <param name="into">Where the bytes are written.</param>
    /// <param name="share">The body's share of its budget.</param>
    /// <param name="sender">The client, if it may be cut off when others find no room for their bodies; null if it may not.</param>
    /// <exception cref="BadHttpRequestException">The body was cut off, came too slowly, or has malformed chunks.</exception>
    public static async Task<End> ReadStreamAsync(PipeReader reader, int limit, ByteWriter into, BudgetShare share, SlowClients.Sender? sender = null)
    {
        while (true)
        {
            ReadResult read = sender is null
                ? await reader.ReadAsync().ConfigureAwait(false)
                : await sender.WaitAsync(reader.ReadAsync(), into.Length).ConfigureAwait(false);
            foreach (ReadOnlyMemory<byte> piece in read.Buffer)
            {
                if (into.Length + piece.Length > limit)
                {
                    reader.AdvanceTo(read.Buffer.End);
                    return End.TooLarge;
                }

                while (share.Bytes < into.Length + piece.Length)
                {
                    if (share.TryGrow(StepBytes)) continue;
                    reader.AdvanceTo(read.Buffer.End);
                    return End.OverBudget;
                }

                into.WriteBytes(piece.Span);
            }

            reader.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted) return End.Complete;
        }
    }
}
