using Gache.Store.Blocks;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Effects;

/// <summary>
/// Reads keys and fields until they are deleted, even after their time, and after their slot has left. A reader of an earlier state
/// needs that, because only <see cref="KeyValueStore.KeyChanging"/> ends a key for it.
/// </summary>
/// <param name="store">The store.</param>
public sealed class UnexpiringKeys(KeyValueStore store) : AppliedKeys(store)
{
    /// <inheritdoc cref="KeyValueStore.TryGet(int, ReadOnlySpan{byte}, out ValueRef)"/>
    public bool TryGet(int slot, ReadOnlyMemory<byte> key, out ValueRef value)
    {
        bool isFound = TryFind(slot, key, out BlockRecord record);
        value = isFound ? new ValueRef(record, Store.Ledger) : default;
        return isFound;
    }

    /// <inheritdoc/>
    public override void BeginCommand(int slot, SlotSet? outdated, ReadOnlyMemory<byte> onlyKey = default)
    {
        base.BeginCommand(slot, outdated, onlyKey);
        Verdict = CommandEnd.Done;
    }

    internal override PassedTime PassedIn(int slot) => default;

    private protected override bool TryFind(int slot, ReadOnlyMemory<byte> key, out BlockRecord record)
    {
        bool isFound = Store.Table.Blocks.TryFind(slot, key.Span, out record);
        if (isFound) Store.Reads?.Note(key.Span, Store.Revision);
        return isFound;
    }
}
