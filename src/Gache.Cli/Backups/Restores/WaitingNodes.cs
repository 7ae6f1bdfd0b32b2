using Gache.Archive;
using Gache.Cli.Operate.Api;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Cli.Backups.Restores;

/// <summary>A shard that waits for its data.</summary>
/// <param name="Address">The address at which the tool reaches its first node.</param>
/// <param name="Slots">The slots with which its options would create it.</param>
/// <param name="Nodes">Its known nodes.</param>
internal sealed record WaitingShard(string Address, SlotSet Slots, IReadOnlyList<RestoreJson> Nodes)
{
    /// <summary>The addresses at which the tool has reached <see cref="Nodes"/>.</summary>
    public required IReadOnlyList<string> Addresses { get; init; }

    /// <summary>Returns why a node cannot hold the shard's data; null if all can.</summary>
    /// <param name="storeBytes">The size of the data.</param>
    /// <param name="snapshotBytes">The length of its snapshot.</param>
    /// <param name="pinnedBytes">The memory that cannot go to disk.</param>
    public string? WhyTooSmall(long storeBytes, long snapshotBytes, long pinnedBytes = 0)
    {
        foreach (RestoreJson node in Nodes.Where(static node => !node.Spare))
        {
            // A node takes no writes without space for its next snapshot. Data beyond its memory also needs scratch files.
            long diskBytes = (2 * snapshotBytes) + (Math.Max(0, storeBytes - node.MaxStoreBytes) / 4 * 5);
            bool isSeparate = node.MaxDataBytes is not null || node.Overflow is not null;
            if (!isSeparate && node.MaxStoreBytes <= storeBytes)
                return Lacks(storeBytes, "of memory for its keys", node.MaxStoreBytes, ". Raise --max-memory, or add --overflow");
            if (node.MaxDataBytes is > 0 and var most && most <= storeBytes)
                return Lacks(storeBytes, "for its keys", most, ". Raise --max-data");
            if (node.MaxStoreBytes <= Math.Min(storeBytes, pinnedBytes / 3 * 4))
                return Lacks(pinnedBytes / 3 * 4, "of memory", node.MaxStoreBytes, ". Raise --max-memory");
            if (node.FreeDiskBytes < diskBytes)
                return Lacks(diskBytes, "on each disk", node.FreeDiskBytes, " free beyond its reserve. Give that node a larger disk");

            string Lacks(long neededBytes, string kind, long presentBytes, string ending) =>
                $"the shard of {Address} needs {ByteSize.Describe(neededBytes)} {kind}, "
                + $"but {node.Api} has only {ByteSize.Describe(presentBytes)}{ending}";
        }

        return null;
    }

    /// <summary>Returns a warning if the shard would refuse its other nodes when it has these slots; else null.</summary>
    public string? WarnOfJoiners(SlotSet given) =>
        given.Count > 0
        && Nodes.FirstOrDefault(node => SlotSet.TryParse(node.ClusterSlot, out SlotSet own) && !own.Overlaps(given)) is { } odd
            ? $"warning: the shard of {Address} gets the slots {given}. Nodes that join with --cluster-slot {odd.ClusterSlot} will be "
                + $"refused, and will exit. Restart the shard's other nodes with --cluster-slot {given}."
            : null;
}

/// <summary>The reports of the nodes that a restore is to fill. It has no side effects.</summary>
internal sealed class WaitingNodes
{
    private readonly List<(string Address, RestoreJson Report)> nodes = []; // each node once, at the address that was asked first
    private readonly Dictionary<string, string> ids = new(StringComparer.OrdinalIgnoreCase); // by each address that leads to a node

    /// <summary>The reports.</summary>
    public IEnumerable<RestoreJson> All => nodes.Select(static node => node.Report);

    /// <summary>A number above that of each attempt that any node knows.</summary>
    public long NextAttempt => All.Max(static node => node.Attempt) + 1;

