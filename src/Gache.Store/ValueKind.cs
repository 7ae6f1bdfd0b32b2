using System.Diagnostics.CodeAnalysis;

namespace Gache.Store;

/// <summary>The type of a value for clients of the Redis protocol. The numbers are part of the state's format.</summary>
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
}

/// <summary>The names of the types.</summary>
public static class ValueKinds
{
    /// <summary>Returns the name that Redis's <c>TYPE</c> gives.</summary>
    public static ReadOnlySpan<byte> Name(this ValueKind kind) => kind switch
    {
        ValueKind.Hash => "hash"u8,
        ValueKind.List => "list"u8,
        ValueKind.Set => "set"u8,
        ValueKind.SortedSet => "zset"u8,
        ValueKind.Stream => "stream"u8,
        _ => "string"u8,
    };
}
