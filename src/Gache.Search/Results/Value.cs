using System.Text;
using Gache.Json;
using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>The kinds of values, in their rising order. Their numbers are part of the encoding.</summary>
internal enum ValueKind : byte
{
    Missing,
    Null,
    Number,
    Text,

    /// <summary>Values, whose encodings follow each other in the text.</summary>
    List,

    /// <summary>All matches of a JSONPath as a JSON array. Dialect 3 shows them, but computes and sorts with the first.</summary>
    Matches,
}

/// <summary>One value of a row. A reply leaves a missing value out.</summary>
internal readonly record struct Value(ValueKind Kind, double Number = 0, ReadOnlyMemory<byte> Text = default)
{
    public static readonly Value Null = new(ValueKind.Null);

    public bool IsMissing => Kind == ValueKind.Missing;

    /// <summary>Gets the value to compute with.</summary>
    public Value Plain => Kind == ValueKind.Matches ? FirstMatch(Text.Span) : this;

    /// <summary>Gives both zeros one encoding, and all NaNs, so that each forms one group.</summary>
    public static Value Of(double number) => new(ValueKind.Number, number == 0 ? 0 : double.IsNaN(number) ? double.NaN : number);

    public static Value Of(ReadOnlyMemory<byte> text) => new(ValueKind.Text, Text: text);

    public static Value OfList(IEnumerable<Value> items)
    {
        var writer = new PartWriter();
        foreach (Value item in items) item.Write(writer);
        return new(ValueKind.List, Text: writer.ToArray());
    }

    public static Value OfJson(ReadOnlySpan<byte> json) => JsonText.KindOf(json) switch
    {
        JsonKind.Null => Null,
        JsonKind.Boolean => Of(json[0] == 't' ? 1 : 0),
        JsonKind.Whole or JsonKind.Fraction => Of(JsonText.NumberOf(json)),
        JsonKind.Text => Of(JsonText.StringOf(json).ToArray()),
        JsonKind.List or JsonKind.Map => Of(json.ToArray()),
    };

    public static Value Read(PartReader part) => (ValueKind)part.Byte() switch
    {
        ValueKind.Missing => default,
        ValueKind.Null => Null,
        ValueKind.Number => Of(part.Number()),
        ValueKind.Text => Of(part.Bytes()),
        ValueKind.List => new(ValueKind.List, Text: part.Bytes()),
        ValueKind.Matches => new(ValueKind.Matches, Text: part.Bytes()),
    };

    /// <summary>Compares for a SORTBY. Missing values come last in both directions, and lists sort by their first items.</summary>
    public static int Compare(in Value a, in Value b, bool isDescending)
    {
        if (a.IsMissing || b.IsMissing) return a.IsMissing.CompareTo(b.IsMissing);
        if (a.Kind > ValueKind.Text || b.Kind > ValueKind.Text) return Compare(a.First(), b.First(), isDescending);
        int order = (int)a.Kind - (int)b.Kind;
        if (order == 0) order = a.Kind == ValueKind.Text ? a.Text.Span.SequenceCompareTo(b.Text.Span) : a.Number.CompareTo(b.Number);
        return isDescending ? -order : order;
    }

    public void Write(PartWriter part)
    {
        part.Byte((byte)Kind);
        if (Kind == ValueKind.Number) part.Number(Number);
        if (Kind >= ValueKind.Text) part.Bytes(Text.Span);
    }

    public bool TryGetNumber(out double number)
    {
        if (Kind == ValueKind.Matches) return Plain.TryGetNumber(out number);
        number = Number;
        return Kind == ValueKind.Number || (Kind == ValueKind.Text && Numbers.TryParse(Text.Span, out number));
    }

    /// <summary>Returns the text as a reply shows it. That of a null or a list is empty.</summary>
    public ReadOnlyMemory<byte> ToText() =>
        Kind == ValueKind.Number ? Encoding.ASCII.GetBytes(Numbers.Format(Number, "g12")) : Kind == ValueKind.List ? default : Text;

    /// <summary>Returns the value by which a list or the matches of a path are sorted.</summary>
    public Value First() => Kind != ValueKind.List ? Plain : Text.IsEmpty ? Null : Read(new PartReader(Text));

    /// <summary>Returns the items of a list.</summary>
    public IEnumerable<Value> Items()
    {
        for (var reader = new PartReader(Text); reader.HasMore;) yield return Read(reader);
    }

    /// <summary>Returns the first match, or its first element if it is an array. That of an empty array is missing.</summary>
    private static Value FirstMatch(ReadOnlySpan<byte> json)
    {
        for (int level = 0; level < 2 && JsonText.KindOf(json) == JsonKind.List; level++)
        {
            var items = new JsonChildren(json);
            if (!items.MoveNext()) return default;
            json = items.Value;
        }

        return OfJson(json);
    }
}
