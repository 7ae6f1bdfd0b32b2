using System.Collections;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>Entries that are proposed and not applied yet. The rehearsal's own entry will meet the state after them.</summary>
public sealed partial class Rehearsal
{
    private const int BytesOfOneChange = 256;

    private readonly HashSet<ulong> unsettled = []; // hashes of the keys with a pending write, whose outcome only apply knows
    private readonly HashSet<int> unsettledSlots = []; // of these keys
    private readonly BitArray changedSlots = new(Slot.Count); // by pending entries, or by earlier commands of this rehearsal
    private readonly List<int> reachedSlots = []; // by the present command
    private bool isAnySlotChanged;
    private bool areAllSlotsChanged;
    private bool hasReachedRange; // the present command
    private bool restsOnChanges; // the present command has reached a changed slot

    /// <summary>The slots that no command may reach now (<see cref="KeyValueStore.SlotsToSlow"/>); null for none.</summary>
    public IReadOnlyList<int>? SlowedSlots { get; set; }

    /// <summary>Returns the work of <see cref="Follow"/> in changed records; null if no rehearsal can follow the command.</summary>
    /// <param name="command">A pending command.</param>
    /// <param name="date">The present date. A later one comes from a clock that was wrong, and must not pass from entry to entry.</param>
    public static int? CostToFollow(ReadOnlySpan<byte> command, ulong date)
    {
        if (EffectsEntry.TryOpen(command, out EffectsEntry entry))
            return entry.Date <= date && !entry.IsFlush ? 1 + entry.Changes + (command.Length / BytesOfOneChange) : null;

        var kind = (CommandKind)command[0];
        if (kind == CommandKind.JoinedWrites) return JoinedWrites.Of(command).Count;
        return kind is CommandKind.Time or CommandKind.Links or CommandKind.Calendar || kind.IsOfKey() ? 1 : null;
    }

    /// <summary>Takes a pending command into account. Call this for each in the order of the log, right after Begin.</summary>
    /// <param name="command">A command that has a <see cref="CostToFollow"/>.</param>
    /// <remarks>Effects are made now, and undone with the rest. The key of a plain write is closed to this rehearsal.</remarks>
    public void Follow(ReadOnlySpan<byte> command)
    {
        if (((CommandKind)command[0]).IsOfKey()) Unsettle(command);
        foreach (ReadOnlySpan<byte> write in JoinedWrites.Of(command)) Unsettle(write);
        followsTimeEntry |= (CommandKind)command[0] == CommandKind.Time;
        if (!EffectsEntry.TryOpen(command, out EffectsEntry entry)) return;
        followsTimeEntry |= !entry.HasEffects;
        Now = Now with { Date = Math.Max(Now.Date, entry.Date) };
        while (entry.TryReadEffect(out KeyEffect effect))
        {
            int slot = effect.IsOfKey ? Slot.Of(effect.Key) : effect.Slot;
            changedSlots[slot] = isAnySlotChanged = true;
            if (effect.IsOfKey) RedoOnKey(slot, effect);
            else RedoOnItems(Trees.ItemsOf(slot), effect);
            undo.DropRepeats();
        }
    }

    /// <inheritdoc/>
    private protected override void Reach(int firstSlot, int lastSlot, ReadOnlySpan<byte> key = default)
    {
        bool isRange = firstSlot != lastSlot;
        if (!isRange && SlowedSlots?.Contains(firstSlot) is true) Refuse(CommandEnd.AwaitsMove);
        if (deferredKeys is { AreWaiting: true } && !key.SequenceEqual(OnlyKey.Span)) Refuse(CommandEnd.EntryFull); // its row is wrong
        bool mayMeetWrite = unsettled.Count > 0 && (isRange || unsettledSlots.Contains(firstSlot));
        if (mayMeetWrite && (key.IsEmpty || unsettled.Contains(XxHash3.HashToUInt64(key)))) Refuse(CommandEnd.EntryFull);
        restsOnChanges |= isAnySlotChanged && (isRange || areAllSlotsChanged || changedSlots[firstSlot]);
        hasReachedRange |= isRange || reachedSlots.Count == KeptKeys;
        if (!hasReachedRange && (reachedSlots.Count == 0 || reachedSlots[^1] != firstSlot)) reachedSlots.Add(firstSlot);
    }

