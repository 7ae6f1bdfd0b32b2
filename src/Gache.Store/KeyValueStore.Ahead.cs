using System.Runtime.CompilerServices;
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
    public void Expect(ReadOnlySpan<ReadOnlyMemory<byte>> keys, ReadOnlySpan<int> slots = default, bool areWritten = false)
    {
        for (int i = 0; i < keys.Length; i++)
        {
            ReadOnlySpan<byte> key = keys[i].Span;
            if (!key.IsEmpty) ExpectKey(slots.IsEmpty ? Slot.Of(key) : slots[i], key, areWritten);
        }

        table.Blocks.ReadExpected(areWritten);
    }

    /// <summary>Does <see cref="Expect"/> for commands, which may also need the items of their keys.</summary>
    /// <param name="keys">The first key of each of at most <see cref="MaxExpected"/> commands; empty if it has none.</param>
    /// <param name="slots">The slots of the keys.</param>
    /// <param name="mayWrite">True if the commands are rehearsed.</param>
    [SkipLocalsInit]
    public void ExpectCommands(ReadOnlySpan<ReadOnlyMemory<byte>> keys, ReadOnlySpan<int> slots, bool mayWrite)
    {
        Span<int> runs = stackalloc int[MaxExpected];
        int count = 0;
        for (int i = 0; i < keys.Length; i++)
            if (ExpectKey(slots[i], keys[i].Span, mayWrite) && (count == 0 || slots[i] != runs[count - 1])) runs[count++] = slots[i];

        table.ReadExpectedWithItems(count > 1 ? runs[..count] : [], mayWrite); // a single busy slot is in the cache
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool ExpectKey(int slot, ReadOnlySpan<byte> key, bool isWritten)
    {
        ownership.ReadAhead(slot);
        return table.Expect(slot, key, isWritten);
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
            if (effect.IsOfKey) ExpectKey(slots[count], effect.Key, isWritten: true);
            else if (effect.Kind is EffectKind.PutItem or EffectKind.EditRun or EffectKind.RemoveItems)
                table.Expect(Trees.ItemsOf(effect.Slot), effect.Key, isWritten: true);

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

        table.Blocks.ReadExpected(areWritten: true);
        return count;
    }
}
