using Gache.Replication;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;

namespace Gache.Lifecycle.Bootstrap;

/// <summary>Looks for another cluster in the list of a shard's only member. See DESIGN.md, "A lone member with a list".</summary>
/// <param name="options">The node's start options.</param>
/// <param name="who">The member.</param>
/// <param name="succeeded">The lost shards that its shard has replaced. Their members are no other cluster.</param>
internal sealed class LoneMemberCheck(ShardNodeOptions options, FolderIdentity who, IReadOnlyList<SucceededShard> succeeded)
{
    /// <summary>How long the other cluster still counts when it stops answering. Its node may only be restarting.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(500);

    private readonly FolderReport own =
        new(who.Node, options.ApiAddress, IsEmpty: false, who.Shard, First: null) { Cluster = who.Cluster, Succeeds = succeeded };

    /// <summary>Returns true if a member is the only one of its shard. The log of a joiner may name only the founder.</summary>
    public static bool IsAlone(FolderIdentity who, ReplicaStatus status) => status.Members is [var only] && only.Node == who.Node;

    /// <summary>Returns the alarm for the answers of the list; null if none is of another cluster.</summary>
    /// <param name="heard">The answers.</param>
    /// <param name="isServing">True if the member serves already, and so goes on.</param>
    public Alarm? FindAlarm(IReadOnlyList<ListedEntry> heard, bool isServing) => ListedCluster.DescribeForeign(own, heard) is { } foreign
        ? new Alarm(
            AlarmCode.OtherCluster,
            $"this node is the only member of shard {who.Shard}, but its --raft-join lists another cluster: {foreign}. "
            + (isServing ? "" : "This node serves no requests until that is resolved. ")
            + "Find out which database has the right data, and keep its node. Stop the other nodes, move their data directories away, "
            + "and start them again. They then join the node that you kept. If the databases are meant to be separate, correct --raft-join")
        : null;

    /// <summary>Waits until the list has no other cluster. Silence does not hold the member up.</summary>
    /// <param name="report">Gets the reason for the wait.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task AwaitAsync(Action<Alarm> report, CancellationToken cancel)
    {
        var listed = new ListedNodes(options.JoinClient, options.ApiAddress);
        long? found = null;
        while (true)
        {
            IReadOnlyList<ListedEntry> heard = await listed.AskAsync(options.JoinAddresses, cancel).ConfigureAwait(false);
            if (FindAlarm(heard, isServing: false) is { } alarm)
            {
                found = options.Time.GetTimestamp();
                report(alarm);
            }
            else if (found is not { } last || options.Time.GetElapsedTime(last) >= Memory || heard.All(HasAnswered))
            {
                return;
            }

            await Task.Delay(AskEvery, options.Time, cancel).ConfigureAwait(false);
        }
    }

    private static bool HasAnswered(ListedEntry entry) => PlannedCluster.ReportsOf([entry]).Any(static report => !report.Node.IsNone);
}
