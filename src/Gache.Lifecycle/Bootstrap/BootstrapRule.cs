using Gache.Primitives;
using Gache.Replication.Node.Founding;

namespace Gache.Lifecycle.Bootstrap;

/// <summary>The next step of a node without a shard.</summary>
internal enum BootstrapAction
{
    /// <summary>Ask everybody again a little later.</summary>
    Wait,

    /// <summary>Ask to join, where a shard is or may be.</summary>
    Ask,

    /// <summary>Found a shard, because all others agreed.</summary>
    Create,
}

/// <summary>The result of one round of questions.</summary>
/// <param name="Action">The decision.</param>
/// <param name="At">The addresses at which to ask to join.</param>
/// <param name="Text">The reason why the node waits, without a full stop.</param>
internal sealed record BootstrapDecision(BootstrapAction Action, IReadOnlyList<string> At, string Text);

/// <summary>
/// Decides who founds a shard when all nodes have the same <c>--raft-join</c> with several addresses. Has no side effects.
/// </summary>
/// <remarks>See DESIGN.md, "With one list for all nodes".</remarks>
/// <param name="ownAddress">This node's advertised API address.</param>
/// <param name="self">This node's id.</param>
/// <param name="shard">The id that the shard will have.</param>
/// <param name="plan">The <see cref="ClusterPlan.Text"/> of this node; null if it has no plan.</param>
internal sealed class BootstrapRule(string ownAddress, NodeId self, ShardId shard, string? plan = null)
{
    /// <summary>Decides the next step.</summary>
    /// <param name="listed">The entries of <c>--raft-join</c>, in order.</param>
    /// <param name="others"> Answers from other addresses where a shard may be, known from an earlier start or a member's call. They can
    /// prevent a founding, but never consent.
    /// </param>
    /// <param name="veto">Why this node must not found a shard, whatever the others say; null if it may.</param>
    /// <param name="isConsentAsked">True if the entries were asked for their consent. Then all must have given it.</param>
    public BootstrapDecision Decide(
        IReadOnlyList<ListedEntry> listed, IReadOnlyList<ListedEntry> others, string? veto, bool isConsentAsked = false)
    {
        string[] at =
        [
            .. listed.Concat(others).SelectMany(entry => entry.Answers)
                .Where(answer => answer is { Silence: null, Report: { IsEmpty: false } report } && report.Node != self)
                .Where(answer => !IsOwn(answer.Address))
                .Select(answer => answer.Address).Distinct(),
        ];
        bool standsFirst = listed.Count > 1 && IsOwn(listed[0].Address);
        bool isFirst = standsFirst && veto is null;
        Dictionary<NodeId, string> met = [];
        string words = string.Concat(listed.Select(entry => (entry, said: Describe(entry, isFirst, met, isConsentAsked)))
            .Where(line => line.said.Length > 0)
            .Select(line => $"{line.entry.Address}: {line.said}; "));
        string asked = string.Concat(others.Select(entry => (entry, said: Describe(entry, isFirst: false, [], isConsentAsked: false)))
            .Where(line => line.said.Length > 0)
            .Select(line => $"{line.entry.Address}: {line.said}; "));
        string head = isFirst ? "this node creates a shard when every other address in --raft-join has reported an empty data directory; "
            : standsFirst ? $"waiting to join a shard. This node does not create one: {veto}; "
            : (listed.Count > 1
                ? $"waiting for {listed[0].Address} (the first address in --raft-join) to create a shard, "
                    + "or for a member of an existing shard to accept this node; "
                : "joining a shard; ")
                + (veto is null ? "" : $"{veto}; ");
        BootstrapAction step = at.Length > 0 ? BootstrapAction.Ask : isFirst && words.Length == 0 ? BootstrapAction.Create
            : BootstrapAction.Wait;
        return new BootstrapDecision(step, at, head + words + asked);
    }

