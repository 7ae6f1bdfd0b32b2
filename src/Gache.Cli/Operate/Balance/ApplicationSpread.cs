namespace Gache.Cli.Operate.Balance;

/// <summary>Places the slots of applications by their size. One such slot may hold more than all others of its shard.</summary>
internal static class ApplicationSpread
{
    /// <summary>An application counts with this much beside its keys, so that small ones are spread by their number.</summary>
    private const long BytesOfEach = 1 << 20;

    /// <summary>An application moves only if its new shard then has at most this part of what its old one had.</summary>
    private const double WorthMoving = 0.9;

    /// <summary>Changes the owners of the slots until no further move helps. So a second plan is empty.</summary>
    /// <param name="shards">The shards.</param>
    /// <param name="slots">The slots to place.</param>
    /// <param name="owners">The index of each slot's shard.</param>
    /// <param name="fixedBytes">For each shard, the bytes that stay there in any case.</param>
    /// <param name="bytesOf">Returns the memory of a slot.</param>
    public static void Place(
        IReadOnlyList<ShardLoad> shards, IEnumerable<int> slots, int[] owners, long[] fixedBytes, Func<int, long> bytesOf)
    {
        int[] largestFirst = [.. slots.OrderByDescending(bytesOf)];
        int[] takers = [.. Enumerable.Range(0, shards.Count).Where(i => shards[i].Weight > 0)];
        long[] loads = [.. fixedBytes];
        foreach (int slot in largestFirst) loads[owners[slot]] += SizeOf(slot);

        // Each move lowers the higher of two loads, so this ends.
        while (largestFirst.Select(BestMoveOf).Where(static move => move.Gain > 0).ToArray() is { Length: > 0 } moves)
        {
            (int slot, int taker, _) = moves.MaxBy(static move => move.Gain);
            loads[owners[slot]] -= SizeOf(slot);
            loads[owners[slot] = taker] += SizeOf(slot);
        }

        long SizeOf(int slot) => bytesOf(slot) + BytesOfEach;

        double LoadOf(int shard, long addedBytes) => (double)(loads[shard] + addedBytes) / shards[shard].Weight;

        (int Slot, int Taker, double Gain) BestMoveOf(int slot)
        {
            (int giver, long size) = (owners[slot], SizeOf(slot));
            int taker = takers.MinBy(i => LoadOf(i, size));
            if (shards[giver].Weight == 0) return (slot, taker, double.MaxValue);
            (double before, double there) = (LoadOf(giver, 0), LoadOf(taker, size));
            return (slot, taker, there <= WorthMoving * before ? before - Math.Max(there, LoadOf(giver, -size)) : 0);
        }
    }
}
