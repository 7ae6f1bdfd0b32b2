using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Memory;

namespace Gache.Store;

/// <summary>A reference to a value inside the store. It is valid until the store's next change.</summary>
public readonly ref struct ValueRef
{
    private readonly nint large;
    private readonly NativeLedger ledger;
    private readonly StoredBytes stored;

    internal ValueRef(BlockRecord record, NativeLedger ledger)
    {
        this.ledger = ledger;
        Revision = record.Revision;
        if (record.Flags == 0)
        {
            stored = new StoredBytes(record.PlainValue);
            return;
        }

        IsHead = record.IsHead;
        large = record.IsLarge && !IsHead ? record.Large.Address : 0;
        Due = record.Due;
        stored = new StoredBytes(record);
    }

    /// <summary>The revision of the key's last change.</summary>
    public ulong Revision { get; }

    /// <summary>True if the key expires.</summary>
    public bool Expires => Due != 0;

    /// <summary>The time at which the key expires, in its slot's time, or 0 if it never does.</summary>
    internal ulong Due { get; }

    /// <summary>The value's bytes: 0 to 14 MiB. They are empty for items and documents. A cold value is read from disk.</summary>
    public ReadOnlySpan<byte> Bytes => Value.Span;

    /// <summary>The same bytes, without a read from disk.</summary>
    public StoredBytes Value => IsHead ? new(StringRecord.BytesOf(Stored)) : stored;

    /// <summary>True if the key holds a collection whose items are records of their own.</summary>
    public bool IsHead { get; }

    /// <summary>The head of the key's collection; null if it has an ordinary value.</summary>
    public CollectionHead? Head => IsHead ? stored.Head : null;

    /// <summary>The canonical text of a JSON document; empty if the key holds none.</summary>
    public ReadOnlySpan<byte> Document => IsHead ? DocumentRecord.TextOf(Stored) : default;

    /// <summary>The bytes that the record holds, also those of a head.</summary>
    internal ReadOnlySpan<byte> Stored => stored.Span;

    /// <summary>The type of the value. For a <see cref="PackedValue"/> this passes all its items.</summary>
    public ValueKind Kind => Head?.Kind ?? stored.Size(out _).Kind;

    /// <summary>True if key and value together are longer than 2 KiB. The value then has memory of its own and can be pinned instead of copied.</summary>
    public bool IsLarge => large != 0;

    /// <summary>True if the value has been on disk. While it is pinned, it may take memory that other keys need.</summary>
    public bool MayLeaveMemory => IsLarge && new LargeBytes(large).IsStub;

    /// <summary>Pins a large value, so that it can be sent while the store changes.</summary>
    /// <returns>The pinned value. The caller must release it once, on any thread.</returns>
    public LargeValue Pin()
    {
        Invariant.Holds(IsLarge, "only a large value can be pinned; a small one is copied");
        return new LargeValue(new LargeBytes(large).Body, ledger);
    }
}
