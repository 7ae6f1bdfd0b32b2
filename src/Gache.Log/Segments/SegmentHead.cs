using System.Buffers.Binary;
using Gache.Log.Files;
using Gache.Primitives;

namespace Gache.Log.Segments;

/// <summary>The first 64 bytes of a segment's file. They say which segment it is, and of which shard and node. DESIGN.md describes the format.</summary>
internal readonly record struct SegmentHead(ShardId Shard, NodeId Node, ulong Number, int SegmentSize)
{
    public const int Size = 64;
    public const uint Version = 1;
    private const int CheckedBytes = Size - sizeof(uint);

    private static ReadOnlySpan<byte> Magic => "GACHELOG"u8;

    public void EncodeTo(ByteWriter writer)
    {
        int start = writer.Length;
        writer.WriteBytes(Magic);
        writer.WriteUInt32(Version);
        writer.WriteUInt32((uint)SegmentSize);
        writer.WriteUInt128(Shard.Value);
        writer.WriteUInt128(Node.Value);
        writer.WriteUInt64(Number);
        writer.WriteUInt32(0);
        writer.WriteUInt32(Crc32C.Compute(writer.Written[start..]));
    }

    /// <summary>Returns the value from which the checksum of every record in this segment continues. So a record copied from elsewhere is not valid here.</summary>
    public uint RecordSeed()
    {
        var writer = new ByteWriter(Size);
        EncodeTo(writer);
        return BinaryPrimitives.ReadUInt32LittleEndian(writer.Written[CheckedBytes..]);
    }

    /// <summary>Reads the head of a segment's file. Throws if this program cannot read the file.</summary>
    /// <exception cref="LogFormatException">The version is unknown.</exception>
    /// <exception cref="LogDamagedException">The head or the size of the file is not what was written.</exception>
    public static SegmentHead Read(IFile file, ulong number)
    {
        Span<byte> bytes = stackalloc byte[Size];
        bytes.Clear();
        file.Read(0, bytes);
        var reader = new ByteReader(bytes);
        if (!reader.ReadBytes(Magic.Length).SequenceEqual(Magic)) throw new LogDamagedException(file.Path, 0, "the file is not a segment of a log");
        uint version = reader.ReadUInt32();
        uint sum = BinaryPrimitives.ReadUInt32LittleEndian(bytes[CheckedBytes..]);
        bool isWhole = Crc32C.Compute(bytes[..CheckedBytes]) == sum;
        if (version != Version && (isWhole || !IsWholeWithVersion(bytes, sum))) throw new LogFormatException(file.Path, version, Version);
        if (!isWhole) throw new LogDamagedException(file.Path, 0, "the file's header does not match its checksum");
        int size = (int)reader.ReadUInt32();
        var head = new SegmentHead(new ShardId(reader.ReadUInt128()), new NodeId(reader.ReadUInt128()), reader.ReadUInt64(), size);
        if (head.Number != number) throw new LogDamagedException(file.Path, 0, $"the file says that it is segment {head.Number}, but its name says {number}");
        if (file.Length != size) throw new LogDamagedException(file.Path, file.Length, $"the file must have {size} bytes, but it has {file.Length}");
        return head;
    }

    // A flipped bit in the version is damage, not a newer format. In that case the checksum is right again with the known version in its place.
    private static bool IsWholeWithVersion(ReadOnlySpan<byte> bytes, uint sum)
    {
        Span<byte> repaired = stackalloc byte[CheckedBytes];
        bytes[..CheckedBytes].CopyTo(repaired);
        BinaryPrimitives.WriteUInt32LittleEndian(repaired[Magic.Length..], Version);
        return Crc32C.Compute(repaired) == sum;
    }
}
