using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Raft.Messages;
using Gache.Replication.Transport;

namespace Gache.Replication.Membership;

/// <summary>The members that lost data, and the nodes that are no longer members but may not know it. The leader ignores them and tells them so (P7). Owned
/// by the step.</summary>
/// <param name="core">The core.</param>
/// <param name="transport">Sends the notices.</param>
/// <param name="identity">This node.</param>
/// <param name="pace">Says when notices are due.</param>
/// <param name="connect">Updates the nodes that the transport dials. A node is dialled only while it must be told something: a new
/// cluster at its address waits as long as the dials go on.</param>
internal sealed class LostMembers(RaftCore core, ITransport transport, PeerIdentity identity, NoticePace pace, Action connect)
{
    private const long NoticeForTicks = 6_000; // how long a removed member is told that it was removed

    private readonly Processes processes = new(core);
    private readonly Dictionary<NodeId, long> lost = []; // member → the last tick at which it is told so
    private readonly Dictionary<NodeId, string> declared = []; // members that lost data → how that showed
    private readonly Dictionary<NodeId, string> removed = []; // members that an operator removed → the raft address at which they are told so

    /// <summary>The members that an operator removed, and the raft addresses at which they are told so.</summary>
    public IReadOnlyDictionary<NodeId, string> Removed => removed;

    /// <summary>The warnings for operators. They outlast the replacement, which may take only milliseconds.</summary>
    public IEnumerable<Alarm> Alarms => declared.Select(member => new Alarm(
        AlarmCode.MemberDataLost,
        $"member {member.Key} lost data that it had acknowledged: {member.Value}. "
        + (core.Configuration.Find(member.Key) is null ? "The shard has replaced it" : "The shard is replacing it"))
    {
        Subject = member.Key.ToString(),
    });

    /// <summary>Returns true if a node is told that it lost data or is no longer a member.</summary>
    public bool Contains(NodeId node) => lost.ContainsKey(node);

    /// <summary>Forgets all, because another leader decides, or because this node begins to lead.</summary>
    public void Clear()
    {
        if (lost.Count == 0 && removed.Count == 0) return;
        lost.Clear();
        declared.Clear();
        removed.Clear();
        connect();
    }

    /// <summary>Returns true if a message may reach the core (P7).</summary>
    public bool MayBeHeard(Message message, ulong order, long tick)
    {
        if (core.Role != Role.Leader) return true;
        if (lost.ContainsKey(message.From)) return false;
        if (core.Configuration.Find(message.From) is null) TellRemoved(message.From, tick);
        switch (processes.Judge(message, order))
        {
            case Hearing.Heard: return true;
            case Hearing.NotHeard: return false;
            default:
                Declare(message.From, tick,
                    $"the member's log ends at index {message.LogIndex}, "
                    + $"but it had acknowledged entries up to {core.FindFollower(message.From)?.Match}");
                return false;
        }
    }

    /// <summary>Declares that a member's data cannot be trusted. The member is told to be silent, and is replaced.</summary>
    public void Declare(NodeId member, long tick, string how)
    {
        if (!lost.TryAdd(member, tick + NoticeForTicks)) return;
        declared[member] = how;
        pace.Hurry(tick);
    }

    /// <summary>Handles the notice of a silent member. An earlier leader silenced it, and may not have replaced it, or may have replaced it without
    /// telling it.</summary>
    public void HearMute(NodeId member, long tick)
    {
        if (core.Configuration.Find(member) is null) TellRemoved(member, tick);
        else Declare(member, tick, "the member reported the loss itself");
    }

    /// <summary>Tells a node that it is no longer a member, because it still speaks as one. The leader that removed it may have died before it could
    /// say so.</summary>
    public void TellRemoved(NodeId stranger, long tick)
    {
        if (core.Configuration.Dropped.Contains(stranger)) return; // it keeps its data, and asks to join again

        // A leader that was deposed may know less than the other node does. Then its term is lower, and the notice is ignored.
        if (!core.HasCommittedInTerm || core.IsConfigurationChanging || !lost.TryAdd(stranger, tick + NoticeForTicks)) return;
        pace.Hurry(tick);
        connect();
    }

    /// <summary>Notes that an operator removes a member. It is told so once the removal is committed.</summary>
    public void NoteRemoval(Member member) => removed[member.Id] = member.RaftAddress;

    /// <summary>Returns true if it is committed that a node is no member.</summary>
    public bool IsOut(NodeId node) => core.Configuration.Find(node) is null && core.ConfigurationIndex <= core.CommitIndex && !core.Configuration.IsJoint;

    /// <summary>Declares the followers lost that deny what they had acknowledged, and sends the notices that are due. Called at the leader.</summary>
    public void Tick(long tick)
    {
        foreach (FollowerStatus follower in core.Followers)
        {
            if (follower.HasDenied)
                Declare(follower.Node, tick, $"the member lacks entries up to {follower.Match}, although it had acknowledged them");
        }

        TellThoseRemoved(tick);
        SendNotices(tick);
    }

    /// <summary>Proposes to remove a member that lost data. Returns false if there is none, or if it cannot be removed now.</summary>
    public bool Replace()
    {
        Configuration present = core.Configuration;
        foreach (NodeId member in lost.Keys)
        {
            if (present.IsLearner(member)) return core.ProposeConfiguration(present.WithoutLearner(member)) != 0;
            if (!present.IsVoter(member) || present.Voters.Length == 1) continue;
            return core.ProposeConfiguration(present.ChangeVoters([.. present.Voters.Where(v => v != member)])) != 0;
        }

        return false;
    }

    /// <summary>Tells the members that an operator removed, once the removal is committed. Until then they count in the old majority.</summary>
    private void TellThoseRemoved(long tick)
    {
        foreach (NodeId node in removed.Keys)
        {
            if (node != identity.Node && !lost.ContainsKey(node) && IsOut(node)) TellRemoved(node, tick);
        }
    }

    private void SendNotices(long tick)
    {
        if (lost.Count == 0 || !pace.TryBegin(tick)) return;
        List<string> addresses = [.. core.Configuration.Members.Where(m => !lost.ContainsKey(m.Id)).Select(m => m.ApiAddress)];
        foreach ((NodeId member, long untilTick) in lost)
        {
            bool isRemoved = core.Configuration.Find(member) is null && !core.IsConfigurationChanging;
            if (isRemoved && tick > untilTick)
            {
                lost.Remove(member);
                declared.Remove(member);
                removed.Remove(member);
                connect();
                continue;
            }

            transport.Send(new LostDataNotice
            {
                To = member, From = identity.Node, Term = core.Term, IsRemoved = isRemoved, IsByOperator = isRemoved && core.Configuration.Removed.Contains(member),
                ApiAddresses = addresses,
            });
        }
    }
}
