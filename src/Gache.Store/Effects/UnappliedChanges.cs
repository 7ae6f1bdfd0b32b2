using Gache.Store.Commands;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Effects;

/// <summary>Knows what the received entries will change when they are applied. Elsewhere, the store already has the latest state.</summary>
/// <remarks>
/// Each fact is kept with the index of its entry, and stops counting when that index is applied. So apply has no work here.
/// Add entries in the order of the log, and use a new object if any of them may have been replaced.
/// </remarks>
/// <param name="store">The store. Only its owner may use this object.</param>
public sealed class UnappliedChanges(KeyValueStore store)
{
    private readonly ulong[] lastOfSlot = new ulong[Slot.Count];
    private readonly ulong[] lastOfItems = new ulong[Slot.Count]; // an item does not name its key
    private readonly ulong[] lastOfStripe = new ulong[KeyStripes.Count];
    private ulong lastOfAny;
    private ulong lastOfUnknownReach;
    private (ulong Index, ulong Value) time;
    private (ulong Index, ulong Value) date;

    /// <summary>True if the read since <see cref="BeginRead"/> has reached something that an entry may change.</summary>
    public bool HasConflict { get; private set; }

    /// <summary>Notes a command of the log.</summary>
    /// <param name="index">The index of its entry.</param>
    /// <param name="command">The encoded command.</param>
    /// <param name="effectsLeft">The number of effects that may still be read (P10). A command with more has an unknown reach.</param>
    public void Add(ulong index, ReadOnlySpan<byte> command, ref int effectsLeft)
    {
        lastOfAny = index;
        Advance(ref time, index, Command.TimeOf(command));
        var kind = (CommandKind)command[0];
        if (kind.IsOfKey()) AddKey(index, command[Command.PlaceOfKey(command)]);
        else if (kind == CommandKind.JoinedWrites) AddWrites(index, JoinedWrites.Of(command), ref effectsLeft);
        else if (EffectsEntry.TryOpen(command, out EffectsEntry entry) && !entry.IsFlush) AddEffects(index, entry, ref effectsLeft);
        else if (kind is not (CommandKind.Time or CommandKind.Links or CommandKind.Calendar)) AddUnknown(index);
    }

    /// <summary>Notes that the entries up to an index may change anything.</summary>
    public void AddUnknown(ulong index) => lastOfUnknownReach = Math.Max(lastOfUnknownReach, index);

    /// <summary>Returns a moment, or that of the entries if it is later. The time of an entry expires keys in all slots.</summary>
    public Moment NotBeforeEntries(Moment now) => now with
    {
        StoreTime = Math.Max(now.StoreTime, time.Index > store.AppliedIndex ? time.Value : 0),
        Date = Math.Max(now.Date, date.Index > store.AppliedIndex ? date.Value : 0),
    };

    /// <summary>Begins a read, and resets <see cref="HasConflict"/>.</summary>
    public void BeginRead() => HasConflict = lastOfUnknownReach > store.AppliedIndex;

    /// <summary>Notes that the read uses these slots. A range conflicts with any entry, because even expiry changes its counts.</summary>
    /// <param name="firstSlot">The first slot.</param>
    /// <param name="lastSlot">The last slot.</param>
    /// <param name="key">The only key that it uses there; empty if it may use any.</param>
    public void Reach(int firstSlot, int lastSlot, ReadOnlySpan<byte> key)
    {
        ulong last = firstSlot == lastSlot ? lastOfSlot[firstSlot] : lastOfAny;
        if (last > store.AppliedIndex && !key.IsEmpty) last = Math.Max(lastOfItems[firstSlot], lastOfStripe[KeyStripes.Of(key)]);
        HasConflict |= last > store.AppliedIndex;
    }

    private void AddKey(ulong index, ReadOnlySpan<byte> key) => lastOfSlot[Slot.Of(key)] = lastOfStripe[KeyStripes.Of(key)] = index;

    private void AddWrites(ulong index, JoinedWrites writes, ref int effectsLeft)
    {
        if (writes.Count > effectsLeft)
        {
            AddUnknown(index);
            return;
        }

        effectsLeft -= writes.Count;
        foreach (ReadOnlySpan<byte> write in writes) AddKey(index, write[Command.PlaceOfKey(write)]);
    }

    private void AddEffects(ulong index, EffectsEntry entry, ref int effectsLeft)
    {
        Advance(ref date, index, entry.Date);
        for (; effectsLeft > 0 && entry.TryReadEffect(out KeyEffect effect); effectsLeft--)
        {
            if (effect.Kind == EffectKind.Publish) continue;
            if (effect.IsOfKey) AddKey(index, effect.Key);
            else lastOfSlot[effect.Slot] = lastOfItems[effect.Slot] = index;
        }

        if (entry.HasEffects) AddUnknown(index);
    }

    /// <summary>Keeps the last value of a clock. If the clock was set back, that value does not cover the earlier entries.</summary>
    private void Advance(ref (ulong Index, ulong Value) clock, ulong index, ulong value)
    {
        if (value < clock.Value) AddUnknown(clock.Index);
        clock = (index, value);
    }
}
