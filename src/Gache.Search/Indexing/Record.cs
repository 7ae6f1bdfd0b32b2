using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>
/// All that an index knows of one document: the key, its revision, the offsets of the sections, and the sections of integers.
/// Each field has a section, and after them each sortable text has one. The section of a missing value is empty.
/// It is valid until a record is stored or removed.
/// </summary>
internal readonly struct Record
{
    private readonly ArraySegment<byte> content;
    private readonly int keyLength;

    public Record(NameTable records, int id)
    {
        ref NameTable.Entry entry = ref records[id];
        content = records.ContentOf(entry);
        keyLength = entry.NameLength;
        WordCount = entry.Count;
    }

    public int WordCount { get; }

    public ReadOnlyMemory<byte> Key => content.AsMemory(0, keyLength);

    public ulong Revision => MemoryMarshal.Read<ulong>(content.AsSpan(Padded(keyLength)));

    /// <summary>Gets the offsets and the sections.</summary>
    public Span<int> Body
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => MemoryMarshal.Cast<byte, int>(content.AsSpan(BodyAt));
    }

    private int BodyAt => Padded(keyLength) + sizeof(ulong);

    /// <summary>Returns a section of a <see cref="Body"/>. An empty body stands for a missing document.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Span<int> SectionIn(Span<int> body, int number) =>
        body.IsEmpty ? [] : body.Slice(body[number], body[number + 1] - body[number]);

    /// <summary>Replaces the revision, offsets and sections of a document.</summary>
    public static void Store(NameTable records, int id, ulong revision, ReadOnlySpan<int> body)
    {
        records.Resize(id, Padded(records[id].NameLength) + sizeof(ulong) + (body.Length * sizeof(int)));
        var record = new Record(records, id);
        MemoryMarshal.Write(record.content.AsSpan(Padded(record.keyLength)), revision);
        body.CopyTo(record.Body);
    }

    /// <summary>Appends a section that <see cref="TryGetText"/> reads.</summary>
    public static void AddText(ReadOnlySpan<byte> text, Scratch<int> draft)
    {
        draft.Add(text.Length);
        text.CopyTo(MemoryMarshal.AsBytes(draft.Extend(Padded(text.Length) / sizeof(int))));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void AddUInt64(ulong value, Scratch<int> draft) =>
        MemoryMarshal.Write(MemoryMarshal.AsBytes(draft.Extend(sizeof(ulong) / sizeof(int))), value);

    public Span<int> Section(int number) => SectionIn(Body, number);

    public bool TryGetText(int number, out ReadOnlyMemory<byte> text)
    {
        Span<int> section = Section(number);
        text = section.IsEmpty ? default : content.AsMemory(BodyAt + ((Body[number] + 1) * sizeof(int)), section[0]);
        return !section.IsEmpty;
    }

    private static int Padded(int length) => (length + 3) & ~3;
}
