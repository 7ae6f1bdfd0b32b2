using Gache.Search.Indexing;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Parsing;

/// <summary>A node of a parsed query. It knows the schema, but no index.</summary>
internal abstract record Condition
{
    public static readonly Condition Nothing = new OrCondition([]);
    public static readonly Condition Everything = new EveryCondition();

    /// <summary>Gets the factor of this node's score.</summary>
    public double Weight { get; init; } = 1;
}

internal sealed record EveryCondition : Condition;

internal sealed record AndCondition(List<Condition> Parts) : Condition;

internal sealed record OrCondition(List<Condition> Parts) : Condition;

internal sealed record NotCondition(Condition Part) : Condition;

/// <summary>Matches every document, and ranks those higher that match its part.</summary>
internal sealed record OptionalCondition(Condition Part) : Condition;

/// <summary>Matches a word in some TEXT fields, or in any if there is no list.</summary>
internal sealed record WordCondition(Field[]? Fields, TermPattern Pattern) : Condition;

internal sealed record PhraseCondition(Field[]? Fields, List<byte[]> Words) : Condition;

internal sealed record TagCondition(Field Field, List<TermPattern> Patterns) : Condition;

/// <summary>Matches numbers by their keys, including both bounds.</summary>
internal sealed record NumberCondition(Field Field, ulong Min, ulong Max) : Condition
{
    public static Condition Of(Field? field, Bound min, Bound max) => field is { Type: FieldType.Numeric } && !field.Has(FieldFlags.NoIndex)
        ? new NumberCondition(field, min.Key + (min.IsExclusive ? 1UL : 0), max.Key - (max.IsExclusive ? 1UL : 0))
        : Nothing;
}

internal readonly record struct Bound(double Value, bool IsExclusive = false)
{
    public ulong Key => Numbers.ToKey(Value);

    /// <summary>Reads a number, which a leading parenthesis excludes.</summary>
    public static Bound Parse(ReadOnlySpan<byte> text)
    {
        bool isExclusive = text.StartsWith("("u8);
        return Numbers.TryParse(text[(isExclusive ? 1 : 0)..], out double value)
            ? new Bound(value, isExclusive)
            : throw new RefusedException($"Invalid numeric value ({RefusedException.Show(text)})");
    }
}

internal sealed record CircleCondition(Field Field, GeoPoint Center, double Meters) : Condition
{
    public static Condition Of(Field? field, double longitude, double latitude, double radius, byte[] unit)
    {
        double meters = radius * ArgumentReader.KeywordOf(unit) switch
        {
            "M" => 1,
            "KM" => 1000,
            "FT" => 0.3048,
            "MI" => 1609.34,
            _ => throw new RefusedException("Invalid GeoFilter unit"),
        };
        if (Math.Abs(longitude) > 180 || Math.Abs(latitude) > 90) throw new RefusedException("Invalid GeoFilter lat/lon");
        if (radius <= 0) throw new RefusedException("Invalid GeoFilter radius");
        if (field is not { Type: FieldType.Geo } || field.Has(FieldFlags.NoIndex)) return Nothing;
        return new CircleCondition(field, new GeoPoint(longitude, latitude), meters);
    }
}

internal sealed record MissingCondition(Field Field) : Condition;

internal sealed record KeysCondition(byte[][] Keys) : Condition;

internal sealed record VectorCondition(VectorClause Clause) : Condition;

/// <summary>A KNN or a VECTOR_RANGE, with its vector in the stored form.</summary>
internal sealed class VectorClause(int number, Field definition, byte[] vector)
{
    /// <summary>Gets its position among the clauses of the query.</summary>
    public int Number => number;

    public Field Field => definition;

    public double Radius { get; init; } = double.PositiveInfinity;

    /// <summary>Gets the K of a KNN, or null for a range.</summary>
    public int? Neighbors { get; init; }

    /// <summary>Gets or sets the name of the distance in results. Only the parser sets it.</summary>
    public byte[]? DistanceName { get; set; }

    public double DistanceTo(ReadOnlySpan<byte> stored) => definition.Space!.Distance(vector, stored);
}
