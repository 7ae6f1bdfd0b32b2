namespace Gache.Cli.Operate.Balance;

/// <summary>Plans moves after which each shard's part of the memory follows its weight and its limit.</summary>
/// <remarks>Large slots move by themselves. Small ones move in ranges, with the empty slots between them.</remarks>
internal sealed class MemoryPlanner
{
    /// <summary>A shard may have this part of its share too much, and at least <see cref="LeastExcessBytes"/>.</summary>
    private const int ToleratedPart = 20;

    private const long LeastExcessBytes = 64 * 1024;

    /// <summary>A slot is large if it has this part of the bytes that should move.</summary>
    private const int LargePart = 32;

    private readonly IReadOnlyList<ShardLoad> shards;
    private readonly Func<int, long> bytesOf;
    private readonly long[] shares;
    private readonly long[] excess; // negative for a shard below its share
    private readonly Dictionary<int, (int From, int To)> moves = [];

    private MemoryPlanner(IReadOnlyList<ShardLoad> shards, Func<int, long> bytesOf)
    {
        (this.shards, this.bytesOf, shares) = (shards, bytesOf, Shares(shards, bytesOf));
        excess = [.. shards.Select((shard, i) => shard.Slots.Sum(bytesOf) - shares[i])];
    }

    /// <summary>Returns the moves. The list is empty if whole slots cannot make the spread much better.</summary>
    public static IReadOnlyList<PlannedMove> Plan(IReadOnlyList<ShardLoad> shards, Func<int, long> bytesOf) =>
        new MemoryPlanner(shards, bytesOf).Plan();

    /// <summary>Returns how many bytes each shard should have. A shard keeps at least those of its pinned slots.</summary>
    public static long[] Shares(IReadOnlyList<ShardLoad> shards, Func<int, long> bytesOf)
    {
        long[] shares = new long[shards.Count], pinned = [.. shards.Select(shard => shard.Pinned.Sum(bytesOf))];
        List<int> open = [.. Enumerable.Range(0, shards.Count).Where(i => shards[i].Weight > 0)];
        long total = shards.Sum(shard => shard.Slots.Sum(bytesOf));
        while (true)
        {
            double capacity = open.Sum(CapacityOf);
            foreach (int i in open) shares[i] = (long)Math.Ceiling(total * (CapacityOf(i) / capacity));
            if (open.FindIndex(i => pinned[i] > shares[i]) is not (>= 0 and var at)) return shares;
            total -= shares[open[at]] = pinned[open[at]];
            open.RemoveAt(at);
        }

        double CapacityOf(int i) => (double)shards[i].Weight * Math.Max(1, shards[i].LimitBytes);
    }

    private PlannedMove[] Plan()
    {
        int[] takers = [.. Enumerable.Range(0, shards.Count).Where(i => shards[i].Weight > 0)];
        foreach (int giver in Enumerable.Range(0, shards.Count).OrderByDescending(i => excess[i]).ToArray())
        {
            bool isDrained = shards[giver].Weight == 0;
            if (!isDrained && excess[giver] <= Math.Max(LeastExcessBytes, shares[giver] / ToleratedPart)) continue;
            long before = excess[giver];
            foreach (int taker in takers.Where(i => excess[i] < 0).OrderBy(i => excess[i]).ToArray()) Give(giver, taker);
            if (!isDrained && before - excess[giver] < before / ToleratedPart) TakeBack(giver); // only slots that cannot move would help
            if (!isDrained) continue;
            int last = takers.MinBy(i => excess[i]);
            foreach (int slot in MovableOf(giver)) Move(slot, giver, last = bytesOf(slot) == 0 ? last : takers.MinBy(i => excess[i]));
        }

        return
        [
            .. moves.GroupBy(move => move.Value, move => move.Key)
                .Select(group => new PlannedMove(shards[group.Key.From].Id, shards[group.Key.To].Id, [.. group.Order()])),
        ];
    }

    private void Give(int giver, int taker)
    {
        long largeBytes = Math.Max(1, Wanted() / LargePart);
        int[] large = [.. MovableOf(giver).Where(slot => bytesOf(slot) >= largeBytes).OrderByDescending(bytesOf)];
        foreach (int slot in large.Where(slot => bytesOf(slot) <= Wanted())) Move(slot, giver, taker);

        // Large slots may have brought enough. A few small ones are not worth a long range of empty slots.
        List<int> range = [];
        bool needsMore = Wanted() > largeBytes;
        foreach (int slot in MovableOf(giver).Where(slot => needsMore && bytesOf(slot) < largeBytes).Reverse())
        {
            if (bytesOf(slot) > Wanted()) break;
            range.Add(slot);
            if (bytesOf(slot) == 0) continue;
            foreach (int one in range) Move(one, giver, taker);
            range.Clear();
        }

        // A large slot may take a shard above its share, if the two shards are clearly closer afterwards.
        foreach (int slot in large.Where(slot => !moves.ContainsKey(slot)).Reverse())
        {
            bool helps = bytesOf(slot) < -2 * excess[taker] && bytesOf(slot) <= 0.9 * (excess[giver] - excess[taker]);
            if (helps && excess[giver] > 0) Move(slot, giver, taker);
        }

        long Wanted() => Math.Min(excess[giver], -excess[taker]);
    }

    private void TakeBack(int giver)
    {
        foreach ((int slot, (_, int taker)) in moves.Where(move => move.Value.From == giver).ToArray())
        {
            Move(slot, taker, giver);
            moves.Remove(slot);
        }
    }

    private int[] MovableOf(int giver) =>
        [.. shards[giver].Slots.Where(slot => !moves.ContainsKey(slot) && !shards[giver].Pinned.Contains(slot))];

    private void Move(int slot, int giver, int taker)
    {
        moves[slot] = (giver, taker);
        excess[giver] -= bytesOf(slot);
        excess[taker] += bytesOf(slot);
    }
}
