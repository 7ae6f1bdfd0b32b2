using Gache.Store.Idempotency;

namespace Gache.Store.Commands;

/// <summary>A command, read in place from its encoded bytes.</summary>
public readonly ref struct CommandView
{
    internal CommandView(CommandKind kind, ulong storeTimeMilliseconds, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ReadOnlySpan<byte> options = default)
    {
        Kind = kind;
        StoreTimeMilliseconds = storeTimeMilliseconds;
        Key = key;
        Value = value;
        Options = options;
    }

    /// <summary>The kind of the command.</summary>
    public CommandKind Kind { get; }

    /// <summary>The leader's store time when it proposed the command.</summary>
    public ulong StoreTimeMilliseconds { get; }

    /// <summary>The key of a set, put, delete, add or touch. Otherwise empty.</summary>
    public ReadOnlySpan<byte> Key { get; }

    /// <summary>The value of a set or put, or the body of a command that is not on one key. Otherwise empty.</summary>
    public ReadOnlySpan<byte> Value { get; }

    /// <summary>The encoded <see cref="WriteOptions"/> of a command on a key, or empty if it has none.</summary>
    internal ReadOnlySpan<byte> Options { get; }

    /// <summary>The number of a write with a numbered Idempotency-Key. Otherwise empty.</summary>
    internal WriteNumber Number { get; init; }
}
