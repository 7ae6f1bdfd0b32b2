using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Balance;

/// <summary>What a <see cref="SlotSpread"/> makes even.</summary>
internal enum SpreadGoal
{
    /// <summary>The number of slots, with the fewest moves.</summary>
    Slots,

    /// <summary>The number of slots, in one range for each shard.</summary>
    Ranges,

    /// <summary>The use of memory.</summary>
    Memory,
}

/// <summary>Moves that give the shards their shares and part no linked slots.</summary>
/// <param name="Moves">The moves.</param>
/// <param name="Stuck">The shards that should give slots and give none, because too many of them are linked.</param>
/// <param name="Left">The groups that stay in shards that should give slots.</param>
internal sealed record SlotSpread(IReadOnlyList<PlannedMove> Moves, IReadOnlyList<string> Stuck, IReadOnlyList<SlotGroup> Left)
{
    /// <summary>So many applications are placed by their size. Smaller ones move with their ranges, so that few ranges are cut.</summary>
    public const int MaxWeighed = 64;

    /// <summary>Plans the moves. Linked slots stay where they are. Those of a shard without weight go to one other shard.</summary>
    /// <param name="shards">The shards.</param>
    /// <param name="groups">The linked slots.</param>
    /// <param name="goal">What to make even.</param>
    /// <param name="bytesOf">Returns the memory of a slot.</param>
    /// <param name="applications">The slots that hold a whole application.</param>
    public static SlotSpread Plan(
        IReadOnlyList<ShardLoad> shards, IReadOnlyList<SlotGroup> groups, SpreadGoal goal, Func<int, long> bytesOf,
        IReadOnlySet<int> applications)
    {
        IReadOnlyList<PlannedMove> ideal = PlanOf(shards);
        if (groups.Count + applications.Count == 0) return new SlotSpread(ideal, [], []);
        Func<int, long> sizeOf = goal == SpreadGoal.Memory ? bytesOf : static _ => 1;
        int[] before = RebalancePlanner.OwnersOf(shards), owners = [.. before];
        long[] shares = goal == SpreadGoal.Memory ? MemoryPlanner.Shares(shards, bytesOf)
            : [.. RebalancePlanner.Shares(shards).Select(static share => (long)share)];
        PlaceDrained(shards, groups, owners, shares, sizeOf);

        HashSet<int> pinned = [.. Enumerable.Range(0, owners.Length).Where(slot => owners[slot] != before[slot])];
        foreach (SlotGroup group in groups)
            pinned.UnionWith(group.Slots.GroupBy(slot => owners[slot]).Where(part => part.Count() > 1).SelectMany(part => part));

        // The next key of a growing group may be in any slot of its shard.
        HashSet<int> closed = [.. groups.Where(group => group.IsGrowing).SelectMany(group => group.Slots).Select(slot => owners[slot])];
        int[] stuck = [.. Enumerable.Range(0, shards.Count).Where(i => shards[i].Weight > 0 && IsStuck(i))];
        closed.UnionWith(stuck);

        // An application may leave such a shard, too. It takes only one slot away, which no known link uses.
        int[] free = [.. applications.Where(slot => owners[slot] >= 0 && !IsPinned(slot)).OrderByDescending(bytesOf).ThenBy(slot => slot)];
        HashSet<int> movable = goal == SpreadGoal.Memory ? [.. free] : [];
        HashSet<int> weighed = goal != SpreadGoal.Slots ? []
            : [.. free.Where((slot, rank) => rank < MaxWeighed || closed.Contains(owners[slot]))];
        long[] fixedBytes = [.. Pinned().Select(shard => shard.Pinned.Except(weighed).Sum(bytesOf))];
        ApplicationSpread.Place(shards, weighed, owners, fixedBytes, bytesOf);
        foreach (PlannedMove move in PlanOf(Pinned()))
        {
            int taker = shards.Select(shard => shard.Id).ToList().IndexOf(move.To);
            foreach (int slot in move.Slots) owners[slot] = taker;
        }

        HashSet<string> givers = [.. ideal.Select(move => move.From)];
        return new SlotSpread(
            [
                .. Enumerable.Range(0, owners.Length).Where(slot => owners[slot] != before[slot])
                    .GroupBy(slot => (From: before[slot], To: owners[slot]))
                    .Select(part => new PlannedMove(shards[part.Key.From].Id, shards[part.Key.To].Id, [.. part])),
            ],
            [.. stuck.Select(i => shards[i].Id)],
            [.. groups.Where(group => group.Slots.Any(slot => pinned.Contains(slot) && StaysInGiver(slot)))]);

        IReadOnlyList<PlannedMove> PlanOf(IReadOnlyList<ShardLoad> loads) => goal switch
        {
            SpreadGoal.Memory => MemoryPlanner.Plan(loads, bytesOf),
            SpreadGoal.Ranges => RebalancePlanner.Tidy(loads),
            _ => RebalancePlanner.Plan(loads),
        };

        ShardLoad[] Pinned() => [.. shards.Select((shard, i) =>
        {
            int[] slots = [.. Enumerable.Range(0, SlotRanges.Count).Where(slot => owners[slot] == i)];
            HashSet<int> stay = [.. slots.Where(slot => IsPinned(slot) || weighed.Contains(slot) || IsClosedIn(slot))];
            return shard with { Slots = slots, Pinned = stay };
        })];

        bool IsPinned(int slot) => pinned.Contains(slot) || shards[owners[slot]].Pinned.Contains(slot);

        bool IsClosedIn(int slot) => closed.Contains(owners[slot]) && !movable.Contains(slot);

        // A shard is stuck if it lacks free slots for half of what it should give. To leave only some linked slots is no failure.
        bool IsStuck(int i)
        {
            long wanted = ideal.Where(move => move.From == shards[i].Id).Sum(move => move.Slots.Sum(sizeOf));
            return 2 * shards[i].Slots.Where(slot => !closed.Contains(i) && !pinned.Contains(slot)).Sum(sizeOf) < wanted;
        }

        bool StaysInGiver(int slot) => before[slot] >= 0 && owners[slot] == before[slot] && givers.Contains(shards[before[slot]].Id);
    }

    /// <summary>Gives each group's slots in drained shards to one shard: that of its other slots, or the one that lacks most.</summary>
    private static void PlaceDrained(
        IReadOnlyList<ShardLoad> shards, IReadOnlyList<SlotGroup> groups, int[] owners, long[] shares, Func<int, long> sizeOf)
    {
        long[] lacks = [.. shards.Select((shard, i) => shares[i] - shard.Slots.Sum(sizeOf))];
        int[] takers = [.. Enumerable.Range(0, shards.Count).Where(i => shards[i].Weight > 0)];
        foreach (SlotGroup group in groups.OrderByDescending(group => group.IsGrowing).ThenByDescending(group => group.Slots.Sum(sizeOf)))
        {
            int[] leaving = [.. group.Slots.Where(IsDrained)];
            if (leaving.Length == 0) continue;
            if (group.IsGrowing) leaving = [.. leaving.Select(slot => owners[slot]).Distinct().SelectMany(i => shards[i].Slots)];
            int taker = takers.MaxBy(i => (group.Slots.Count(slot => owners[slot] == i), lacks[i]));
            foreach (int slot in leaving) owners[slot] = taker;
            lacks[taker] -= leaving.Sum(sizeOf);
        }

        bool IsDrained(int slot) => owners[slot] >= 0 && shards[owners[slot]].Weight == 0;
    }
}
