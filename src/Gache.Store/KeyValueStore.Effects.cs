using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Changes;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>Entries with effects.</summary>
public sealed partial class KeyValueStore
{
    private bool isInsideGroup; // the last entry was a part

    /// <summary>The records. Only apply changes them for good; a <see cref="Rehearsal"/> takes its changes back.</summary>
    internal SlotTable Table => table;

    /// <summary>Counts the native memory.</summary>
    internal Memory.NativeLedger Ledger => ledger;

    /// <summary>The bytes of all values and items that this object has made from splices and copies. The log has few of them.</summary>
    public long DerivedBytes { get; private set; }

    private ApplyResult ApplyEffects(ReadOnlySpan<byte> command)
    {
        Invariant.Holds(EffectsEntry.TryParse(command, out EffectsEntry entry), $"entry {AppliedIndex} has effects that cannot be read");
        if (!isInsideGroup) // nothing may come between the effects of one command
        {
            PassDate(entry.Date);
            DeleteWhatIsOver(entry.HasEffects ? DeletedBesideACommand : DeletedByATime);
            if (!entry.HasEffects) DeleteExpiredFields();
            if (!entry.HasEffects) SweepFlushedKeys();
            if (sweeping.Count > 0) Sweep(entry.Changes); // so that dropped items go as fast as new ones come
        }

        isInsideGroup = EffectsEntry.FollowingOf(command) > 0;
        if (KeyChanging is not null) TellChanging(entry);
        Span<int> slots = stackalloc int[MaxExpected];
        while (entry.HasEffects)
        {
            int count = ExpectEffects(entry, slots, out int replaced);
            for (int i = 0; i < count; i++) ApplyEffect(slots[i], entry.ReadCheckedEffect(), isReplaced: (replaced & (1 << i)) != 0);
        }

        return new ApplyResult(ApplyStatus.Done, Revision, false);
    }

    [SkipLocalsInit]
    private void ApplyEffect(int slot, in KeyEffect effect, bool isReplaced)
    {
        Invariant.Holds(ownership.IsServed(slot), $"entry {AppliedIndex} changes slot {slot}, which this shard does not serve");
        if (effect.Kind == EffectKind.EditRun) EditRun(slot, effect.Key, effect.Value, isContinued: isReplaced);
        else if (isReplaced && !MayBeOver(slot, effect)) PassReplaced(slot, effect);
        else if (effect.IsOfKey) ApplyToKey(slot, effect);
        else if (effect.Kind == EffectKind.Publish) Publish(slot, effect.Key, effect.Value);
        else if (effect.Kind == EffectKind.Flush) Flush(DatabaseFlush.Parse(effect.Value)!);
        else if (effect.Kind == EffectKind.DeferredFlush) DeferFlush(DatabaseFlush.Parse(effect.Value)!, effect.Count);
        else ApplyToItems(slot, effect);
    }

    /// <summary>Returns true if the record of an effect may have expired. The next effect would then delete it with a revision.</summary>
    private bool MayBeOver(int slot, in KeyEffect effect) =>
        IsOver(slot, effect.Due) || (effect.Kind == EffectKind.PutHead && (effect.Value[0] & CollectionHead.ExpiringFlag) != 0);

    /// <summary>Gives a change its revision and its event, without storing a record that the next one replaces.</summary>
    private void PassReplaced(int slot, in KeyEffect effect)
    {
        if (HasHiddenKeys) ExpireIfOver(slot, effect.Key, deletesFields: false);
        Revision++;
        if (effect.Kind == EffectKind.PutHead) TellHead(slot, effect.Key, effect.Value);
        else Tell(KeyChangeKind.Put, slot, effect.Key, effect.Value);
    }

    private void Publish(int slot, ReadOnlySpan<byte> topic, ReadOnlySpan<byte> message)
    {
        Span<byte> key = stackalloc byte[ReservedKeys.Messages.Length + topic.Length];
        ReservedKeys.Messages.CopyTo(key);
        topic.CopyTo(key[ReservedKeys.Messages.Length..]);
        Revision++;
        Tell(KeyChangeKind.Message, slot, key, message);
    }

    [SkipLocalsInit]
    private void ApplyToItems(int slot, in KeyEffect effect)
    {
        if (effect.Kind == EffectKind.PutItem) PutItem(slot, effect.Key, effect.Value);
        else if (effect.Kind == EffectKind.SetItemDue) SetItemDue(slot, effect.Key, effect.Due);
        else if (effect.Kind == EffectKind.CopyItems) CopyItems(effect);
        else if (effect.Kind == EffectKind.AppendItems) AppendItems(effect);
        else if (effect.Kind == EffectKind.ThinItems) ThinItems(effect);
        else if (effect.Kind == EffectKind.DropItems) Drop(slot, effect.Key);
        else Invariant.Holds(RemoveItems(slot, effect.Key, effect.Count) == effect.Count, "an entry removes items that are missing");
    }

    /// <summary>Changes a key. If that ends a collection, an effect of its own has dropped the items.</summary>
    [SkipLocalsInit]
    private void ApplyToKey(int slot, in KeyEffect effect)
    {
        if (HasHiddenKeys) ExpireIfOver(slot, effect.Key, deletesFields: false);
        switch (effect.Kind)
        {
            case EffectKind.Put:
                table.Set(slot, effect.Key, ++Revision, effect.Value, effect.Due);
                Tell(KeyChangeKind.Put, slot, effect.Key, effect.Value);
                break;
            case EffectKind.Splice or EffectKind.SpliceString:
                ReadOnlySpan<byte> value = effect.Kind == EffectKind.Splice
                    ? table.Splice(slot, effect.Key, ++Revision, effect.Value, effect.Due)
                    : table.SpliceString(slot, effect.Key, ++Revision, effect.Value, effect.Due);
                DerivedBytes += value.Length;
                Tell(KeyChangeKind.Put, slot, effect.Key, value);
                break;
            case EffectKind.CopyValue:
                table.CopyValue(slot, effect.Key, ++Revision, effect.Value, effect.Due);
                table.Blocks.TryFind(slot, effect.Key, out BlockRecord copy);
                if (!effect.Key.SequenceEqual(effect.Value)) DerivedBytes += copy.Value.Length;
                Tell(KeyChangeKind.Put, slot, effect.Key, copy.Value);
                break;
            case EffectKind.PutHead:
                table.Set(slot, effect.Key, ++Revision, effect.Value, effect.Due, isHead: true);
                TellHead(slot, effect.Key, effect.Value);
                break;
            case EffectKind.EditHead:
                TellHead(slot, effect.Key, table.Edit(slot, effect.Key, ++Revision, effect.Value, effect.Due));
                break;
            case EffectKind.SpliceDocument:
                ReadOnlySpan<byte> document = table.SpliceDocument(slot, effect.Key, ++Revision, effect.Value, effect.Due);
                DerivedBytes += document.Length;
                TellHead(slot, effect.Key, document);
                break;
            case EffectKind.Remove when table.Remove(slot, effect.Key):
                Revision++;
                Tell(KeyChangeKind.Delete, slot, effect.Key);
                break;
            case EffectKind.SetDue:
                Invariant.Holds(table.Blocks.TryFind(slot, effect.Key, out _), $"entry {AppliedIndex} sets the expiry of a missing key");
                table.SetDue(slot, effect.Key, effect.Due);
                TellTouched(slot, effect.Key);
                break;
        }

        NoteChange(slot, effect.Key);
        if (table.Dues.Version != scheduledVersion) ScheduleChanged(slot);
    }
}
