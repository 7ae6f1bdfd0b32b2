using Gache.Primitives;
using Gache.Raft;
using Gache.Replication.Membership;
using Gache.Replication.Transport;

namespace Gache.Replication.Checksums;

/// <summary>Compares this replica's state with those of the other members, at fixed indexes (P5). Owned by the step.</summary>
internal sealed class StateComparison(StepState state, MemberKeeper members)
{
    private readonly RaftCore core = state.Core;
    private readonly ChecksumLedger ledger = new(state.Options.ChecksumEvery);

    /// <summary>The last fixed index, and this replica's checksum there.</summary>
    public (ulong Index, UInt128 Checksum) Latest => (ledger.LatestIndex, ledger.Latest);

    /// <summary>True if replicas hold different states, and no majority agrees on one.</summary>
    public bool IsUndecided { get; private set; }

    /// <summary>Returns true if states are compared at this index.</summary>
    public bool IsPoint(ulong index) => ledger.IsPoint(index);

    /// <summary>Notes the checksum of the present state.</summary>
    /// <remarks>
    /// The state of a snapshot that was loaded need not be at a fixed index: that of a recovered shard is the end of its old log. A majority must be
    /// able to confirm that one, too, before it is sent to others.
    /// </remarks>
    public void Note()
    {
        if (state.Store.AppliedIndex != 0) ledger.Note(state.Store.AppliedIndex, state.Store.Checksum);
    }

    /// <summary>Starts again with a state that a snapshot has replaced.</summary>
    public void Restart()
    {
        ledger.Restart();
        Note();
    }

    /// <summary>Forgets what followers reported to earlier leaders.</summary>
    public void StartLeading() => ledger.ForgetReports();

    /// <summary>Compares a follower's report with this node's states.</summary>
    public void Take(NodeId from, MemberReport report)
    {
        if (report.ChecksumIndex == 0 || ledger.ReportOf(from) == (report.ChecksumIndex, report.Checksum)) return;
        ledger.Report(from, report.ChecksumIndex, report.Checksum);
        if (ledger.Agrees(from) == false) Differ(from, report);
    }

    /// <summary>Returns true if a majority of all voters has the same state as this node, at this index or at a later fixed one.</summary>
    public bool IsConfirmed(ulong index) => HasQuorum(voter => voter == state.Identity.Node || ledger.Agrees(voter, notBefore: index) == true);

    /// <summary>Returns true if a member has reported another state than this node has, at this index or at a later fixed one.</summary>
    public bool IsContradicted(ulong index) => core.Configuration.Members.Any(member => ledger.Agrees(member.Id, notBefore: index) == false);

    /// <summary>Handles two replicas that hold different states at one index. The one that differs from a majority of all voters must go.</summary>
    private void Differ(NodeId member, MemberReport report)
    {
        (ulong index, UInt128 theirs) = (report.ChecksumIndex, report.Checksum);
        state.Logger.StatesDiffer(member, index);
        if (IsConfirmed(index))
        {
            members.Lost.Declare(member, state.NowTick, $"the member's state at index {index} differs from the state of the majority");
        }
        else if (HasQuorum(voter => voter != state.Identity.Node && ledger.ReportOf(voter) == (index, theirs)))
        {
            state.End(new NodeEnd(NodeEndReason.Rejoin, $"the state of this node at index {index} differs from the state of the majority")
            {
                ApiAddresses = [.. core.Configuration.Members.Where(m => m.Id != state.Identity.Node).Select(m => m.ApiAddress)],
            });
        }
        else
        {
            IsUndecided = true; // no majority has the same state, so no node stops
        }
    }

    private bool HasQuorum(Func<NodeId, bool> agrees)
    {
        return IsMajority(core.Configuration.Voters) && (!core.Configuration.IsJoint || IsMajority(core.Configuration.Outgoing));

        bool IsMajority(IReadOnlyCollection<NodeId> voters) => voters.Count(agrees) > voters.Count / 2;
    }
}
