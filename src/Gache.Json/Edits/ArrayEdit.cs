namespace Gache.Json.Edits;

/// <summary>Changes an array. A negative index counts from its end.</summary>
public abstract class ArrayEdit : JsonEdit
{
    internal sealed override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        if (text[value.Offset] == '[') Apply(text, value, JsonChildren.Count(value.In(text), change.Budget), change);
    }

    private protected static JsonMatch ElementAt(ReadOnlySpan<byte> text, JsonMatch array, long index)
    {
        var elements = new JsonChildren(text, array.Offset);
        elements.MoveBy(index + 1);
        return elements.Match;
    }

    /// <summary>Returns the nearest index that an array has. It must not be empty.</summary>
    private protected static long Nearest(long index, int length) => Math.Clamp(index < 0 ? length + index : index, 0, length - 1);

    private protected abstract void Apply(ReadOnlySpan<byte> text, JsonMatch array, int length, JsonChange change);
}

/// <summary>Inserts elements. The result is the new length.</summary>
/// <param name="index">The index that the first one gets; null to append.</param>
/// <param name="elements">Canonical values with commas between them.</param>
/// <param name="count">Their number, at least 1.</param>
public sealed class InsertEdit(long? index, byte[] elements, int count) : ArrayEdit
{
    internal override ReadOnlySpan<byte> Added => elements;

    private protected override void Apply(ReadOnlySpan<byte> text, JsonMatch array, int length, JsonChange change)
    {
        long place = (index < 0 ? length + index : index) ?? length;
        if (place < 0 || place > length)
        {
            change.Failure = JsonFailure.OutOfBounds;
            return;
        }

        bool appends = place == length;
        int at = appends ? array.End - 1 : ElementAt(text, array, place).Offset;
        change.Splices.Replace(at, at, appends && length > 0 ? ","u8 : default);
        change.Splices.Continue(elements);
        if (!appends) change.Splices.Continue(","u8);
        change.Accept(length + count);
    }
}

/// <summary>Removes the element that is nearest to an index. The result is that element; an empty array has none.</summary>
public sealed class PopEdit(long index) : ArrayEdit
{
    private protected override void Apply(ReadOnlySpan<byte> text, JsonMatch array, int length, JsonChange change)
    {
        JsonMatch element = length == 0 ? default : ElementAt(text, array, Nearest(index, length));
        if (length > 0) change.Splices.RemoveChild(text, element);
        change.Accept(element.In(text));
    }
}

/// <summary>Keeps the elements from one index to another, both included. The result is the new length.</summary>
public sealed class TrimEdit(long start, long stop) : ArrayEdit
{
    private protected override void Apply(ReadOnlySpan<byte> text, JsonMatch array, int length, JsonChange change)
    {
        if (length == 0 || start >= length || Nearest(start, length) > Nearest(stop, length))
        {
            change.Splices.Replace(array.Offset + 1, array.End - 1, default);
            change.Accept(0);
            return;
        }

        (long first, long last) = (Nearest(start, length), Nearest(stop, length));
        change.Splices.Replace(array.Offset + 1, ElementAt(text, array, first).Offset, default);
        change.Splices.Replace(ElementAt(text, array, last).End, array.End - 1, default);
        change.Accept(last - first + 1);
    }
}
