using Gache.Primitives;

namespace Gache.Store.Effects;

/// <summary>Describes the text of a document or a string by ranges of its old text, and by the new bytes between them.</summary>
/// <remarks>
/// Format (P5), little-endian: pieces. Each has a range's offset and length (4 bytes each), then the length (4) of the new bytes that
/// follow the range, and those. The ranges rise and do not overlap. Apply only copies bytes, so no rule of JSON is a format.
/// </remarks>
public static class DocumentSplice
{
    private const int PieceHeadBytes = 3 * sizeof(uint);

    /// <summary>A comparison keeps no shorter range, because each costs a copy of its own.</summary>
    private const int MinComparedBytes = 64;

    private const int MinSkippedBytes = 4, MaxSkippedBytes = 1_024;

    /// <summary>Appends a piece that keeps the old text between two indexes, and then adds bytes.</summary>
    public static void WritePiece(ByteWriter splice, int start, int end, ReadOnlySpan<byte> added)
    {
        splice.WriteUInt32((uint)start);
        splice.WriteUInt32((uint)(end - start));
        splice.WriteBlob(added);
    }

    /// <summary>Returns the length of the new text; 0 if the splice is malformed, or needs a longer old text.</summary>
    internal static int LengthAfter(ReadOnlySpan<byte> splice, int oldLength = StoreLimits.MaxValueBytes)
    {
        (long length, long end) = (0, 0);
        for (var reader = new ByteReader(splice); reader.Remaining > 0;)
        {
            (long start, long kept) = (reader.ReadUInt32(), reader.ReadUInt32());
            length += kept + reader.ReadBlob().Length;
            if (!reader.IsValid || start < end) return 0;
            end = start + kept;
        }

        return end <= oldLength && length <= StoreLimits.MaxValueBytes ? (int)length : 0;
    }

    /// <summary>Fills a buffer of <see cref="LengthAfter"/> bytes with the new text.</summary>
    internal static void Apply(ReadOnlySpan<byte> old, ReadOnlySpan<byte> splice, Span<byte> text)
    {
        for (var reader = new ByteReader(splice); reader.Remaining > 0;)
        {
            ReadOnlySpan<byte> kept = old.Slice((int)reader.ReadUInt32(), (int)reader.ReadUInt32());
            ReadOnlySpan<byte> added = reader.ReadBlob();
            kept.CopyTo(text);
            added.CopyTo(text[kept.Length..]);
            text = text[(kept.Length + added.Length)..];
        }
    }

    /// <summary>Finds the ranges that two texts have at the same offsets. Returns null if they are less than half of the new one.</summary>
    internal static List<KeptRange>? Compare(ReadOnlySpan<byte> old, ReadOnlySpan<byte> text)
    {
        List<KeptRange> kept = [];
        int keptBytes = 0;
        for (int at = 0, skipped = MinSkippedBytes; at < Math.Min(old.Length, text.Length); at += skipped)
        {
            int same = old[at..].CommonPrefixLength(text[at..]);
            if (same >= MinComparedBytes)
            {
                kept.Add(new KeptRange(at, at, same));
                (keptBytes, skipped) = (keptBytes + same, MinSkippedBytes);
            }
            else skipped = Math.Min(2 * skipped, MaxSkippedBytes); // so texts that are not alike cost few steps

            at += same;
        }

        return 2 * keptBytes >= text.Length ? kept : null;
    }

    /// <summary>Returns the ranges of a first text that are left after one more splice, given those that were left before.</summary>
    internal static List<KeptRange> Compose(List<KeptRange> before, ReadOnlySpan<byte> splice)
    {
        List<KeptRange> after = [];
        (int first, int written) = (0, 0);
        for (var reader = new ByteReader(splice); reader.Remaining > 0;)
        {
            (int start, int length) = ((int)reader.ReadUInt32(), (int)reader.ReadUInt32());
            while (first < before.Count && before[first].NewEnd <= start) first++;
            for (int i = first; i < before.Count && before[i].NewOffset < start + length; i++)
            {
                KeptRange range = before[i];
                (int from, int to) = (Math.Max(start, range.NewOffset), Math.Min(start + length, range.NewEnd));

                // A shorter range would take more bytes in the log than it saves.
                if (to - from > PieceHeadBytes) after.Add(new(range.OldOffset + from - range.NewOffset, written + from - start, to - from));
            }

            written += length + reader.ReadBlob().Length;
        }

        return after;
    }

    /// <summary>Encodes the splice that leads to a text, which keeps at least one range. It replaces the content of the writer.</summary>
    internal static ReadOnlySpan<byte> Encode(List<KeptRange> kept, ReadOnlySpan<byte> text, ByteWriter splice)
    {
        splice.Clear();
        if (kept[0].NewOffset > 0) WritePiece(splice, 0, 0, text[..kept[0].NewOffset]);
        for (int i = 0; i < kept.Count; i++)
        {
            int next = i + 1 < kept.Count ? kept[i + 1].NewOffset : text.Length;
            WritePiece(splice, kept[i].OldOffset, kept[i].OldOffset + kept[i].Length, text[kept[i].NewEnd..next]);
        }

        return splice.Written;
    }
}

/// <summary>Bytes that an old and a new text have in common.</summary>
internal readonly record struct KeptRange(int OldOffset, int NewOffset, int Length)
{
    public int NewEnd => NewOffset + Length;
}
