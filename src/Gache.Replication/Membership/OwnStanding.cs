using Gache.Primitives;
using Gache.Raft;
using Gache.Replication.Transport;

namespace Gache.Replication.Membership;

/// <summary>Whether this node may take part in its shard and serve requests (P7). Owned by the step.</summary>
internal sealed class OwnStanding(RaftCore core, ITransport transport, PeerIdentity identity, KnownPeers peers, NoticePace pace)
{
    /// <summary>How long requests are refused after another shard has looked for a member at this address. Its members dial several times a second.</summary>
    private static readonly TimeSpan StandsBackFor = TimeSpan.FromSeconds(10);

    private Alarm? unconfirmed; // an unknown peer says that this node was replaced
    private ulong muteTerm;
    private Fence? fence; // null while this node serves

    /// <summary>True while this node must not take part, because it lost data and waits for its replacement (P7).</summary>
    public bool IsMute { get; private set; }

    /// <summary>Describes the loss of data, if <see cref="IsMute"/>. It has no full stop at its end.</summary>
    public string Loss { get; private set; } = "this node lost data that it had acknowledged";

    /// <summary>Why this node serves no key requests, or null if it does.</summary>
    public Refusal? NotServing => fence?.Refusal;

    /// <summary>Describes the acknowledged writes that this node has and its shard lacks. Null if there are none.</summary>
    public string? Conflict { get; private set; }

    /// <summary>The warnings for operators.</summary>
    public IEnumerable<Alarm> Alarms
    {
        get
        {
            if (fence is not null) yield return new Alarm(fence.Code, fence.Refusal.Detail);
            if (unconfirmed is not null && !core.IsLeaderHeard) yield return unconfirmed;
        }
    }

    /// <summary>Refuses all key requests for a while.</summary>
    public void StandBack(string why, long tick)
    {
        if (fence is null or { Code: AlarmCode.AddressClaimed })
            StopServing(AlarmCode.AddressClaimed, why, tick + ReplicaOptions.InTicks(StandsBackFor));
    }

    /// <summary>Serves again if the time of <see cref="StandBack"/> is over.</summary>
    public void Tick(long tick)
    {
        if (tick >= fence?.UntilTick) fence = null;
    }

    /// <summary>Makes this node silent, because it lost data. Another member said so, or the node noticed it itself.</summary>
    /// <param name="term">The term in which the node was told, or 0 if it was not.</param>
    /// <param name="found">The finding of that node, without a full stop at the end. Null if it was told.</param>
    public void BecomeMute(ulong term, string? found = null)
    {
        Loss = found ?? Loss;
        (IsMute, muteTerm) = (true, Math.Max(term, muteTerm));
        StopServing(
            AlarmCode.DataLost,
            $"{Loss}. This node does not vote or serve requests until the other members have replaced it. "
            + "Then it rejoins with an empty state. If too few members are left to replace it, see gache cluster recover --help");
    }

    /// <summary>Takes this node out of its shard, because the leader's log differs from what is committed here. The node keeps its data, and an
    /// operator decides.</summary>
    /// <returns>False if the conflict was known already.</returns>
    public bool StandApart(NodeId leader, ulong index)
    {
        if (Conflict is not null) return false;
        string at = core.Configuration.Find(leader) is { ApiAddress.Length: > 0 } member ? $" at {member.ApiAddress}" : "";
        Conflict = $"node {identity.Node} at {identity.ApiAddress} has acknowledged writes that its leader lacks. "
            + $"The leader is node {leader}{at}, and the missing writes begin at log entry {index}. The cause: most members were started "
            + $"from older copies of their data directories. Node {identity.Node} keeps its data, but takes no part in the shard. "
            + "To inspect its data, stop it and run gache cluster recover --raft-dir DIR --apart NEW on its machine. "
            + "To continue with its data, stop the other members and recover the shard from its data directory. "
            + "To continue without its data, move its data directory away and start it with --raft-join";
        StopServing(AlarmCode.LogConflict, Conflict);
        return true;
    }

    /// <summary>
    /// Raises an alarm, because a node says that this one was replaced, and is no member as far as this one knows. A person must decide that. No data
    /// is set aside.
    /// </summary>
    public void HearStranger(NodeId from) => unconfirmed = Unconfirmed(from, peers.Find(from)?.ApiAddress, identity.Shard);

    /// <summary>Returns that alarm.</summary>
    public static Alarm Unconfirmed(NodeId from, string? apiAddress, ShardId shard) => new(
        AlarmCode.UnconfirmedReplacement,
        $"node {from}{(apiAddress is null ? "" : $" at {apiAddress}")} says that this node was replaced in shard {shard}. "
        + $"This node cannot confirm that, because node {from} is not in its list of members. "
        + "If this node really was replaced, move its data directory away and start it with --raft-join to join again");

    /// <summary>Tells all members why this node is silent. The leader may have changed, and the new one must replace this node as well.</summary>
    public void TellMembers(long tick)
    {
        if (!pace.TryBegin(tick)) return;
        foreach (NodeId member in core.Configuration.Members.Select(m => m.Id).Union(peers.Ids))
        {
            if (member != identity.Node)
                transport.Send(new LostDataNotice { To = member, From = identity.Node, Term = muteTerm, IsRemoved = false, ApiAddresses = [] });
        }
    }

    private void StopServing(AlarmCode code, string why, long untilTick = long.MaxValue) =>
        fence = new Fence(code, new Refusal(RefusalCode.NotServing, why), untilTick);

    /// <summary>The reason why all key requests are refused, and until when.</summary>
    private sealed record Fence(AlarmCode Code, Refusal Refusal, long UntilTick);
}
