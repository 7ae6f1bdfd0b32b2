using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster.Founding;

/// <summary>Decides whether a node's new shard is founded, in which cluster and with which slots. Silence is never consent (DESIGN.md).</summary>
/// <param name="members">The cluster addresses that the operator named. This node's own address may be among them. If there are none, this node founds the cluster.</param>
/// <param name="ownAddress">The advertised cluster address of this node.</param>
/// <param name="slots">The slots that the shard will own.</param>
/// <param name="calls">Calls to other nodes.</param>
/// <param name="node">The node's part in the cluster. It knows which cluster was found at the members, and which node called.</param>
/// <param name="time">The clock.</param>
/// <param name="random">The source of randomness for ids.</param>
/// <param name="logger">Where to log.</param>
public sealed class ClusterFounding(
    IReadOnlyList<string> members, string ownAddress, SlotSet slots, ICalls calls, Func<ClusterNode?> node, TimeProvider time, Random random, ILogger logger)
{
    private const int MaxLearnt = 16;
    private readonly Lock gate = new();
    private bool isAsking; // this node means to found a cluster
    private bool hasDecided;
    private int consents; // that this node gave to others
    private string told = "";

    /// <summary>A text for <c>/readyz</c> that says why the node waits. Empty while it does not wait.</summary>
    public string Waiting { get; private set; } = "";

    /// <summary>True if the members and the slots come from <c>--shards</c> or <c>--add-to</c>. Texts then name no other option.</summary>
    public bool IsPlanned { get; init; }

    /// <summary>Returns true if another node may found a cluster, as far as this one is concerned. If both mean to found one, the node with the lower id does it.</summary>
    /// <param name="asking">The other node.</param>
    /// <param name="own">This node.</param>
    public bool ConsentsTo(NodeId asking, NodeId own)
    {
        lock (gate)
        {
            if (hasDecided || (isAsking && own.CompareTo(asking) < 0)) return false;
            consents++;
            return true;
        }
    }

    /// <summary>Waits until the shard may be founded.</summary>
    /// <param name="shard">The id of the new shard.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <returns>The cluster, and the first command of the shard's log.</returns>
    /// <exception cref="FoundingRefusedException">Another shard holds the slots.</exception>
    public async Task<FoundingPermit> AwaitAsync(ShardId shard, CancellationToken cancel)
    {
        string[] others = [.. members.Where(address => address != ownAddress)];
        bool mayFound = members.Count == 0 || members[0] == ownAddress;
        if (mayFound) Tell("waiting in case an existing cluster contacts this node, before creating a new cluster");
        if (mayFound) await AwakeDelay.WaitAsync(ClusterTimes.ListenBeforeFounding, time, cancel).ConfigureAwait(false);
        var learnt = new List<string>();
        while (true)
        {
            if (!Found.IsNone)
            {
                if (await AskAsync(shard, others, learnt).ConfigureAwait(false) is { } granted) return granted;
            }
            else if (mayFound)
            {
                if (await MayFoundAsync(others).ConfigureAwait(false)) return Permit(ClusterId.New(random), isFounding: true);
            }
            else
            {
                string goal = IsPlanned ? "connecting to the raft ports of the cluster" : "looking for the cluster at --cluster-members";
                Tell(node()?.MembersText is { Length: > 0 } words ? $"{goal}: {words}" : goal);
            }

            // Gossip asks the members; this loop only reads what it found.
            await Task.Delay(Found.IsNone && !mayFound ? ClusterTimes.Tick : ClusterTimes.AskAgain, time, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The existing cluster that was found, or none.</summary>
    private ClusterId Found => node()?.View.Cluster ?? default;

    private async Task<bool> MayFoundAsync(string[] others)
    {
        int before;
        lock (gate) (isAsking, before) = (true, consents);
        bool areEmpty = node()?.Stranger is null && await AllAreEmptyAsync(others).ConfigureAwait(false);
        if (node()?.Stranger is { } met)
        {
            Tell($"this address ({ownAddress}) belongs to cluster {met.Cluster}: "
                + $"node {met.Node} of that cluster is trying to connect to it. "
                + "To rejoin that cluster, start this node with --cluster-members and the address of one of its nodes. "
                + "To create another cluster, choose another --cluster-port");
            return false;
        }

        if (!areEmpty || !Found.IsNone) return false;
        lock (gate)
        {
            if (consents != before) return false; // another node may be founding one now: ask again
            hasDecided = true;
        }

        Tell("");
        return true;
    }

    private FoundingPermit Permit(ClusterId cluster, bool isFounding) =>
        new(cluster, new SlotsCommand(CommandKind.Found, default, isFounding, slots).Encode()) { CreatesCluster = isFounding };

    private async Task<FoundingPermit?> AskAsync(ShardId shard, string[] others, List<string> learnt)
    {
        bool isAdmitted = node()?.IsAdmitted is true;
        string words = isAdmitted ? "" : $"no node at {string.Join(", ", others)} has reported a shard yet; ";
        foreach (string address in isAdmitted ? others.Concat(learnt).Distinct().ToArray() : [])
        {
            CallResult result = await calls.CallAsync(address, default, CallKind.Grant, new GrantRequest(shard, slots).Encode(), ClusterTimes.Ask).ConfigureAwait(false);
            if (result.Outcome != CallOutcome.Answered || !GrantAnswer.TryParse(result.Body.Span, out GrantAnswer answer))
            {
                words += $"{address}: {(result.Detail.Length > 0 ? result.Detail : "nobody answers")}; ";
                continue;
            }

            if (answer.Verdict == GrantVerdict.Taken)
                throw new FoundingRefusedException(Refusal(answer.Words));

            if (answer.Verdict == GrantVerdict.Granted)
            {
                Tell("");
                return Permit(answer.Cluster, isFounding: false);
            }

            if (answer.AskAt.Length > 0 && learnt.Count < MaxLearnt && !learnt.Contains(answer.AskAt)) learnt.Add(answer.AskAt);
            words += $"{address}: {answer.Words}; ";
        }

        Tell(others.Length > 0
            ? $"waiting for the cluster to grant slots {slots}: {words}this node keeps retrying these addresses"
            : $"the data directory belongs to cluster {Found}: start this node with --cluster-members and the address of one of that cluster's nodes");
        return null;
    }

    private string Refusal(string why) =>
        !IsPlanned ? $"--cluster-slot {slots}: {why}"
        : slots.Count == 0 ? $"--add-to: {why}"
        : $"--shards: {why}. On all nodes of this shard, replace --shards with --add-to, and list only this shard's nodes in --raft-join";

    private async Task<bool> AllAreEmptyAsync(string[] others)
    {
        string words = "";
        foreach (string address in others)
        {
            CallResult result = await calls.CallAsync(address, default, CallKind.FolderState, default, ClusterTimes.Ask).ConfigureAwait(false);
            if (result.Outcome != CallOutcome.Answered || !FolderAnswer.TryParse(result.Body.Span, out FolderAnswer answer)) words += $"{address}: nobody answers; ";
            else if (!answer.IsEmpty)
                words += $"{address}: that node's data directory is not empty, or that node is creating a cluster itself; ";
        }

        if (words.Length > 0)
        {
            Tell("waiting to create a cluster until all --cluster-members report empty data directories: "
                + $"{words}this node keeps retrying these addresses");
        }

        return words.Length == 0;
    }

    private void Tell(string words)
    {
        Waiting = words;
        if (words.Length > 0 && words != told) logger.WaitsToFound(words);
        told = words;
    }
}
