namespace Gache.Json;

/// <summary>The types of JSON values. Integers differ from other numbers, as in RedisJSON.</summary>
public enum JsonKind
{
    /// <summary><c>null</c>.</summary>
    Null,

    /// <summary><c>true</c> or <c>false</c>.</summary>
    Boolean,

    /// <summary>An integer from -2^63 to 2^64 - 1.</summary>
    Whole,

    /// <summary>A finite double. Its text has a point or an exponent.</summary>
    Fraction,

    /// <summary>A string.</summary>
    Text,

    /// <summary>An array.</summary>
    List,

    /// <summary>An object.</summary>
    Map,
}
