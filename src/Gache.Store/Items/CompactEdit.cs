using Gache.Primitives;

namespace Gache.Store.Items;

/// <summary>Replaces parts of a compact collection or of a run. The log gets these in place of all its bytes.</summary>
/// <remarks>
/// Format (P5), little-endian: the first part and the number of removed parts (2 bytes each), the number of new parts (1), their tags, and
/// their bytes. <see cref="CompactFormat"/> explains parts and tags.
/// </remarks>
internal readonly ref struct CompactEdit(int first, int removed, ReadOnlySpan<byte> tags, ReadOnlySpan<byte> bytes)
{
    public int First => first;

    public int Removed => removed;

    public ReadOnlySpan<byte> Tags { get; } = tags;

    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    /// <summary>Returns true if bytes are one edit or more.</summary>
    public static bool AreSome(ReadOnlySpan<byte> edits)
    {
        var reader = new ByteReader(edits);
        bool areValid = true;
        do areValid &= CompactFormat.AreTags(Read(ref reader).Tags);
        while (reader.IsValid && reader.Remaining > 0);
        return areValid && reader.IsValid;
    }

    /// <summary>Writes a collection or a run after these edits into a buffer of its greatest length, and returns it.</summary>
    public static Span<byte> Apply(scoped ReadOnlySpan<byte> old, scoped ReadOnlySpan<byte> edits, Span<byte> buffer)
    {
        old.CopyTo(buffer);
        int length = old.Length;
        for (var reader = new ByteReader(edits); reader.Remaining > 0;) length = CompactFormat.Change(buffer, length, Read(ref reader));
        Span<byte> result = buffer[..length];
        bool isWhole = CompactFormat.KindOf(old) == ValueKind.List ? ListRun.IsOne(result) : CompactFormat.IsOne(result);
        Invariant.Holds(isWhole, "edits do not fit their collection");
        return result;
    }

    public void WriteTo(ByteWriter writer)
    {
        writer.WriteUInt16((ushort)first);
        writer.WriteUInt16((ushort)removed);
        writer.WriteByte((byte)Tags.Length);
        writer.WriteBytes(Tags);
        writer.WriteBytes(Bytes);
    }

    private static CompactEdit Read(scoped ref ByteReader reader)
    {
        (int first, int removed) = (reader.ReadUInt16(), reader.ReadUInt16());
        ReadOnlySpan<byte> tags = reader.ReadBytes(reader.ReadByte());
        return new CompactEdit(first, removed, tags, reader.ReadBytes(CompactFormat.LengthOf(tags)));
    }
}
