using System.Collections.Immutable;
using System.Globalization;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;

namespace Gache.Lifecycle.Recovery;

/// <summary>The next step of a node that is to recover a shard.</summary>
internal enum RecoveryAction
{
    /// <summary>Make the new shard.</summary>
    GoOn,

    /// <summary>Ask everybody again a little later.</summary>
    Wait,

    /// <summary>Leave the folder as it is, and end. The shard is alive, or was recovered elsewhere.</summary>
    Refuse,
}

/// <summary>The result of one round of questions.</summary>
/// <param name="Action">The decision.</param>
/// <param name="Text">The reason, without a full stop; empty for <see cref="RecoveryAction.GoOn"/>.</param>
internal sealed record RecoveryDecision(RecoveryAction Action, string Text = "");

/// <summary>Decides from the answers of others whether a shard may be recovered from one folder. Has no side effects.</summary>
/// <remarks>
/// Several copies of one folder may try to recover the shard at the same time, and only one may succeed. Each shows its claim before it
/// asks, and asks again after it has decided. If two had decided, the one that asked last would have seen the other. See DESIGN.md,
/// "Recovery".
/// </remarks>
/// <param name="location">The data folder.</param>
/// <param name="old">The identity in the folder.</param>
/// <param name="configuration">The members that the folder knows.</param>
/// <param name="process">The random number of this process, which others know from <see cref="FolderReport.Process"/>.</param>
/// <param name="hasMore">True if the folder has acknowledged writes that the shard continues without.</param>
public sealed class RecoveryRule(string location, FolderIdentity old, Configuration configuration, ulong process, bool hasMore = false)
{
    /// <summary>Says how to get past a node that refuses every login that the operator has.</summary>
    public const string ForeignRefusalAdvice =
        "If only a proxy or another cluster answers at that address, block it on this machine meanwhile";

    /// <summary>The shards that were recovered from this one and gave way to it, as the folder says.</summary>
    public IReadOnlyList<ShardId> Outlived { get; init; } = [];

    /// <summary>The API addresses at which somebody may know whether the shard is alive.</summary>
    public IReadOnlyList<string> Addresses { get; init; } = AddressesOf(configuration);

    /// <summary>Returns the rule for a folder.</summary>
    /// <param name="folder">The folder.</param>
    /// <param name="view">Its content.</param>
    /// <param name="process">The random number of this process, or 0 if it answers no questions.</param>
    public static RecoveryRule Of(DataFolder folder, RecoveryView view, ulong process)
    {
        ArgumentNullException.ThrowIfNull(folder);
        ArgumentNullException.ThrowIfNull(view);
        var files = new RecoveryFiles(folder);

        // This member may have heard that the shard was recovered elsewhere.
        string[] successor = files.ReadSuccessorIfWhole(view.Who.Shard) is { } one ? [one.ApiAddress] : [];
        return new RecoveryRule(
            folder.Location, view.Who, view.Configuration, process, files.ReadConflict(view.Who.Node) is not null)
        {
            Outlived = files.ReadOutlived(view.Who.Shard), Addresses = [.. AddressesOf(view.Configuration).Union(successor)],
        };
    }

    /// <summary>
    /// Returns why the shard needs no recovery, and what to type instead. Returns null if no answer speaks against a recovery.
    /// </summary>
    /// <param name="reports">The answers, by address.</param>
    public string? WhyNot(IReadOnlyCollection<(string Address, FolderReport Report)> reports)
    {
        (string Address, FolderReport Report)[] others = [.. reports.Where(one => process == 0 || one.Report.Process != process)];
        HashSet<ShardId> gone =
            [.. Outlived, .. others.SelectMany(one => one.Report.HasGivenWayTo(old.Shard) ? [one.Report.Shard] : one.Report.Outlived)];
        foreach ((string address, FolderReport report) in others)
        {
            if (report.Shard == old.Shard && report.IsLeaderHeard)
                return Alive($"node {report.Node} at {address} is in contact with its leader", address);
            Successor? successor = report.Succeeds.FirstOrDefault(one => one.Shard == old.Shard) is { } known
                ? new Successor(report.Shard, known.At, address, known.IsAdopted)
                : report.Shard == old.Shard ? report.SucceededBy : null;
            if (successor is not null && !gone.Contains(successor.Shard))
            {
                return $"shard {old.Shard} was recovered before and continues as shard {successor.Shard} at {successor.ApiAddress}. "
                    + $"This data directory may have writes that shard {successor.Shard} lacks. "
                    + $"To inspect them, use --apart (see gache cluster recover --help). {Instead(successor.ApiAddress)}";
            }
        }

        NodeId[] members = Members(others);
        return IsMajority(members)
            ? Alive(
                string.Create(CultureInfo.InvariantCulture, $"a majority of its members ({members.Length}) answers"),
                others.First(one => one.Report.Shard == old.Shard && !one.Report.IsSilent).Address)
            : null;
    }

