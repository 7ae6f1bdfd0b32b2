using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Effects;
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

    /// <summary>Reads ahead for the next effects of an entry, as many as <paramref name="slots"/> takes, and returns their slots.</summary>
    private Span<int> ExpectEffects(scoped EffectsEntry entry, Span<int> slots)
    {
        int count = 0;
        while (count < slots.Length && entry.HasEffects)
        {
            KeyEffect effect = entry.ReadCheckedEffect();
            slots[count++] = effect.IsOfKey ? Slot.Of(effect.Key) : effect.Slot;
        }

        ExpectChanges(slots[..count]);
        return slots[..count];
    }
}
