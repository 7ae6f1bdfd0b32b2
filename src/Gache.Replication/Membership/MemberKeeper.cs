using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Transport;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Replication.Membership;

/// <summary>Keeps the members of the shard. The leader proposes one change at a time, the most urgent first. Owned by the step.</summary>
internal sealed class MemberKeeper
{
    private readonly RaftCore core;
    private readonly PeerIdentity identity;
    private readonly ILogger logger;
    private readonly CatchUp catchUp = new();

    public MemberKeeper(RaftCore core, ITransport transport, PeerIdentity identity, ILogger logger, Action<Action> post, Func<SlotSet> slots, Func<uint> level)
    {
        (this.core, this.identity, this.logger) = (core, identity, logger);
        var pace = new NoticePace();
        Lost = new LostMembers(core, transport, identity, pace, () => Peers!.Connect());
        Peers = new KnownPeers(core, transport, identity, Lost, post);
        Own = new OwnStanding(core, transport, identity, Peers, pace);
        Joins = new Joins(core, identity, Peers, slots, level);
        Removal = new MemberRemoval(core, identity, Peers, Lost, logger);
    }

    /// <summary>Whether this node may take part.</summary>
    public OwnStanding Own { get; }

    /// <summary>The processes of the other nodes.</summary>
    public KnownPeers Peers { get; }

    /// <summary>The members that lost data, and nodes that do not know that they were removed.</summary>
    public LostMembers Lost { get; }

    /// <summary>The joins under way.</summary>
    public Joins Joins { get; }

    /// <summary>The removal under way.</summary>
    public MemberRemoval Removal { get; }

    /// <summary>Handles a change of the configuration in force.</summary>
    public void ConfigurationChanged()
    {
        Peers.Connect();
        if (core.Configuration.Members.Length > 0) logger.ConfigurationChanged(core.Configuration, core.ConfigurationIndex); // otherwise the configuration is not known yet
    }

    /// <summary>Forgets what earlier leaderships knew, because this node begins to lead.</summary>
    public void StartLeading()
    {
        catchUp.Restart();
        Lost.Clear();
    }

    /// <summary>Ends the joins and the removal under way, because this node no longer leads. The callers must ask again.</summary>
    public void StopLeading(Refusal refusal)
    {
        Joins.StopLeading(refusal);
        Lost.Clear();
        Removal.End(whyNot: new Refusal(
            RefusalCode.LeadershipLost, "leadership changed while the member was being removed. /cluster tells whether it is still a member. If it is, try again"));
    }

    /// <summary>Does the work that is due by now.</summary>
    public void Tick(long tick)
    {
        Peers.Tick(tick);
        Own.Tick(tick);
        Removal.Tick(tick);
        Joins.Tick(tick);
        if (Own.IsMute) Own.TellMembers(tick);
        if (core.Role != Role.Leader) return;
        Lost.Tick(tick);
        if (!core.HasCommittedInTerm || core.IsConfigurationChanging || !core.TakesProposals) return;
        if (Own.NotServing is not null) return; // this address may be another shard's: it must stay new, and nobody may join here
        _ = Lost.Replace() || Promote(tick) || Joins.AdmitNext() || CorrectOwnAddress();
    }

    /// <summary>Makes a learner a voter if it keeps up. If it replaces a member (with the same raft address), the same change removes that one.</summary>
    private bool Promote(long tick)
    {
        Configuration present = core.Configuration;
        foreach (NodeId learner in present.Learners)
        {
            if (Lost.Contains(learner) || core.FindFollower(learner) is not { } status) continue;
            if (!catchUp.IsCaughtUp(status, core.LastIndex, tick, core.MaxElectionTicks)) continue;
            string address = present.Find(learner)!.RaftAddress;
            IEnumerable<NodeId> staying = present.Voters.Where(v => present.Find(v)!.RaftAddress != address);
            if (core.ProposeConfiguration(present.ChangeVoters([.. staying, learner])) == 0) return false;
            logger.Promotes(learner);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Corrects this node's address in the configuration. A lone voter that returned at another address leads, so no other node can do it.
    /// </summary>
    private bool CorrectOwnAddress()
    {
        if (core.Configuration.Find(identity.Node) is not { } own) return false;
        if (own.RaftAddress == identity.RaftAddress && own.ApiAddress == identity.ApiAddress) return false;
        return core.ProposeConfiguration(core.Configuration.WithLearnerOrAddresses(new Member(identity.Node, identity.RaftAddress, identity.ApiAddress))) != 0;
    }
}