    /// <summary>
    /// Returns the objections to founding a shard, or the answers of the others if this node founds none anyway. Returns an empty text if
    /// there is nothing to report.
    /// </summary>
    private string Describe(ListedEntry entry, bool isFirst, Dictionary<NodeId, string> met, bool isConsentAsked)
    {
        if (entry.Answers.Count == 0) return "the host name cannot be resolved, or has more than "
            + $"{ListedNodes.MaxAddressesOfAName} addresses";
        if (IsOwn(entry.Address)) return isFirst ? OwnWords(entry) : "";
        if (entry.Answers.All(answer => answer.Report?.Node == self)) return "that address is only an alias of this node";

        // True if the name belongs to one node, even if that has several addresses (dual stack).
        bool isAlone = entry.Answers.Select(answer => answer.Report?.Node).Where(node => node != self).Distinct().Count() == 1;
        return string.Join(
            ", ",
            entry.Answers.Select(answer => (answer, said: Describe(answer, isFirst, isAlone ? met : null, entry.Address, isConsentAsked)))
                .Where(line => line.said.Length > 0)
                .Select(line => entry.Answers.Count == 1 ? line.said : $"{line.said} ({line.answer.Address})"));
    }

    /// <summary>
    /// Returns the problem at this node's own address, if any. Two nodes that advertise the same address would both be the first.
    /// </summary>
    private string OwnWords(ListedEntry entry) =>
        entry.Answers.FirstOrDefault(answer => answer.Report?.Node != self) is not { } stranger ? ""
        : stranger.Report is null || stranger.Report.Node.IsNone
            ? "this is the node's own address, but nobody answers there yet (check --listen: 0.0.0.0 is only IPv4, and :: includes IPv6)"
        : $"this is the node's own advertised address, but another node ({stranger.Report.Node}) answers there";

    private string Describe(ListedAnswer answer, bool isFirst, Dictionary<NodeId, string>? met, string entry, bool isConsentAsked)
    {
        if (answer.Silence is { } silence) return silence;
        FolderReport report = answer.Report!;
        if (report.Node == self) return ""; // a name that resolves to all nodes includes this one
        if (report.IsRefusal) return report.Objection!;
        if (!report.IsEmpty)
        {
            return !report.Shard.IsNone ? $"that node belongs to shard {report.Shard}"
                : report.Objection is { } why
                    ? $"that node does not report an empty data directory: {why}"
                    : "that node does not report an empty data directory";
        }

        if (ClusterPlan.Disagreement(plan, report.Plan) is { } disagreement) return disagreement;
        if (!isFirst) return $"that node's data directory is empty{Misnamed(report, entry)}";
        // An outdated DNS answer may lead two names to one node. The other node was then never asked.
        if (met is not null && !met.TryAdd(report.Node, entry) && met[report.Node] != entry)
            return $"the same node answers at this address and at {met[report.Node]}";
        if (report.First is null)
            return "that node's data directory is empty, but it was started without --raft-join. Give all nodes the same list";
        if (!IsOwn(report.First))
        {
            return $"that node's data directory is empty, but it waits for {report.First} to create a shard. "
                + "Give all nodes the same --raft-join";
        }

        if (report.Objection is { } objection) return $"that node's data directory is empty, but {objection}";
        if (report.Consent is { } given && given.Shard != shard) return TakenWords(given);
        return isConsentAsked && report.Consent is null
            ? "that node's data directory is empty, but it has not agreed to the bootstrap yet"
            : "";
    }

    private static string TakenWords(FoundingConsent given) =>
        $"that node's data directory is empty, but it agreed earlier that node {given.Founder} at {given.ApiAddress} creates "
        + $"shard {given.Shard}. That shard may already have data. Start node {given.Founder} again with its data directory. "
        + "If the directory is lost, stop the nodes that agreed, empty their data directories and start them again. "
        + "Such an agreement lasts until the node joins a shard";

    /// <summary>Returns a hint if the node is first in its own list, but advertises another address. Then no node founds a shard.</summary>
    private static string Misnamed(FolderReport report, string entry) =>
        report.First is { } first && Same(first, entry) && report.ApiAddress.Length > 0 && !Same(report.ApiAddress, entry)
            ? $", but it does not create a shard, because it advertises the address {report.ApiAddress} (--advertise), not {entry}" : "";

    private bool IsOwn(string? address) => address is not null && Same(address, ownAddress);

    /// <summary>Returns true if two addresses are equal. Host names ignore case.</summary>
    public static bool Same(string one, string other) => string.Equals(one, other, StringComparison.OrdinalIgnoreCase);
}
