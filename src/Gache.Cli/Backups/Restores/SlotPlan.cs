using Gache.Node.Life.Recovery;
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
        SlotSet[] sources = [.. former.OrderBy(CenterOf)];
        int[] order = [.. Enumerable.Range(0, planned.Count).OrderBy(shard => CenterOf(planned[shard]))];
        SlotSet[] kept = [.. planned.Select(static _ => new SlotSet())];
        int used = Math.Min(sources.Length, kept.Length);
        for (int i = 0; i < sources.Length; i++) kept[order[i * used / sources.Length]].Add(sources[i]);
        if (sources.Length == kept.Length) return [new SlotPlan(kept, Warning: null)];

        string counts = $"warning: the backup is of {Shards(sources.Length)}, and the nodes make {Shards(kept.Length)}";
        var together = new SlotPlan(kept, sources.Length > kept.Length
            ? $"{counts}, so some shards got the slots of several former shards. "
                + "Shards with --add-to that --at did not name begin without slots."
            : $"{counts}. The further ones begin without slots: let all your jobs run once, and then run gache cluster rebalance.");
        if (kept.Length == 1) return [together];

        IReadOnlyList<SlotSet> ranges = ClusterRestore.SplitEvenly(kept.Length);
        SlotSet[] even = [.. Enumerable.Range(0, kept.Length).Select(shard => ranges[Array.IndexOf(order, shard)])];
        string split = $"{counts}, so the slots were divided evenly. A command or a script on keys of several slots may get CROSSSLOT, "
            + "as with some job queues. gache cluster move brings such slots together again.";
        return [together, new SlotPlan(even, split)];
    }

    /// <summary>A few moved slots do not change this order. A shard without slots comes last.</summary>
    private static double CenterOf(SlotSet slots) => slots.Count == 0 ? Slot.Count : slots.Slots.Average();

    private static string Shards(int count) => count == 1 ? "1 shard" : $"{BackupProgress.Number(count)} shards";
}
