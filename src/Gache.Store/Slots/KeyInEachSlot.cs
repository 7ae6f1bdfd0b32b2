namespace Gache.Store.Slots;

/// <summary>Has a key with a given prefix in each slot. So a shard can store a record of its own, whichever slots it serves.</summary>
/// <param name="prefix">The prefix, without a hash tag. Two bytes follow it.</param>
public sealed class KeyInEachSlot(byte[] prefix)
{
    private ushort[]? suffixes;

    /// <summary>Returns the key in a slot, 0 to 16,383.</summary>
    public byte[] In(int slot) => KeyWith(LazyInitializer.EnsureInitialized(ref suffixes, FindSuffixes)[slot]);

    private byte[] KeyWith(ushort suffix) => [.. prefix, (byte)(suffix >> 8), (byte)suffix];

    private ushort[] FindSuffixes()
    {
        ushort[] found = new ushort[Slot.Count];
        for (int suffix = 0; suffix <= ushort.MaxValue; suffix++) found[Slot.Of(KeyWith((ushort)suffix))] = (ushort)suffix;
        return found;
    }
}
