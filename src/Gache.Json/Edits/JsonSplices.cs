using System.Buffers;
using System.Runtime.InteropServices;

namespace Gache.Json.Edits;

/// <summary>Replaces a part of a text.</summary>
/// <param name="Removed">The part of the old text.</param>
/// <param name="Inserted">The part of <see cref="JsonSplices.NewBytes"/> that takes its place.</param>
public readonly record struct JsonSplice(JsonMatch Removed, JsonMatch Inserted);

/// <summary>Changes of one text, from its beginning to its end. They do not overlap, and the result is canonical.</summary>
public sealed class JsonSplices
{
    private readonly List<JsonSplice> splices = [];
    private readonly ArrayBufferWriter<byte> newBytes = new(NumberText.MaxBytes);
    private int removedBytes;

    /// <summary>The changes.</summary>
    public ReadOnlySpan<JsonSplice> All => CollectionsMarshal.AsSpan(splices);

    /// <summary>The bytes that all changes insert.</summary>
    public ReadOnlySpan<byte> NewBytes => newBytes.WrittenSpan;

    /// <summary>The new length of the text minus its old one.</summary>
    public int Growth => newBytes.WrittenCount - removedBytes;

    /// <summary>Writes the changed text.</summary>
    public void Apply(ReadOnlySpan<byte> text, IBufferWriter<byte> output)
    {
        int copied = 0;
        foreach ((JsonMatch removed, JsonMatch inserted) in splices)
        {
            output.Write(text[copied..removed.Offset]);
            output.Write(inserted.In(NewBytes));
            copied = removed.End;
        }

        output.Write(text[copied..]);
    }

    /// <summary>Replaces the text between two indexes.</summary>
    internal void Replace(int start, int end, ReadOnlySpan<byte> bytes)
    {
        removedBytes += end - start;
        splices.Add(new JsonSplice(new JsonMatch(start, end - start), new JsonMatch(newBytes.WrittenCount, bytes.Length)));
        newBytes.Write(bytes);
    }

    /// <summary>Adds to the bytes that the last change inserts.</summary>
    internal void Continue(ReadOnlySpan<byte> bytes)
    {
        (JsonMatch removed, JsonMatch inserted) = splices[^1];
        splices[^1] = new JsonSplice(removed, inserted with { Length = inserted.Length + bytes.Length });
        newBytes.Write(bytes);
    }

    /// <summary>Removes a value from its array or object, with its name and one comma.</summary>
    internal void RemoveChild(ReadOnlySpan<byte> text, JsonMatch value)
    {
        (int start, int end) = (value.Offset, value.End);
        if (text[start - 1] == ':')
        {
            // Each quote inside the name follows a backslash, and the opening one does not.
            start = text[..(start - 2)].LastIndexOf((byte)'"');
            while (text[start - 1] == '\\') start = text[..start].LastIndexOf((byte)'"');
        }

        bool isCommaTaken = splices.Count > 0 && splices[^1].Removed.End == start;
        if (text[start - 1] == ',' && !isCommaTaken) start--;
        else if (text[end] == ',') end++;
        Replace(start, end, default);
    }
}