    /// <summary>Adds the answer from an address.</summary>
    public void Add(string address, RestoreJson report)
    {
        if (!ids.ContainsValue(report.Id)) nodes.Add((address, report));
        ids[address] = report.Id;
        ids.TryAdd(report.Api, report.Id); // the operator may reach the node only by another address, as through a tunnel
    }

    /// <summary>Returns the addresses without an answer, among the given ones and those that the nodes list.</summary>
    public IEnumerable<string> FindUnasked(IEnumerable<string> given) =>
        given.Concat(All.SelectMany(static node => node.Listed)).Distinct().Where(address => !ids.ContainsKey(address));

    /// <summary>Returns the report of the node at which an interrupted restore of this source was committed; else null.</summary>
    public RestoreJson? FindCommitted(string source) =>
        All.FirstOrDefault(node => node is { CreatesCluster: true, Cluster: not null } && node.Source == source);

    /// <summary>Returns why a restore must not begin; null if all nodes are empty and nobody claims them.</summary>
    public string? FindObstacle()
    {
        if (All.OrderByDescending(static node => node.CreatesCluster).FirstOrDefault(static node => node.Cluster is not null) is { } member)
        {
            string advice = member is { CreatesCluster: true, Source: { } source }
                ? $"Its restore from {source} is not finished: run the command again with that source"
                : "To copy keys into that cluster, use gache import. "
                    + "To replace that cluster, stop its nodes, move their data directories away, and start them with --bootstrap manual";
            return $"{member.Api} has data: it belongs to cluster {member.Cluster}. {advice}";
        }

        IEnumerable<string?> obstacles = All.Select(static node =>
            node.Obstacle is { } obstacle ? $"cannot restore to {node.Api}: {obstacle}"
            : node.FeatureLevel < FeatureLevels.Latest ? $"{node.Api} runs an older version of gache: upgrade it"
            : null);
        return string.Join("; ", obstacles.OfType<string>()) is { Length: > 0 } all ? all : null;
    }

    /// <summary>Returns the shards. The first one creates the cluster.</summary>
    /// <exception cref="BackupFailedException">The nodes do not make exactly one whole cluster.</exception>
    public IReadOnlyList<WaitingShard> ListShards()
    {
        string[] creators = [.. All.Where(static node => node.CreatesCluster).Select(static node => node.Api)];
        if (creators is [var one, var other, ..])
            throw Refuse($"{one} and {other} would each create a separate cluster. In --at, list only the nodes of one cluster");
        if (creators is [])
        {
            throw Refuse("none of the listed nodes is configured to create the cluster. Add a node of the first shard to --at. "
                + "In that shard, the first address in --raft-join must exactly match the --advertise address of a node");
        }

        WaitingShard[] shards =
        [
            .. nodes.Where(static node => node.Report.CreatesShard).OrderByDescending(static node => node.Report.CreatesCluster)
                .Select(first => new WaitingShard(
                    first.Address,
                    SlotSet.TryParse(first.Report.Slots, out SlotSet slots) ? slots : new SlotSet(),
                    [.. All.Where(node => FirstOf(node) == first.Report.Id)])
                {
                    Addresses = [.. nodes.Where(node => FirstOf(node.Report) == first.Report.Id).Select(static node => node.Address)],
                }),
        ];
        SlotSet missing = shards.Aggregate(SlotSet.All, static (rest, shard) => rest.Except(shard.Slots));
        return missing.Count == 0
            ? shards
            : throw Refuse($"none of the listed nodes is configured for the slots {missing}: "
                + "list one node of each shard in --at, separated by commas");
    }

    private static BackupFailedException Refuse(string why) => new(ToolExitCode.Failed, $"nothing was restored: {why}");

    /// <summary>Returns the id of the first node of a node's shard; null if there is none.</summary>
    private string? FirstOf(RestoreJson node) => node.First is { } first ? ids.GetValueOrDefault(first) : null;
}