    private void Unsettle(ReadOnlySpan<byte> write)
    {
        if (Planted.Is(PlantedFault.RehearsedBeforeApplied)) return;
        ReadOnlySpan<byte> key = write[Command.PlaceOfKey(write)];
        unsettled.Add(XxHash3.HashToUInt64(key));
        unsettledSlots.Add(Slot.Of(key));
    }

    /// <summary>Counts all slots that the present command has reached as changed. It cannot have changed another one.</summary>
    private void NoteReachedAsChanged()
    {
        foreach (int slot in reachedSlots) changedSlots[slot] = true;
        (isAnySlotChanged, areAllSlotsChanged) = (true, areAllSlotsChanged || hasReachedRange);
    }

    private void ForgetChangedSlots()
    {
        if (isAnySlotChanged) changedSlots.SetAll(false);
        (isAnySlotChanged, areAllSlotsChanged) = (false, false);
    }

    private void RedoOnKey(int slot, in KeyEffect effect)
    {
        undo.Keep(slot, effect.Key);
        if (effect.Kind == EffectKind.Remove) table.Remove(slot, effect.Key);
        else if (effect.Kind == EffectKind.SetDue) table.SetDue(slot, effect.Key, effect.Due);
        else if (effect.Kind == EffectKind.EditHead) table.Edit(slot, effect.Key, KeyVersion.Pending, effect.Value, effect.Due);
        else if (effect.Kind == EffectKind.Splice) table.Splice(slot, effect.Key, KeyVersion.Pending, effect.Value, effect.Due);
        else if (effect.Kind == EffectKind.CopyValue) table.CopyValue(slot, effect.Key, KeyVersion.Pending, effect.Value, effect.Due);
        else if (effect.Kind == EffectKind.SpliceString) table.SpliceString(slot, effect.Key, KeyVersion.Pending, effect.Value, effect.Due);
        else if (effect.Kind == EffectKind.SpliceDocument)
            table.SpliceDocument(slot, effect.Key, KeyVersion.Pending, effect.Value, effect.Due);
        else table.Set(slot, effect.Key, KeyVersion.Pending, effect.Value, effect.Due, isHead: effect.Kind == EffectKind.PutHead);
    }

    /// <summary>Dropped items stay in the table, as in the rehearsal that dropped them.</summary>
    [SkipLocalsInit]
    private void RedoOnItems(int tree, in KeyEffect effect)
    {
        if (effect.Kind == EffectKind.PutItem && TryDefer(tree, effect.Key, effect.Value)) return;
        if (effect.Kind is EffectKind.CopyItems or EffectKind.AppendItems) Deferred.Insert(); // the undo log must have them first
        if (effect.Kind is EffectKind.PutItem or EffectKind.EditRun)
        {
            Unsafe.SkipInit(out BlockPath path);
            table.Blocks.Seek(tree, effect.Key, ref path);
            undo.Keep(tree, effect.Key, path.IsFound ? path.Record : null);
            if (effect.Kind == EffectKind.EditRun) table.EditRun(ref path, effect.Key, effect.Value);
            else table.Set(ref path, effect.Key, ItemKeys.Revision, effect.Value);
        }
        else if (effect.Kind == EffectKind.CopyItems)
        {
            undo.KeepUnused(tree, effect.Key);
            ItemCopy.Run(table, effect);
        }
        else if (effect.Kind == EffectKind.AppendItems)
        {
            undo.KeepUnused(tree, AppendedItems.FirstKey(effect, stackalloc byte[ItemKeys.MaxBytes]));
            AppendedItems.Insert(table, effect);
        }
        else if (effect.Kind == EffectKind.ThinItems) ItemThinning.Run(table, effect, undo);
        else if (effect.Kind == EffectKind.SetItemDue)
        {
            Invariant.Holds(undo.Keep(tree, effect.Key) is not null, "a pending entry sets the expiry of a missing item");
            table.SetDue(tree, effect.Key, effect.Due);
        }

        Unsafe.SkipInit(out BlockCursor cursor);
        for (int left = effect.Kind == EffectKind.RemoveItems ? effect.Count : 0, range; left > 0; left -= range)
        {
            cursor.SeekFrom(table.Blocks, tree, effect.Key);
            Invariant.Holds(!cursor.IsAtEnd, "a pending entry removes items that are missing");
            range = SlotTable.RangeAt(in cursor.Path, ItemKeys.PrefixOf(effect.Key), left);
            undo.KeepRange(in cursor.Path, range);
            table.RemoveRange(ref cursor.Path, range, mayReturn: true);
        }
    }
}
