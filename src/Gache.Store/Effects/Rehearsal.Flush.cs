using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>A flush is the only effect that is not rehearsed. See DESIGN.md, "A flush".</summary>
public sealed partial class Rehearsal
{
    /// <summary>Apply removes about this many records in a second, with the history of the changes.</summary>
    private const long FlushedPerSecond = 1_000_000;

    /// <summary>Flushes the wanted slots that this shard serves. The keys stay until apply, so no other command may follow.</summary>
    /// <param name="wanted">The flush. It has the command's slot.</param>
    /// <param name="own">The part for this shard.</param>
    /// <param name="keyCount">The number of keys in that part.</param>
    /// <returns>False if the command is refused, if the shard's level is too low, or if apply would take too long.</returns>
    public bool TryFlush(DatabaseFlush wanted, out DatabaseFlush own, out long keyCount)
    {
        ArgumentNullException.ThrowIfNull(wanted);
        (own, keyCount) = (wanted with { Slots = new SlotSet() }, 0);
        if (TakesLargeCommands && !IsLong) Refuse(CommandEnd.TooMuchWork); // only a long request is alone, and follows no pending entry
        if (IsRefused) return false;
        long records = 0;
        foreach (int slot in wanted.Slots.Slots.Where(IsServed))
        {
            own.Slots.Add(slot);
            if (table.Blocks.IsEmpty(slot)) continue;
            long keys = 0;
            for (int database = wanted.First; database <= wanted.Last; database++) keys += Store.KeyCountOf(slot, database);
            keyCount += keys;
            records += keys + Math.Min(keys * KeyValueStore.DroppedAtOnce, Store.RecordCountOf(slot) - Store.KeyCountOf(slot));
        }

        if (!TakesLargeCommands || records > (Limits?.LongTime.TotalSeconds * FlushedPerSecond ?? int.MaxValue)) return false;
        Invariant.Holds(effects.Length + changed.Count == 0, "a flush follows other changes");
        if (records > 0) new KeyEffect(EffectKind.Flush, key: default) { Slot = FirstSlot, Value = own.Encode().Span }.WriteTo(effects);
        changes += (int)records;
        return true;
    }
}
