namespace Gache.Json;

/// <summary>Reads the elements of an array or the members of an object in canonical text. Other values have no children.</summary>
public ref struct JsonChildren
{
    private const int Unknown = -1;

    private readonly ReadOnlySpan<byte> text;
    private readonly bool isObject;
    private readonly bool hasChildren;
    private int nameOffset;
    private int end;

    /// <summary>Stands before the first child of the value that begins at an offset of the text.</summary>
    public JsonChildren(ReadOnlySpan<byte> container, int offset = 0)
    {
        text = container;
        isObject = text[offset] == '{';
        hasChildren = (isObject || text[offset] == '[') && !ValueEnds.IsClosing(text[offset + 1]);
        end = offset;
    }

    /// <summary>The index of the present value's first byte in the text.</summary>
    public int Offset { get; private set; }

    /// <summary>The member's name with its quotes; empty in an array.</summary>
    public readonly ReadOnlySpan<byte> Name => isObject ? text[nameOffset..(Offset - 1)] : default;

    /// <summary>The position of the present value in the text.</summary>
    public JsonMatch Match => new(Offset, End - Offset);

    /// <summary>The present value.</summary>
    public ReadOnlySpan<byte> Value => text[Offset..End];

    /// <summary>The end is found on demand, because a path that enters the value does not need it.</summary>
    private int End => end == Unknown ? end = ValueEnds.Of(text, Offset) : end;

    /// <summary>Counts the children of a value.</summary>
    public static int Count(ReadOnlySpan<byte> container, JsonBudget? budget = null)
    {
        int count = 0;
        var children = new JsonChildren(container);
        while (children.MoveNext() && budget?.TrySpend(JsonBudget.ValueCost + children.End - children.nameOffset) is not false) count++;
        return count;
    }

    /// <summary>Moves to the next child. Returns false if there is none, and stays at the last one.</summary>
    public bool MoveNext()
    {
        if (!hasChildren || ValueEnds.IsClosing(text[End])) return false;
        nameOffset = end + 1;
        Offset = isObject ? ValueEnds.OfString(text, nameOffset) + 1 : nameOffset;
        end = Unknown;
        return true;
    }

    /// <summary>Moves on to the member with a name, which is a canonical string. Returns false if there is none.</summary>
    internal bool MoveTo(ReadOnlySpan<byte> name)
    {
        while (isObject && MoveNext())
            if (Name.SequenceEqual(name)) return true;

        return false;
    }

    /// <summary>Returns a reader that stands before the first child of the value at an offset of the same text.</summary>
    internal readonly JsonChildren Restarted(int offset) => new(text, offset);

    /// <summary>Moves over a number of children. Returns false if there are fewer.</summary>
    internal bool MoveBy(long count)
    {
        while (count > 0 && MoveNext()) count--;
        return count == 0;
    }
}
