using System.Buffers.Binary;
using System.IO.Compression;
using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Past;

namespace Gache.Archive.Objects;

/// <summary>A piece of the past without its frame.</summary>
internal readonly record struct Frame(PastPieceKind Kind, ReadOnlyMemory<byte> Body);

/// <summary>Reads and checks what an <see cref="ObjectWriter"/> wrote.</summary>
/// <param name="stream">The object.</param>
/// <param name="name">Its name.</param>
/// <param name="address">Names it in messages.</param>
internal sealed class ObjectReader(Stream stream, ObjectName name, string address) : IDisposable
{
    private const int MaxBodyBytes = 64 << 20;

    private readonly byte[] head = new byte[ObjectWriter.HeadBytes];
    private byte[] compressed = [];
    private uint checksum = ObjectWriter.FirstChecksum(name);
    private long offset;

    /// <summary>Returns the next frame; null at the end.</summary>
    /// <exception cref="ArchiveException">The store failed, or the object is damaged.</exception>
    public async ValueTask<Frame?> ReadAsync(CancellationToken stop)
    {
        if (offset == 0)
        {
            await FillAsync(head.AsMemory(0, ObjectWriter.Magic.Length), stop).ConfigureAwait(false);
            if (!head.AsSpan().StartsWith(ObjectWriter.Magic)) throw Damaged();
        }

        await FillAsync(head, stop).ConfigureAwait(false);
        int length = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(sizeof(uint)));
        if (length is < 0 or > MaxBodyBytes) throw Damaged();
        if (compressed.Length < length) compressed = new byte[length];
        await FillAsync(compressed.AsMemory(0, length), stop).ConfigureAwait(false);
        Frame frame = Decode(compressed.AsSpan(0, length));
        if (frame.Kind != PastPieceKind.End) return frame;
        return await ReadSomeAsync(head, stop).ConfigureAwait(false) == 0 ? null : throw Damaged();
    }

    /// <inheritdoc/>
    public void Dispose() => stream.Dispose();

    private Frame Decode(ReadOnlySpan<byte> body)
    {
        var fields = new ByteReader(head);
        checksum = Crc32C.Compute(body, Crc32C.Compute(head.AsSpan(sizeof(uint)), checksum));
        if (fields.ReadUInt32() != checksum) throw Damaged();
        fields.ReadUInt32();
        uint plainLength = fields.ReadUInt32();
        if (fields.ReadByte() != ObjectWriter.Version) throw ArchiveException.TooNew(address);
        byte[] plain = plainLength <= MaxBodyBytes ? GC.AllocateUninitializedArray<byte>((int)plainLength) : throw Damaged();
        if (!BrotliDecoder.TryDecompress(body, plain, out int written) || written != plain.Length) throw Damaged();
        return new Frame((PastPieceKind)fields.ReadByte(), plain);
    }

    private async ValueTask FillAsync(Memory<byte> bytes, CancellationToken stop)
    {
        int count = await ReadSomeAsync(bytes, stop).ConfigureAwait(false);
        offset += count;
        if (count < bytes.Length) throw Damaged($"is truncated after {offset} bytes");
    }

    private async ValueTask<int> ReadSomeAsync(Memory<byte> bytes, CancellationToken stop)
    {
        try
        {
            return await stream.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, stop).ConfigureAwait(false);
        }
        catch (IOException failure)
        {
            throw Damaged($"cannot be read: {failure.Message}");
        }
    }

    private ArchiveException Damaged() => Damaged($"is damaged within its first {offset} bytes");

    private ArchiveException Damaged(string how) => new(ArchiveFault.Damaged, $"{address} {how}") { Lost = name };
}
