using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Changes;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>Reports changes to observers.</summary>
public sealed partial class KeyValueStore
{
    private readonly ByteWriter toldList = new();
    private IChangeObserver[]? observers; // null if there are none

    /// <summary>
    /// Gets a key before apply changes its record or its items, perhaps several times. The action may read that key, and must not throw.
    /// </summary>
    public Action<ReadOnlySpan<byte>>? KeyChanging
    {
        get => table.KeyChanging;
        set => table.KeyChanging = value;
    }

    /// <summary>Counts the changes that <see cref="KeyChanging"/> may miss: items in a group of entries, and losses of the state.</summary>
    public long UntoldChanges { get; private set; }

    /// <summary>Adds an observer. It is called for every change that later entries make to keys and slots. Call this only on the thread that owns the store.</summary>
    /// <param name="observer">The new observer. Earlier observers are called before it.</param>
    public void Observe(IChangeObserver observer)
    {
        observers = [.. observers ?? [], observer];
        ownership.Changed = TellSlot;
    }

    /// <summary>Removes an observer. Call this only on the thread that owns the store.</summary>
    public void StopObserving(IChangeObserver observer)
    {
        observers = observers?.Where(other => other != observer).ToArray() is { Length: > 0 } left ? left : null;
        if (observers is null) ownership.Changed = null;
    }

    private void Tell(
        KeyChangeKind kind, int slot, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value = default, CollectionSize? collection = null)
    {
        if (observers is null) return;
        var change = new KeyChange(kind, slot, key, value, Revision) { Collection = collection };
        foreach (IChangeObserver observer in observers) observer.KeyChanged(change);
    }

    [SkipLocalsInit]
    private void TellHead(int slot, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (observers is null) return;
        var head = CollectionHead.Parse(value);
        ReadOnlySpan<byte> copy = head.IsSmallHash ? value
            : head.IsSmallList && ListCopy.TryWrite(table.Blocks, slot, head, toldList) ? toldList.Written
            : default;
        if (!copy.IsEmpty)
        {
            var change = new KeyChange(KeyChangeKind.Put, slot, key, value: default, Revision) { CopiedList = copy };
            foreach (IChangeObserver observer in observers) observer.KeyChanged(change);
        }
        else
        {
            ReadOnlySpan<byte> content = head.Size.IsString ? StringRecord.BytesOf(value) : DocumentRecord.TextOf(value);
            Tell(KeyChangeKind.Put, slot, key, content, SizeOf(slot, head));
        }
    }

    /// <summary>Items do not name their key, and change before their head. In a group, that head may be in a later entry.</summary>
    private void TellChanging(EffectsEntry entry)
    {
        while (KeyChanging is { } tell && entry.HasEffects)
        {
            KeyEffect effect = entry.ReadCheckedEffect();
            if (effect.IsOfKey) tell(effect.Key);
            else if (isInsideGroup) UntoldChanges++;
        }
    }

    private void TellTouched(int slot, ReadOnlySpan<byte> key)
    {
        foreach (IChangeObserver observer in observers ?? []) observer.KeyTouched(slot, key);
    }

    private void TellSlot(int slot, in SlotState before, in SlotState after)
    {
        foreach (IChangeObserver observer in observers ?? []) observer.SlotChanged(slot, before, after);
    }

    private void TellApplied()
    {
        foreach (IChangeObserver observer in observers ?? []) observer.EntryApplied();
    }

    private void TellReplaced()
    {
        foreach (IChangeObserver observer in observers ?? []) observer.StateReplaced();
    }
}
