namespace Gache.Store.Slots;

/// <summary>Has a key with a given prefix in each slot. So a shard can store a record of its own, whichever slots it serves.</summary>
/// <param name="prefix">The prefix, without a brace. Two bytes follow it.</param>
public sealed class KeyInEachSlot(byte[] prefix)
{
    private static ushort[]? suffixes; // of the empty prefix

    // The checksum is linear: a prefix flips the same bits of the slot for each suffix. So one table serves all prefixes.
    private readonly int flippedBits = Slot.Of([.. prefix, 0, 0]);

    /// <summary>Returns the key in a slot, 0 to 16,383.</summary>
    public byte[] In(int slot)
    {
        ushort suffix = LazyInitializer.EnsureInitialized(ref suffixes, FindSuffixes)[slot ^ flippedBits];
        return [.. prefix, (byte)(suffix >> 8), (byte)suffix];
    }

    private static ushort[] FindSuffixes()
    {
        ushort[] found = new ushort[Slot.Count];
        for (int suffix = 0; suffix <= ushort.MaxValue; suffix++) found[Slot.Of([(byte)(suffix >> 8), (byte)suffix])] = (ushort)suffix;
        return found;
    }
}
