using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>Reads memory ahead, before apply and reads need it.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>The maximum number of keys for <see cref="Expect"/>. A processor can run about as many memory reads at once.</summary>
    public const int MaxExpected = 16;

    /// <summary>
    /// Reads the memory of the keys that will be used next, for all of them together. With many keys, waiting for memory is most of the cost of a set or a get. This is a
    /// hint: it changes nothing, and the keys need not be used.
    /// </summary>
    /// <param name="keys">At most <see cref="MaxExpected"/> keys. Empty ones are skipped.</param>
    /// <param name="slots">The slots of the keys if the caller knows them, else empty.</param>
    /// <param name="areWritten">True if the keys will be set, and not only read.</param>
    [SkipLocalsInit]
    public void Expect(ReadOnlySpan<ReadOnlyMemory<byte>> keys, ReadOnlySpan<int> slots = default, bool areWritten = false)
    {
        Span<ExpectedKey> expected = stackalloc ExpectedKey[MaxExpected];
        int count = 0;
        for (int i = 0; i < keys.Length; i++)
        {
            if (keys[i].IsEmpty) continue;
            int slot = slots.IsEmpty ? Slot.Of(keys[i].Span) : slots[i];
            expected[count++] = new ExpectedKey { Number = i, Slot = slot };
            table.ReadAhead(slot, areWritten);
            ownership.ReadAhead(slot);
        }

        table.Blocks.ReadAhead(keys, expected[..count], areWritten);
    }

    /// <summary>Reads the memory that any change in these slots begins with. This is a hint, like <see cref="Expect"/>.</summary>
    /// <param name="slots">At most <see cref="MaxExpected"/> slots.</param>
    public void ExpectChanges(ReadOnlySpan<int> slots)
    {
        Span<int> runs = stackalloc int[MaxExpected];
        int count = 0;
        foreach (int slot in slots)
            if (count == 0 || slot != runs[count - 1]) runs[count++] = slot;

        if (count > 1) table.ReadRootsAhead(runs[..count]); // a single busy slot is in the cache
    }

    /// <summary>Reads ahead for the next effects of an entry, and returns their number.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="slots">Takes their slots, and so limits their number.</param>
    /// <param name="replaced">Gets a bit for each effect whose record a later one changes again, before anything reads it.</param>
    private int ExpectEffects(scoped EffectsEntry entry, Span<int> slots, out int replaced)
    {
        (int count, int keyAt, int runAt, replaced) = (0, 0, 0, 0);
        scoped ReadOnlySpan<byte> key = default, run = default;
        for (; count < slots.Length && entry.HasEffects; count++)
        {
            KeyEffect effect = entry.ReadCheckedEffect();
            slots[count] = effect.IsOfKey ? Slot.Of(effect.Key) : effect.Slot;
            if (effect.Kind is EffectKind.Put or EffectKind.PutHead)
            {
                if (effect.Key.SequenceEqual(key)) replaced |= 1 << keyAt;
                key = effect.Key;
                keyAt = count;
                if (effect.Kind == EffectKind.Put || CollectionHead.IsSmallListIn(effect.Value)) run = default; // observers get its items
            }
            else if (effect.Kind == EffectKind.EditRun)
            {
                if (effect.Key.SequenceEqual(run) && effect.Slot == slots[runAt]) replaced |= 1 << runAt;
                run = effect.Key;
                runAt = count;
            }
            else
            {
                if (effect.Kind is not (EffectKind.PutItem or EffectKind.RemoveItems or EffectKind.Publish)) key = default;
                if (effect.Kind != EffectKind.Publish) run = default;
            }
        }

        ExpectChanges(slots[..count]);
        return count;
    }
}
