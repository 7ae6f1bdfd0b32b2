using Gache.Store.Slots;

namespace Gache.Store.Links;

/// <summary>A union-find of the slots, in 32 KiB. The lowest slot of a group is its root, whatever the order of the merges (P5).</summary>
public sealed class SlotGroups
{
    private readonly ushort[] toParent = new ushort[Slot.Count]; // how far below a slot its parent is; 0 for a root

    /// <summary>Returns the lowest slot of a slot's group.</summary>
    public int RootOf(int slot)
    {
        while (toParent[slot] != 0)
        {
            ushort further = toParent[slot - toParent[slot]];
            if (further != 0) toParent[slot] += further;
            slot -= toParent[slot];
        }

        return slot;
    }

    /// <summary>Returns true if two slots are in one group.</summary>
    public bool AreUnited(int one, int other) => RootOf(one) == RootOf(other);

    /// <summary>Merges the groups of two slots. Returns false if they were one already.</summary>
    public bool Unite(int one, int other)
    {
        (one, other) = (RootOf(one), RootOf(other));
        if (one != other) toParent[Math.Max(one, other)] = (ushort)Math.Abs(one - other);
        return one != other;
    }

    /// <summary>Lists each slot that is not a root, with its root, in ascending order.</summary>
    public IEnumerable<(int Slot, int Root)> Members()
    {
        for (int slot = Next(0); slot >= 0; slot = Next(slot + 1)) yield return (slot, RootOf(slot));
    }

    /// <summary>Lists the groups of at least two slots, each in ascending order.</summary>
    public IEnumerable<int[]> Groups() =>
        Members().GroupBy(static one => one.Root, static one => one.Slot).Select(static group => (int[])[group.Key, .. group]);

    private int Next(int from) => toParent.AsSpan(from).IndexOfAnyExcept((ushort)0) is >= 0 and var found ? from + found : -1;
}
