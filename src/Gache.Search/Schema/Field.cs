using Gache.Json;

namespace Gache.Search.Schema;

internal enum FieldType
{
    Text,
    Tag,
    Numeric,
    Geo,
    Vector,
}

/// <summary>The options of a field that have no value. FT.INFO prints these names, in this order.</summary>
[Flags]
internal enum FieldFlags
{
    None = 0,
    CaseSensitive = 1,
    Sortable = 2,
    Unf = 4,
    NoStem = 8,
    NoIndex = 16,
    WithSuffixTrie = 32,
    IndexEmpty = 64,
    IndexMissing = 128,
}

/// <summary>One field of a schema. Queries use its name; its identifier is a hash field or a JSONPath.</summary>
internal sealed record Field(int Number, byte[] Name, byte[] Identifier, JsonPath? Path, FieldType Type)
{
    public FieldFlags Flags { get; init; }

    public double Weight { get; init; } = 1;

    /// <summary>Gets the byte between tags, or 0 if each value is one tag.</summary>
    public byte Separator { get; init; }

    public VectorSpace? Space { get; init; }

    /// <summary>Gets whether records keep a copy of the value to sort by. They always have their numbers.</summary>
    public bool HasSortText => Has(FieldFlags.Sortable) && Type is FieldType.Text or FieldType.Tag;

    public bool Has(FieldFlags flag) => (Flags & flag) != 0;

    public bool IsEquivalentTo(Field other) => Name.SequenceEqual(other.Name) && Identifier.SequenceEqual(other.Identifier)
        && (Type, Flags, Weight, Separator, Space) == (other.Type, other.Flags, other.Weight, other.Separator, other.Space);
}
