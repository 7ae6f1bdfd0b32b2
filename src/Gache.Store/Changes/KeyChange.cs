namespace Gache.Store.Changes;

/// <summary>The kinds of changes of a key.</summary>
public enum KeyChangeKind : byte
{
    /// <summary>The key got a value.</summary>
    Put = 1,

    /// <summary>A command removed the key.</summary>
    Delete = 2,

    /// <summary>The key expired.</summary>
    Expire = 3,

    /// <summary>No key has changed. The value is a message, and the key is its topic after <see cref="ReservedKeys.Messages"/>.</summary>
    Message = 4,
}

/// <summary>One change of a key, made by apply. A touch, which changes only the expiry time, is not reported: the key keeps its revision.</summary>
/// <param name="kind">The kind of the change.</param>
/// <param name="slot">The key's slot.</param>
/// <param name="key">The key. It is valid only during the call.</param>
/// <param name="value">The new value, or empty if the key was removed. It is valid only during the call.</param>
/// <param name="revision">The revision of this change. It rises with every change of the shard.</param>
public readonly ref struct KeyChange(KeyChangeKind kind, int slot, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong revision)
{
    /// <summary>The kind of the change.</summary>
    public KeyChangeKind Kind { get; } = kind;

    /// <summary>The key's slot.</summary>
    public int Slot { get; } = slot;

    /// <summary>The key. It is valid only during the call.</summary>
    public ReadOnlySpan<byte> Key { get; } = key;

    /// <summary>The new value, or empty if the key was removed. It is valid only during the call.</summary>
    /// <remarks>With a <see cref="CopiedList"/> each call builds it anew.</remarks>
    public ReadOnlySpan<byte> Value { get => CopiedList.IsEmpty ? field : Items.ListCopy.Pack(CopiedList, new()); } = value;

    /// <summary>The <see cref="Items.ListCopy"/> of a small list or hash with a head, or empty. It is valid only during the call.</summary>
    public ReadOnlySpan<byte> CopiedList { get; init; }

    /// <summary>The type and size of the key's collection; null for an ordinary value.</summary>
    /// <remarks><see cref="Value"/> is empty then, or has the text of a document, or a string that has no items.</remarks>
    public Items.CollectionSize? Collection { get; init; }

    /// <summary>True for the deletion of a key that has been missing since <see cref="IChangeObserver.Flushed"/>.</summary>
    public bool WasFlushed { get; init; }

    /// <summary>The revision of this change.</summary>
    public ulong Revision { get; } = revision;
}
