using Gache.Lifecycle.Recovery;
using Gache.Store.Slots;

namespace Gache.Cli.Backups.Restores;

/// <summary>Says which waiting shard gets which slots of a backup.</summary>
/// <param name="Slots">The slots of each waiting shard, in the order of these shards.</param>
/// <param name="Warning">Says how the result differs from the source; null if it does not.</param>
internal sealed record SlotPlan(IReadOnlyList<SlotSet> Slots, string? Warning)
{
    /// <summary>Returns the plans to try, the best first.</summary>
    /// <remarks>
    /// Slots of one former shard stay together: a script of a queue may use keys of several slots, and gets CROSSSLOT if they part.
    /// Only an operator who has changed the number of shards gets an even split, and only if the data fits in no other way.
    /// </remarks>
    /// <param name="former">The slots of each shard of the source.</param>
    /// <param name="planned">The slots that the options give each waiting shard; empty for one that was added later.</param>
    public static IEnumerable<SlotPlan> List(IReadOnlyList<SlotSet> former, IReadOnlyList<SlotSet> planned)
    {
        SlotSet[] kept = Pair(former, planned);
        if (former.Count == kept.Length) return [new SlotPlan(kept, Warning: null)];

        string counts = $"warning: the backup has {Shards(former.Count)}, and the new cluster has {Shards(kept.Length)}";
        var together = new SlotPlan(kept, former.Count > kept.Length
            ? $"{counts}, so some shards of the backup are merged. "
                + "A shard that was started with --add-to gets slots only if you list one of its nodes in --at."
            : $"{counts}. The extra shards start without slots. "
                + "Run each part of your workload once, so that gache sees which slots are used together. "
                + "Then run gache cluster rebalance.");
        if (kept.Length == 1) return [together];

        string split = $"{counts}, so the slots are divided evenly. "
            + "Commands and scripts that use keys in several slots may fail with CROSSSLOT. This affects some job queues. "
            + "To bring such slots into one shard again, use gache cluster move.";
        return [together, new SlotPlan(Pair(ClusterRestore.SplitEvenly(kept.Length), planned), split)];
    }

    /// <summary>Gives each set of slots to one waiting shard.</summary>
    /// <remarks>The largest overlaps come first: a shard refuses a joiner whose <c>--cluster-slot</c> has none of its slots.</remarks>
    private static SlotSet[] Pair(IReadOnlyList<SlotSet> sets, IReadOnlyList<SlotSet> planned)
    {
        List<SlotSet> rest = [.. sets.OrderBy(static set => set.Slots.Average())];
        SlotSet[] given = [.. planned.Select(static _ => new SlotSet())];
        int[] shards = [.. Enumerable.Range(0, planned.Count)];
        (SlotSet Set, int Shard)[] overlapping =
        [
            .. shards.SelectMany(shard => rest.Where(planned[shard].Overlaps).Select(set => (Set: set, Shard: shard)))
                .OrderByDescending(pair => Overlap(pair.Set, pair.Shard)),
        ];
        foreach ((SlotSet set, int shard) in overlapping)
        {
            if (given[shard].Count == 0 && rest.Remove(set)) given[shard].Add(set);
        }

        // The others go to the emptiest shard. Among equals, one without planned slots takes any set without harm.
        foreach (SlotSet set in rest)
            given[shards.MinBy(shard => (given[shard].Count, -Overlap(set, shard), planned[shard].Count))].Add(set);
        return given;

        // A share, so that rounding in the planned ranges decides nothing.
        double Overlap(SlotSet set, int shard) =>
            (set.Count - set.Except(planned[shard]).Count) / (double)Math.Max(1, planned[shard].Count);
    }

    /// <summary>Returns a number of shards as text.</summary>
    public static string Shards(int count) => count == 1 ? "1 shard" : $"{BackupProgress.Number(count)} shards";
}
