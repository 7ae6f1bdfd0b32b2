using System.Runtime.CompilerServices;
using Gache.Store.Backups;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Time;
using Gache.Store.Transactions;

namespace Gache.Store;

/// <summary>Begins to read what a read or an entry will need from the disk. These are only hints: a search finds all data anyway.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>So many items of a removed collection are deleted with few reads.</summary>
    private const int FewSweptItems = 256;

    private const int FirstItems = 16;
    private const int Removal = int.MaxValue;

    private BlockForest.DueVisitor? loadExpired;

    /// <summary>Loads the record of a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="withValue">True to load its large value, too, once the record is in memory.</param>
    /// <param name="loads">Takes the reads.</param>
    public void LoadKey(ReadOnlySpan<byte> key, bool withValue, ref Loads loads)
    {
        if (!key.IsEmpty && table.Blocks.Load(Slot.Of(key), key, ref loads) is { } record && withValue)
            Pager.Values.Load(record, ref loads);
    }

    /// <summary>Loads the first items of a key's collection, once its record is in memory. A small collection has no others.</summary>
    [SkipLocalsInit]
    internal void LoadFirstItems(ReadOnlySpan<byte> key, ref Loads loads)
    {
        int slot = Slot.Of(key);
        if (key.IsEmpty || table.Blocks.Load(slot, key, ref loads) is not { IsHead: true, Head: { IsCompact: false } head }) return;
        ReadOnlySpan<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        table.Blocks.LoadItems(Trees.ItemsOf(slot), prefix, Math.Min(head.Count, FirstItems), ref loads);
    }

    /// <summary>Loads what the changes of a command need.</summary>
    public void LoadChanges(ReadOnlySpan<byte> command, ref Loads loads)
    {
        var kind = (CommandKind)command[0];
        if (kind.IsOfKey()) LoadWrite(command, ref loads);
        else if (kind == CommandKind.JoinedWrites)
        {
            foreach (ReadOnlySpan<byte> write in JoinedWrites.Of(command)) LoadWrite(write, ref loads);
        }
        else if (EffectsEntry.TryOpen(command, out EffectsEntry entry))
        {
            while (!loads.IsCut && entry.TryReadEffect(out KeyEffect effect)) LoadEffect(effect, ref loads);
        }
        else if (kind == CommandKind.Txn) LoadTxn(command, ref loads);
        else loads.IsIncomplete |= kind is CommandKind.DeleteRange or CommandKind.Bundle || kind.IsOfSlots();
    }

    /// <summary>Loads what an entry deletes beside its changes, if it is applied next.</summary>
    public void LoadDeletions(ReadOnlySpan<byte> command, ref Loads loads)
    {
        var kind = (CommandKind)command[0];
        bool isOfEffects = EffectsEntry.TryOpen(command, out EffectsEntry entry);
        var now = new Moment(Command.TimeOf(command), isOfEffects ? entry.Date : 0);
        if (isOfEffects ? !entry.HasEffects : kind == CommandKind.Time)
        {
            LoadExpired(now, ref loads);
            loads.IsIncomplete |= HasDroppedItems || HasFlushedKeys;
        }
        else if (kind is not (CommandKind.Calendar or CommandKind.Settings or CommandKind.Links))
        {
            int most = DeletedBeside(Math.Max(1, JoinedWrites.Of(command).Count));
            LoadExpiredKeys(Reached(now), most, ref loads);
            loads.IsIncomplete |= HasDroppedItems && most + (isOfEffects ? entry.Changes : 0) > FewSweptItems;
        }
    }

    /// <summary>Loads the keys and the fields that a time entry of this moment would delete.</summary>
    public void LoadExpired(Moment now, ref Loads loads)
    {
        LoadExpiredKeys(Reached(now), DeletedByATime, ref loads);
        if (table.DueFields.WasUsed) LoadExpiredFields(Reached(now), ref loads);
    }

    private Moment Reached(Moment now) => new(Math.Max(now.StoreTime, time.Applied), Math.Max(now.Date, clocks.PassedDate));

    /// <summary>Lists the slots of a schedule in the order in which an entry of this moment comes to them.</summary>
    private IEnumerable<int> SlotsDueIn(DueSlots schedule, Moment now) =>
        schedule.EarliestUntil(now.StoreTime, passing: dates.SlotsUntil(now.Date)).Distinct();

    /// <summary>Follows <see cref="DeleteWhatIsOver"/>. The step would wait for each key that this misses.</summary>
    private void LoadExpiredKeys(Moment now, int most, ref Loads loads)
    {
        if (due.NextAt > now.StoreTime && dates.NextAt > now.Date) return;
        loadExpired ??= (int slot, BlockRecord record, ref Loads taken) =>
        {
            LoadOld(slot, record.Key, ref taken);
            LoadDrop(slot, record, ref taken);
            return true;
        };

        var count = new DueCount(most);
        foreach (int slot in SlotsDueIn(due, now).TakeWhile(_ => count.Left > 0))
            table.Blocks.VisitDue(slot, PassedIn(slot, now), ref count, loadExpired, ref loads);
    }

    /// <summary>Follows <see cref="DeleteExpiredFields"/>.</summary>
    private void LoadExpiredFields(Moment now, ref Loads loads)
    {
        (int left, Loads taken) = (DeletedByATime, loads);
        foreach (int slot in SlotsDueIn(dueFields, now))
        {
            PassedTime passed = PassedIn(slot, now);
            if (table.Dues.IsAnyDue(DueKeys.HashesOf(slot), passed, key => (left -= LoadFields(slot, key, passed, left, ref taken)) <= 0))
                break;
        }

        loads = taken;
        loads.IsIncomplete |= left < DeletedByATime; // some of these hashes may go with their keys first, and others take their turn
    }

    /// <summary>Loads a hash's head, and then its expired fields. Returns the fewest records that their deletion changes.</summary>
    [SkipLocalsInit]
    private int LoadFields(int slot, ReadOnlySpan<byte> key, PassedTime now, int most, ref Loads loads)
    {
        if (LoadChange(slot, key, Removal, replaces: false, ref loads) is not { } record) return 2;
        (int tree, CollectionHead head) = (Trees.ItemsOf(slot), record.Head);
        ExpiredFields expired = table.DueFields.FindExpired(tree, head.Id, now);
        if (expired.Count == head.Items)
        {
            LoadDrop(slot, record, ref loads);
            return 1 + (int)Math.Min(head.Items, DroppedAtOnce);
        }

        int count = (int)Math.Min(most, expired.Count);
        Span<byte> buffer = stackalloc byte[ItemKeys.MaxBytes];
        for (int i = 0; i < count; i++)
            LoadChange(tree, table.DueFields.KeyAt(tree, expired.RankAt(i), buffer), Removal, replaces: false, ref loads);

        return 1 + count;
    }

    private void LoadWrite(ReadOnlySpan<byte> write, ref Loads loads)
    {
        ReadOnlySpan<byte> key = write[Command.PlaceOfKey(write)];
        (int slot, var kind) = (Slot.Of(key), (CommandKind)write[0]);
        int bytes = kind == CommandKind.Delete ? Removal : kind.HasValue() ? write.Length - key.Length : DecimalText.MaxBytes;
        if (LoadChange(slot, key, bytes, replaces: kind != CommandKind.Touch, ref loads) is { } old && kind != CommandKind.Touch)
            LoadDrop(slot, old, ref loads);
    }

    private void LoadTxn(ReadOnlySpan<byte> command, ref Loads loads)
    {
        if (!Command.TryParse(command, out CommandView view) || !TxnView.TryParse(view.Value, out TxnView txn)) return;
        foreach (TxnCompareAt one in txn.Compare) LoadKey(txn.KeyOf(one), withValue: true, ref loads);
        foreach (TxnOperationAt one in txn.Then.Concat(txn.Else))
        {
            bool reads = one.Kind == TxnOperationKind.Get;
            if (LoadChange(one.Slot, txn.KeyOf(one), reads ? 0 : Removal, replaces: false, ref loads) is not { } old) continue;
            if (reads) Pager.Values.Load(old, ref loads);
            LoadDrop(one.Slot, old, ref loads);
            loads.IsIncomplete |= reads && old.IsHead && old.Head.Items > DroppedAtOnce;
        }
    }

    private void LoadEffect(in KeyEffect effect, ref Loads loads)
    {
        if (!effect.IsOfKey)
        {
            LoadOnItems(effect, ref loads);
            return;
        }

        bool isWhole = effect.Kind is EffectKind.Put or EffectKind.PutHead;
        int bytes = effect.Kind == EffectKind.Remove ? Removal : effect.Value.Length;
        BlockRecord? old = LoadChange(Slot.Of(effect.Key), effect.Key, bytes, replaces: isWhole, ref loads);
        if (effect.Kind == EffectKind.CopyValue) LoadKey(effect.Value, withValue: true, ref loads);
        else if (old is { } record && !isWhole && effect.Kind is not (EffectKind.Remove or EffectKind.SetDue))
            Pager.Values.Load(record, ref loads);
    }

    private void LoadOnItems(in KeyEffect effect, ref Loads loads)
    {
        int tree = Trees.ItemsOf(effect.Slot);
        if (effect.Kind is EffectKind.CopyItems or EffectKind.Flush or EffectKind.DeferredFlush) loads.IsIncomplete = true;
        else if (effect.Kind == EffectKind.DropItems) LoadDrop(effect.Slot, effect.Key, ref loads);
        else if (effect.Kind is EffectKind.RemoveItems or EffectKind.ThinItems)
        {
            table.Blocks.LoadItems(tree, effect.Key, effect.Count, ref loads);
            LoadOld(tree, effect.Key, ref loads);
        }
        else if (effect.Kind == EffectKind.AppendItems)
            LoadChange(tree, AppendedItems.FirstKey(effect, stackalloc byte[ItemKeys.MaxBytes]), 0, replaces: true, ref loads);
        else if (effect.Kind != EffectKind.Publish) LoadChange(tree, effect.Key, 0, replaces: true, ref loads);
    }

    private BlockRecord? LoadChange(int tree, scoped ReadOnlySpan<byte> key, int bytes, bool replaces, ref Loads loads)
    {
        LoadOld(tree, key, ref loads);
        BlockRecord? record = table.Blocks.Load(tree, key, ref loads, bytes, replaces);

        // Apply first removes a key that is over, and a partial leaf does not suffice for that.
        bool isOver = record is { } found && bytes != Removal && HasHiddenKeys && Trees.IsOfKeys(tree) && IsOver(tree, found);
        return isOver ? table.Blocks.Load(tree, key, ref loads, Removal) : record;
    }

    /// <summary>Loads the leaves in which a snapshot and the backups keep the old form of a record.</summary>
    private void LoadOld(int tree, scoped ReadOnlySpan<byte> key, ref Loads loads)
    {
        if (table.Capture?.Preimages.Records is { ColdBytes: > 0 } ofSnapshot) ofSnapshot.Load(tree, key, ref loads, addedBytes: 0);
        foreach (SlotsCapture backup in table.Backups)
            if (backup.Preimages.Records is { ColdBytes: > 0 } ofBackup) ofBackup.Load(tree, key, ref loads, addedBytes: 0);
    }

    [SkipLocalsInit]
    private void LoadDrop(int slot, BlockRecord record, ref Loads loads)
    {
        if (record.IsHead && record.Head is { IsCompact: false } head)
            LoadDrop(slot, ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]), ref loads);
    }

    [SkipLocalsInit]
    private void LoadDrop(int slot, scoped ReadOnlySpan<byte> prefix, ref Loads loads)
    {
        int tree = Trees.ItemsOf(slot);
        LoadChange(tree, ItemKeys.Tombstone(prefix, stackalloc byte[1 + ItemKeys.MaxPrefixBytes]), 0, replaces: true, ref loads);
        table.Blocks.LoadItems(tree, prefix, DroppedAtOnce + 1, ref loads);
        LoadOld(tree, prefix, ref loads);
    }
}
