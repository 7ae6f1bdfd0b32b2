using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>The kinds of values, in their rising order. Their numbers are part of the encoding.</summary>
internal enum ValueKind : byte
{
    Missing,
    Null,
    Number,
    Text,
}

/// <summary>One value of a row. A reply leaves a missing value out.</summary>
internal readonly record struct Value(ValueKind Kind, double Number = 0, ReadOnlyMemory<byte> Text = default)
{
    public static readonly Value Null = new(ValueKind.Null);

    public bool IsMissing => Kind == ValueKind.Missing;

    public static Value Of(double number) => new(ValueKind.Number, number == 0 ? 0 : number);

    public static Value Of(ReadOnlyMemory<byte> text) => new(ValueKind.Text, Text: text);

    public static Value Read(PartReader part) => (ValueKind)part.Byte() switch
    {
        ValueKind.Missing => default,
        ValueKind.Null => Null,
        ValueKind.Number => Of(part.Number()),
        ValueKind.Text => Of(part.Bytes()),
    };

    /// <summary>Compares for a SORTBY. Missing values come last in both directions.</summary>
    public static int Compare(in Value a, in Value b, bool isDescending)
    {
        if (a.IsMissing || b.IsMissing) return a.IsMissing.CompareTo(b.IsMissing);
        int order = (int)a.Kind - (int)b.Kind;
        if (order == 0) order = a.Kind == ValueKind.Text ? a.Text.Span.SequenceCompareTo(b.Text.Span) : a.Number.CompareTo(b.Number);
        return isDescending ? -order : order;
    }

    public void Write(PartWriter part)
    {
        part.Byte((byte)Kind);
        if (Kind == ValueKind.Number) part.Number(Number);
        if (Kind == ValueKind.Text) part.Bytes(Text.Span);
    }

    public bool TryGetNumber(out double number)
    {
        number = Number;
        return Kind == ValueKind.Number || (Kind == ValueKind.Text && Numbers.TryParse(Text.Span, out number));
    }
}
