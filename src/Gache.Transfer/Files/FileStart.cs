using System.IO.Compression;
using Gache.Primitives;

namespace Gache.Transfer.Files;

/// <summary>The first bytes of a file, which show its format, and all its bytes. Both are unpacked if the file has gzip.</summary>
internal sealed record FileStart(byte[] Head, Stream Whole)
{
    /// <summary>Enough for the notes with which Redis begins an RDB file.</summary>
    private const int HeadBytes = 128;

    /// <summary>Reads the start of a stream, which need not seek.</summary>
    public static FileStart Read(Stream file)
    {
        byte[] head = new byte[HeadBytes];
        head = head[..file.ReadAtLeast(head, HeadBytes, throwOnEndOfStream: false)];
        var whole = new Rejoined(head, file);
        return head is [0x1F, 0x8B, ..] ? Read(new GZipStream(whole, CompressionMode.Decompress)) : new FileStart(head, whole);
    }

    /// <summary>Returns the reason why a read has failed, for a message.</summary>
    public static string ReasonOf(Exception failure) =>
        failure is InvalidDataException ? "the gzip archive is damaged or truncated" : failure.Message;

    /// <summary>A stream whose first bytes were read already.</summary>
    private sealed class Rejoined(ReadOnlyMemory<byte> head, Stream rest) : SequentialStream(FileAccess.Read)
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            if (head.IsEmpty) return rest.Read(buffer, offset, count);
            count = Math.Min(count, head.Length);
            head[..count].CopyTo(buffer.AsMemory(offset));
            head = head[count..];
            return count;
        }
    }
}
