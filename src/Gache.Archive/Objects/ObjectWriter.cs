using System.IO.Compression;
using System.Text;
using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Past;

namespace Gache.Archive.Objects;

/// <summary>Writes an object of an archive.</summary>
/// <remarks>
/// The format is little-endian: <see cref="Magic"/>, then frames. A frame has a CRC-32C of its rest (4 bytes), the length of its compressed
/// body (4), the plain length (4), the format's version (1), a <see cref="PastPieceKind"/> (1), and the body in Brotli.
/// The last frame is an <see cref="PastPieceKind.End"/>. Each checksum continues the one before, and the first continues that of the
/// object's name. The name has the shard and the indexes, so an object cannot stand in for another.
/// </remarks>
internal sealed class ObjectWriter(IUpload upload, ObjectName name) : IAsyncDisposable
{
    public const byte Version = 1;
    public const int HeadBytes = 14;

    private const int Quality = 1; // higher ones take several times as long
    private const int WindowBits = 20;
    private const int EnoughBytes = 1 << 20;

    private readonly ByteWriter buffer = Begin();
    private uint checksum = FirstChecksum(name);

    public static ReadOnlySpan<byte> Magic => "GACHEARC"u8;

    public static uint FirstChecksum(ObjectName name) => Crc32C.Compute(Encoding.UTF8.GetBytes(name.Path));

    /// <summary>Adds a frame.</summary>
    public async ValueTask WriteAsync(PastPieceKind kind, ReadOnlyMemory<byte> body, CancellationToken stop)
    {
        Encode(kind, body.Span);
        if (buffer.Length < EnoughBytes) return;
        await upload.WriteAsync(buffer.WrittenMemory, stop).ConfigureAwait(false);
        buffer.Clear();
    }

    /// <summary>Adds the last frame, and makes the object appear.</summary>
    public async Task FinishAsync(CancellationToken stop)
    {
        Encode(PastPieceKind.End, []);
        await upload.WriteAsync(buffer.WrittenMemory, stop).ConfigureAwait(false);
        await upload.FinishAsync(stop).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => upload.DisposeAsync();

    private static ByteWriter Begin()
    {
        var first = new ByteWriter();
        first.WriteBytes(Magic);
        return first;
    }

    private void Encode(PastPieceKind kind, ReadOnlySpan<byte> body)
    {
        int start = buffer.Length;
        buffer.WriteUInt64(0);
        buffer.WriteUInt32((uint)body.Length);
        buffer.WriteByte(Version);
        buffer.WriteByte((byte)kind);
        Span<byte> space = buffer.GetSpan(BrotliEncoder.GetMaxCompressedLength(body.Length));
        bool fits = BrotliEncoder.TryCompress(body, space, out int length, Quality, WindowBits);
        Invariant.Holds(fits, $"{body.Length} bytes cannot be compressed");
        buffer.Advance(length);
        buffer.PatchUInt32(start + sizeof(uint), (uint)length);
        checksum = Crc32C.Compute(buffer.Written[(start + sizeof(uint))..], checksum);
        buffer.PatchUInt32(start, checksum);
    }
}
