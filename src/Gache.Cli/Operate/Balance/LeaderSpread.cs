using System.Globalization;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Balance;

/// <summary>Adds the handovers that spread the leaders to a plan for the slots.</summary>
internal static class LeaderSpread
{
    private const string Needs =
        "each new leader must catch up within an election timeout. If it is too slow, its shard keeps the current leader";

    /// <summary>Returns the plan with the handovers, or the same plan if the leaders are spread.</summary>
    public static async Task<Plan> AddAsync(ClusterClient client, ClusterView view, Plan plan)
    {
        if (plan.IsRefused || LeaderPlanner.Plan(Busy(view, plan)).Count == 0) return plan;

        // Only the members themselves know whether they are behind.
        ShardJson[] shards = Busy(await MemberSight.AddAsync(client, view).ConfigureAwait(false), plan);
        IReadOnlyList<Handover> handovers = LeaderPlanner.Plan(shards);
        if (handovers.Count == 0) return plan;
        Intention slots = plan.Intention ?? new Intention { Does = [plan.Words], Needs = [], Requests = [] };
        return slots with
        {
            Does = [.. slots.Does, .. Describe(shards, handovers)],
            Needs = [.. slots.Needs, Needs],
            Handovers = handovers,
        };
    }

    /// <summary>Returns the shards that will have slots. The leader of any other has no work.</summary>
    private static ShardJson[] Busy(ClusterView view, Plan plan)
    {
        HashSet<string?> owners =
            [.. view.Owners().Select((owner, slot) => plan.Intention?.Goal.GetValueOrDefault(slot) ?? owner?.Shard)];
        return [.. view.Shards.Where(shard => shard.Leader.Length > 0 && owners.Contains(shard.Shard))];
    }

    private static IEnumerable<string> Describe(ShardJson[] shards, IReadOnlyList<Handover> handovers)
    {
        string[] before = [.. shards.Select(static shard => LeaderPlanner.HostOf(shard.Leader))];
        string[] after = [.. shards.Select(shard =>
            LeaderPlanner.HostOf(handovers.FirstOrDefault(one => one.Shard.Shard == shard.Shard)?.To.Api ?? shard.Leader))];
        foreach (string host in before.Union(after))
        {
            (int has, int will) = (before.Count(one => one == host), after.Count(one => one == host));
            string leaders = has == 1 ? "leader" : "leaders";
            yield return string.Create(CultureInfo.InvariantCulture, $"host {host} has {has} {leaders} and will have {will}");
        }

        foreach ((ShardJson shard, MemberJson to) in handovers)
            yield return $"transfers the leadership of shard {ClusterView.Short(shard.Shard)} "
                + $"from {shard.Leader} to {ClusterView.Name(to)}";
    }
}
