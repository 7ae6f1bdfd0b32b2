using System.Diagnostics.CodeAnalysis;

namespace Gache.Store;

/// <summary>The type of a value for clients of the Redis protocol. The numbers are part of the state's format.</summary>
/// <remarks>A switch over the types has no default arm, so the compiler finds each place that lacks a new type.</remarks>
public enum ValueKind : byte
{
    /// <summary>Bytes.</summary>
    [SuppressMessage("Naming", "CA1720", Justification = "Redis calls this type a string.")]
    String,

    /// <summary>Fields, each with a value.</summary>
    Hash,

    /// <summary>Items in their order.</summary>
    List,

    /// <summary>Members without an order.</summary>
    Set,

    /// <summary>Members in the order of their scores.</summary>
    SortedSet,

    /// <summary>Entries in the order of their ids.</summary>
    Stream,

    /// <summary>A JSON document, from feature level 8 on.</summary>
    Json,
}

/// <summary>Checks the numbers of types.</summary>
public static class ValueKinds
{
    private static readonly int Count = Enum.GetValues<ValueKind>().Length;

    /// <summary>Returns true if this version has the type. Check each number from outside: switches throw for an unknown one.</summary>
    public static bool IsKnown(this ValueKind kind) => (int)kind < Count;
}