    /// <summary>
    /// Returns true if the members that answered are a majority together with this folder's member. If the folder is not a copy, just start
    /// the node.
    /// </summary>
    /// <param name="reports">The answers, by address.</param>
    public bool NeedsOnlyStart(IReadOnlyCollection<(string Address, FolderReport Report)> reports) =>
        IsMajority([.. Members(reports), old.Node]);

    /// <summary>Returns the text for a leader of the shard that gossip knows.</summary>
    internal string DescribeLeader(string address) => Alive($"its leader is at {address}", address);

    /// <summary>
    /// Returns why the shard is not recovered if the cluster remembers a shard that was recovered from it. Returns null if that one gave
    /// way.
    /// </summary>
    internal string? WhyNot(Claimant claimant) => Outlived.Contains(claimant.Shard) ? null
        : $"shard {claimant.Shard} at {claimant.ApiAddress} has replaced shard {old.Shard}, and may have writes that this directory lacks. "
            + "If the node at that address is down, start it, or recover from its data directory. If its data is gone for good, "
            + $"run gache cluster forget {claimant.Node}, and do the same for the other nodes of its shard. The recovery then continues. "
            + "To inspect the data of this directory, use --apart (see gache cluster recover --help). Nothing was changed yet";

    /// <summary>Decides the next step.</summary>
    internal RecoveryDecision Decide(IReadOnlyCollection<(string Address, FolderReport Report)> reports, RecoveryClaim own)
    {
        if (WhyNot(reports) is { } alive) return new RecoveryDecision(RecoveryAction.Refuse, alive);
        foreach ((string address, FolderReport report) in reports)
        {
            if (report.Process == process || report.Recovers is not { } claim || claim.Shard != old.Shard) continue;
            if (claim.IsDecided || IsBetter(claim, report.Process, own))
                return new RecoveryDecision(
                    RecoveryAction.Wait,
                    $"the node at {address} is recovering shard {old.Shard} from "
                    + $"{(IsLonger(claim, own) ? "a longer log" : "its own copy")}. "
                    + "This node waits until that is done, or until that node is gone");
        }

        return new RecoveryDecision(RecoveryAction.GoOn);
    }

    private bool IsBetter(RecoveryClaim claim, ulong claimant, RecoveryClaim own) =>
        IsLonger(claim, own) || (!IsLonger(own, claim) && claimant < process);

    private static bool IsLonger(RecoveryClaim one, RecoveryClaim other) =>
        (one.LastTerm, one.LastIndex).CompareTo((other.LastTerm, other.LastIndex)) > 0;

    private NodeId[] Members(IEnumerable<(string Address, FolderReport Report)> reports) =>
        [.. reports.Where(one => one.Report.Shard == old.Shard && !one.Report.IsSilent).Select(one => one.Report.Node).Distinct()];

    private bool IsMajority(NodeId[] members) =>
        HasMajority(configuration.Voters, members) && (!configuration.IsJoint || HasMajority(configuration.Outgoing, members));

    private static string[] AddressesOf(Configuration configuration) =>
        [.. configuration.Members.Select(static member => member.ApiAddress).Where(static address => address.Length > 0)];

    private static bool HasMajority(ImmutableArray<NodeId> voters, NodeId[] members) => voters.Count(members.Contains) > voters.Length / 2;

    private string Alive(string how, string address) => hasMore
        ? $"shard {old.Shard} is alive: {how}. Keep this data directory: it contains acknowledged writes that the other members lack. "
            + "To inspect these writes, add --apart NEW. "
            + "To recover the shard with these writes, stop the other members first. Nothing was changed"
        : $"shard {old.Shard} is alive and needs no recovery: {how}. Its members have every acknowledged write. {Instead(address)}";

    private string Instead(string address) =>
        $"Nothing was changed. To join that shard, move {location} away and start this node with --raft-join {address}";
}
