using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Replication.Membership;

/// <summary>Keeps the members of the shard. The leader proposes one change at a time, the most urgent first. Owned by the step.</summary>
internal sealed class MemberKeeper
{
    private readonly StepState state;
    private readonly RaftCore core;
    private readonly PeerIdentity identity;
    private readonly ILogger logger;
    private readonly CatchUp catchUp;
    private readonly Repairs repairs;

    public MemberKeeper(StepState state, Func<uint> level)
    {
        (this.state, core, identity, logger) = (state, state.Core, state.Identity, state.Logger);
        var pace = new NoticePace();
        Lost = new LostMembers(core, state.Transport, identity, pace, () => Peers!.Connect());
        Peers = new KnownPeers(core, state.Transport, identity, Lost, state.Post);
        Own = new OwnStanding(core, state.Transport, identity, Peers, pace);
        Joins = new Joins(core, identity, Peers, () => state.IsLoading ? new SlotSet() : state.Store.ServedSlots(), level);
        Removal = new MemberRemoval(core, identity, Peers, Lost, logger);
        Silences = new Silences(core);
        Maintenance = new Maintenance(state);
        catchUp = new CatchUp(core);
        repairs = new Repairs(state, Silences, catchUp);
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

    /// <summary>How long each member has been silent.</summary>
    public Silences Silences { get; }

    /// <summary>Whether an operator holds repairs.</summary>
    public Maintenance Maintenance { get; }

    /// <summary>True if the configuration may have a size, spares and zones. Earlier versions cannot read those.</summary>
    private bool MakesRepairs => !state.IsLoading && state.Store.FeatureLevel >= FeatureLevels.Fifth;

    /// <summary>Handles a change of the configuration in force.</summary>
    public void ConfigurationChanged()
    {
        Peers.Connect();
        Silences.ConfigurationChanged();
        catchUp.Restart();
        if (core.Configuration.Members.Length > 0) logger.ConfigurationChanged(core.Configuration, core.ConfigurationIndex); // otherwise the configuration is not known yet
    }

    /// <summary>Forgets what earlier leaderships knew, because this node begins to lead.</summary>
    public void StartLeading()
    {
        catchUp.Restart();
        repairs.StartLeading();
        Lost.Clear();
    }

    /// <summary>Ends the joins and the removal under way, because this node no longer leads. The callers must ask again.</summary>
    public void StopLeading(Refusal refusal)
    {
        Joins.StopLeading(refusal);
        Maintenance.Continue(isLeader: false);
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
        Silences.Tick(tick);
        if (Own.IsMute) Own.TellMembers(tick);
        if (core.Role != Role.Leader) return;
        Lost.Tick(tick);
        Maintenance.Continue(isLeader: true);
        catchUp.Tick(tick);
        if (!core.HasCommittedInTerm || core.IsConfigurationChanging || !core.TakesProposals) return;
        if (Own.NotServing is not null) return; // this address may be another shard's: it must stay new, and nobody may join here
        _ = Lost.Replace() || Promote() || Joins.AdmitNext(MakesRepairs) || CorrectOwnAddress()
            || (MakesRepairs && (RecordZone() || RaiseSize() || EndMaintenance() || Repair()));
    }

    /// <summary>
    /// Makes a learner a voter if it keeps up. If it has the raft address of a voter, the same change removes that one. Only then does a
    /// spare get its vote here.
    /// </summary>
    private bool Promote()
    {
        Configuration present = core.Configuration;
        foreach (NodeId id in present.Learners)
        {
            if (Lost.Contains(id) || !catchUp.IsCaughtUp(id)) continue;
            Member learner = present.Find(id)!;
            NodeId[] staying = [.. present.Voters.Where(v => present.Find(v)!.RaftAddress != learner.RaftAddress)];
            if (learner.IsSpare && staying.Length == present.Voters.Length) continue;
            Configuration next = present.ChangeVoters([.. staying, id]);
            if (core.ProposeConfiguration(MakesRepairs ? WithRaisedSize(next) : next) == 0) return false;
            logger.Promotes(id);
            return true;
        }

        return false;
    }

    /// <summary>Returns the configuration with a larger size if more of its voters are heard together.</summary>
    private Configuration WithRaisedSize(Configuration next)
    {
        int heard = 0;
        foreach (NodeId voter in next.Voters) heard += core.Hears(voter) ? 1 : 0;
        return heard >= next.Size + 2 ? next.WithSize(heard) : next;
    }

    private bool RaiseSize() =>
        WithRaisedSize(core.Configuration) is var next && next.Size != core.Configuration.Size && core.ProposeConfiguration(next) != 0;

    /// <summary>Writes the zone that a member's process states into the configuration. Its zone must be known when it is dead.</summary>
    private bool RecordZone()
    {
        foreach (Member member in core.Configuration.Members)
        {
            if (Peers.WithPresentZone(member) is var stated && stated.Zone != member.Zone)
                return core.ProposeConfiguration(core.Configuration.WithLearnerOrAddresses(stated)) != 0;
        }

        return false;
    }

    private bool EndMaintenance() => Maintenance.IsOver && core.ProposeConfiguration(core.Configuration.WithHold(0)) != 0;

    private bool Repair()
    {
        if (repairs.Next() is not { } repair || core.ProposeConfiguration(repair.Next) == 0) return false;
        logger.Repairs(repair.Reason);
        return true;
    }

    /// <summary>
    /// Corrects this node's address in the configuration. A lone voter that returned at another address leads, so no other node can do it.
    /// </summary>
    private bool CorrectOwnAddress()
    {
        if (core.Configuration.Find(identity.Node) is not { } own) return false;
        if (own.RaftAddress == identity.RaftAddress && own.ApiAddress == identity.ApiAddress) return false;
        Member moved = own with { RaftAddress = identity.RaftAddress, ApiAddress = identity.ApiAddress };
        return core.ProposeConfiguration(core.Configuration.WithLearnerOrAddresses(moved)) != 0;
    }
}
