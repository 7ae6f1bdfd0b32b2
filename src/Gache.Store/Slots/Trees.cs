namespace Gache.Store.Slots;

/// <summary>The three trees of a slot: keys, idempotency records, and the items of collections.</summary>
/// <remarks>So snapshots, checksums and moves treat all records alike. The numbers are part of the snapshot's format.</remarks>
internal static class Trees
{
    public const int Count = 3 * Slot.Count;

    /// <summary>Returns the tree of a slot's idempotency records.</summary>
    public static int IdempotencyOf(int slot) => Slot.Count + slot;

    /// <summary>Returns the tree of a slot's items.</summary>
    public static int ItemsOf(int slot) => (2 * Slot.Count) + slot;

    public static bool IsOfKeys(int tree) => tree < Slot.Count;

    public static bool IsOfIdempotency(int tree) => tree / Slot.Count == 1;

    public static bool IsOfItems(int tree) => tree >= 2 * Slot.Count;
}
