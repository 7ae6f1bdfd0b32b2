using System.Buffers;
using System.Buffers.Binary;
using Gache.Log.Files;
using Gache.Primitives;

namespace Gache.Log.Snapshots;

/// <summary>Reads a snapshot: its head, then chunk after chunk, or its raw bytes for a transfer.</summary>
public sealed class SnapshotReader : IDisposable
{
    private readonly IFileSystem files;
    private readonly IFile file;
    private byte[] buffer = [];
    private long offset;
    private ulong chunks;
    private bool isAtEnd;

    private SnapshotReader(IFileSystem files, IFile file, SnapshotFileHead head, long offset) =>
        (this.files, this.file, Head, this.offset) = (files, file, head, offset);

    /// <summary>The head of the snapshot.</summary>
    public SnapshotFileHead Head { get; }

    /// <summary>The path of the file.</summary>
    public string Path => file.Path;

    /// <summary>The length of the file in bytes. A transfer sends all of them.</summary>
    public long Length => file.Length;

    /// <summary>The offset of the next chunk's frame in the file.</summary>
    public long Offset => offset;

    /// <summary>Opens a snapshot and checks its head.</summary>
    /// <exception cref="SnapshotFileDamagedException">The head is not what was written.</exception>
    /// <exception cref="LogFormatException">The format is unknown.</exception>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public static SnapshotReader Open(IFileSystem files, string path)
    {
        IFile file = files.Open(path);
        try
        {
            SnapshotFileHead head = ReadHead(file, out long end);
            return new SnapshotReader(files, file, head, end);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Reads and checks the next chunk. Returns false after the last one. Only then is the snapshot known to be whole.</summary>
    /// <param name="chunk">The bytes as they were appended. Valid until the next call.</param>
    /// <exception cref="SnapshotFileDamagedException">The bytes are not what was written, or the file ends too early or too late.</exception>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public bool TryReadChunk(out ReadOnlyMemory<byte> chunk)
    {
        chunk = default;
        if (isAtEnd) return false;
        Span<byte> frame = stackalloc byte[SnapshotChunkFormat.HeadBytes];
        if (file.Read(offset, frame) < frame.Length) throw Damaged("the file ends before its trailer");
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(frame);
        isAtEnd = length == SnapshotChunkFormat.Trailer;
        int count = isAtEnd ? SnapshotChunkFormat.TrailerBytes - SnapshotChunkFormat.HeadBytes : (int)Math.Min(length, SnapshotChunkFormat.MaxBytes + 1);
        if (count is 0 or > SnapshotChunkFormat.MaxBytes) throw Damaged($"a chunk has an impossible length of {length} bytes");
        if (buffer.Length < count) Replace(ArrayPool<byte>.Shared.Rent(count));
        Memory<byte> bytes = buffer.AsMemory(0, count);
        if (file.Read(offset + SnapshotChunkFormat.HeadBytes, bytes.Span) < count) throw Damaged("the file ends within a chunk");
        if (SnapshotChunkFormat.Checksum(offset, length, bytes.Span) != BinaryPrimitives.ReadUInt32LittleEndian(frame[sizeof(uint)..]))
            throw Damaged("a chunk does not match its checksum");
        if (isAtEnd) CheckTrailer(bytes.Span);
        offset += SnapshotChunkFormat.HeadBytes + count;
        chunks++;
        if (!isAtEnd) chunk = bytes;
        return !isAtEnd;
    }

    /// <summary>Reads and checks everything that is left.</summary>
    /// <exception cref="SnapshotFileDamagedException">The bytes are not what was written.</exception>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public void Verify()
    {
        while (TryReadChunk(out _))
        {
        }
    }

    /// <summary>Reads bytes of the file unchanged, for a transfer. The receiver checks them.</summary>
    /// <returns>How many bytes were read. Fewer than requested only at the end of the file.</returns>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public int ReadRaw(long from, Span<byte> into) => file.Read(from, into);

    /// <inheritdoc/>
    public void Dispose()
    {
        Replace([]);
        file.Dispose();
    }

    private static SnapshotFileHead ReadHead(IFile file, out long end)
    {
        Span<byte> prefix = stackalloc byte[SnapshotFileHead.PrefixBytes];
        if (file.Read(0, prefix) < prefix.Length) throw new SnapshotFileDamagedException(file.Path, 0, "the file is "
            + "shorter than its header");
        var reader = new ByteReader(prefix);
        if (!reader.ReadBytes(SnapshotFileHead.Magic.Length).SequenceEqual(SnapshotFileHead.Magic))
            throw new SnapshotFileDamagedException(file.Path, 0, "the file is not a snapshot");
        uint version = reader.ReadUInt32();
        uint length = reader.ReadUInt32();
        end = prefix.Length + length + sizeof(uint);
        byte[] bytes = length > SnapshotFileHead.MaxBodyBytes ? [] : new byte[end];
        bool isThere = bytes.Length > 0 && file.Read(0, bytes) == bytes.Length;
        if (version != SnapshotFileHead.Version)
        {
            // A wrong byte in the version is damage, not a newer format. In that case the checksum is right again with the known version in its place.
            if (isThere) BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(SnapshotFileHead.Magic.Length), SnapshotFileHead.Version);
            if (!isThere || !IsWhole(bytes)) throw new LogFormatException(file.Path, version, SnapshotFileHead.Version);
            throw new SnapshotFileDamagedException(file.Path, SnapshotFileHead.Magic.Length, "the version in the header is damaged");
        }

        if (bytes.Length == 0) throw new SnapshotFileDamagedException(file.Path, 0, "the header has an impossible "
            + $"length of {length} bytes");
        if (!isThere) throw new SnapshotFileDamagedException(file.Path, 0, "the file ends within its header");
        if (!IsWhole(bytes) || !SnapshotFileHead.TryDecodeBody(bytes.AsSpan(prefix.Length..^sizeof(uint)), out SnapshotFileHead head))
            throw new SnapshotFileDamagedException(file.Path, 0, "the header does not match its checksum");
        return head;
    }

    private static bool IsWhole(ReadOnlySpan<byte> head) => Crc32C.Compute(head[..^sizeof(uint)]) == BinaryPrimitives.ReadUInt32LittleEndian(head[^sizeof(uint)..]);

    private void CheckTrailer(ReadOnlySpan<byte> trailer)
    {
        ulong count = BinaryPrimitives.ReadUInt64LittleEndian(trailer);
        ulong length = BinaryPrimitives.ReadUInt64LittleEndian(trailer[8..]);
        if (count != chunks || length != (ulong)file.Length)
            throw Damaged($"the trailer says {count} chunks and {length} bytes, but the file has {chunks} chunks and {file.Length} bytes");
    }

    private SnapshotFileDamagedException Damaged(string what) => new(file.Path, offset, what);

    private void Replace(byte[] other)
    {
        if (buffer.Length > 0) ArrayPool<byte>.Shared.Return(buffer);
        buffer = other;
    }
}
