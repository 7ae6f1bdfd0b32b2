namespace Gache.Commands.Types.Lists;

/// <summary>The ends of a list.</summary>
internal enum ListEnd
{
    /// <summary>The end with index 0.</summary>
    Left,

    /// <summary>The end with index -1.</summary>
    Right,
}

/// <summary>The elements that a command adds to a list: its last arguments, or one that it has copied.</summary>
internal readonly ref struct Elements
{
    private readonly RespArgs? many;
    private readonly ReadOnlySpan<byte> one;

    /// <summary>Takes the arguments from an index on.</summary>
    public Elements(in RespArgs args, int first) => many = args.From(first);

    /// <summary>Takes one element.</summary>
    public Elements(ReadOnlySpan<byte> element) => one = element;

    /// <summary>The number of elements.</summary>
    public int Count => many?.Count ?? 1;

    /// <summary>Returns an element.</summary>
    public ReadOnlySpan<byte> this[int index] => many is { } args ? args.Span(index) : one;
}
