using System.Runtime.InteropServices;
using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>
/// All that an index knows of one document, in one array: the key, the offsets of the sections, and the sections, which are integers.
/// Each field has a section, and after them each sortable text has one. The section of a missing value is empty.
/// </summary>
internal readonly struct Record(in NameTable.Entry entry)
{
    private readonly byte[] content = entry.Content;
    private readonly int keyLength = entry.NameLength;

    public int WordCount { get; } = entry.Count;

    public ReadOnlyMemory<byte> Key => new(content, 0, keyLength);

    private Span<int> Body => MemoryMarshal.Cast<byte, int>(content.AsSpan(Padded(keyLength)));

    public static byte[] Create(ReadOnlySpan<byte> key, ReadOnlySpan<int> body)
    {
        byte[] content = new byte[Padded(key.Length) + (body.Length * sizeof(int))];
        key.CopyTo(content);
        MemoryMarshal.AsBytes(body).CopyTo(content.AsSpan(Padded(key.Length)));
        return content;
    }

    /// <summary>Appends a section that <see cref="TryGetText"/> reads.</summary>
    public static void AddText(ReadOnlySpan<byte> text, Scratch<int> draft)
    {
        draft.Add(text.Length);
        text.CopyTo(MemoryMarshal.AsBytes(draft.Extend(Padded(text.Length) / sizeof(int))));
    }

    public Span<int> Section(int number)
    {
        Span<int> body = Body;
        return body[body[number]..body[number + 1]];
    }

    public bool TryGetText(int number, out ReadOnlyMemory<byte> text)
    {
        Span<int> section = Section(number);
        text = section.IsEmpty ? default : content.AsMemory(Padded(keyLength) + ((Body[number] + 1) * sizeof(int)), section[0]);
        return !section.IsEmpty;
    }

    /// <summary>Stores a body of the same length in place, which spares the garbage collector.</summary>
    public bool TryOverwrite(ReadOnlySpan<int> body) =>
        content.Length == Padded(keyLength) + (body.Length * sizeof(int)) && body.TryCopyTo(Body);

    private static int Padded(int length) => (length + 3) & ~3;
}
