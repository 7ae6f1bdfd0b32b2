using Gache.Replication.Node.Founding;

namespace Gache.Lifecycle.Bootstrap;

/// <summary>One entry of <c>--raft-join</c> with the answers from it.</summary>
/// <param name="Address">The entry as written, <c>host:port</c>.</param>
/// <param name="Answers">One answer for each address of the name; empty if the name is not known.</param>
internal sealed record ListedEntry(string Address, IReadOnlyList<ListedAnswer> Answers)
{
    /// <summary>Leaves out the silent addresses that belong to nodes which have answered at another address.</summary>
    /// <remarks>Any other silence stays, because it may hide a node with data (P8).</remarks>
    /// <param name="isOwn">True if the entry names this node. A machine resolves its own name to all its interfaces.</param>
    public ListedEntry WithoutUnusedAddresses(bool isOwn)
    {
        ListedAnswer[] heard = [.. Answers.Where(static answer => answer.Report is not null)];
        ListedAnswer[] silent = [.. Answers.Where(static answer => answer.Report is null)];
        if (heard is [] || silent is []) return this;
        bool isNameOfOneNode = Array.TrueForAll(heard, answer => BootstrapRule.Same(answer.Report!.ApiAddress, Address));

        // A name has an A and an AAAA record for each node, and the nodes listen on only one of the two.
        bool isOtherFamily = !silent.Select(IsIPv6).Intersect(heard.Select(IsIPv6)).Any();
        bool areUnused = isNameOfOneNode ? isOwn || isOtherFamily : isOtherFamily && silent.Length <= heard.Length;
        return areUnused ? this with { Answers = heard } : this;

        static bool IsIPv6(ListedAnswer answer) => answer.Address.StartsWith('[');
    }
}

/// <summary>The answer from one address.</summary>
/// <param name="Address">The address that was asked.</param>
/// <param name="Report">The report, or null if there was no answer.</param>
internal sealed record ListedAnswer(string Address, FolderReport? Report)
{
    /// <summary>Why there is no usable answer, in words; null if there is one.</summary>
    public string? Silence =>
        Report is null ? "nobody answers" : Report == FolderReport.NoHttp || Report == FolderReport.WrongPort ? Report.Objection : null;
}
