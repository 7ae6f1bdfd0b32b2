using System.Buffers.Binary;

namespace Gache.Bench.Bare.Limit;

/// <summary>
/// The frames between two processes: a head, followed by a batch of writes. A round of reads has no batch. An answer is only a head.
/// </summary>
internal static class Frame
{
    public const int HeadBytes = 16;

    /// <summary>Writes a head.</summary>
    /// <param name="into">At least <see cref="HeadBytes"/> long.</param>
    /// <param name="batchBytes">The length of the batch that follows; 0 for a round of reads.</param>
    /// <param name="number">The number of the batch or the round, from 1.</param>
    public static void WriteHead(Span<byte> into, int batchBytes, long number)
    {
        BinaryPrimitives.WriteInt64LittleEndian(into, batchBytes);
        BinaryPrimitives.WriteInt64LittleEndian(into[sizeof(long)..], number);
    }

    /// <summary>Reads a head.</summary>
    public static (int BatchBytes, long Number) ReadHead(ReadOnlySpan<byte> from) =>
        ((int)BinaryPrimitives.ReadInt64LittleEndian(from), BinaryPrimitives.ReadInt64LittleEndian(from[sizeof(long)..]));

    /// <summary>Receives frames. It ends the process when the other side closes, because the figures would be wrong without it.</summary>
    /// <param name="stream">A blocking stream.</param>
    /// <param name="bufferBytes">At least the length of the longest frame.</param>
    /// <param name="take">
    /// Gets the received bytes, at least a whole head. It returns how many it has used, or 0 if the frame is not complete yet.
    /// </param>
    public static void ReceiveAll(Stream stream, int bufferBytes, Func<ReadOnlySpan<byte>, int> take)
    {
        byte[] buffer = new byte[bufferBytes];
        int filled = 0;
        while (stream.Read(buffer.AsSpan(filled)) is var received and > 0)
        {
            filled += received;
            int at = 0;
            while (filled - at >= HeadBytes && take(buffer.AsSpan(at, filled - at)) is var taken and > 0) at += taken;
            buffer.AsSpan(at, filled - at).CopyTo(buffer);
            filled -= at;
        }

        Environment.Exit(1);
    }
}
