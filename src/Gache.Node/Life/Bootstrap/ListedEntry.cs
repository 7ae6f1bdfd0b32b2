using Gache.Replication.Node.Founding;

namespace Gache.Node.Life.Bootstrap;

/// <summary>One entry of <c>--raft-join</c> with the answers from it.</summary>
/// <param name="Address">The entry as written, <c>host:port</c>.</param>
/// <param name="Answers">One answer for each address of the name; empty if the name is not known.</param>
internal sealed record ListedEntry(string Address, IReadOnlyList<ListedAnswer> Answers);

/// <summary>The answer from one address.</summary>
/// <param name="Address">The address that was asked.</param>
/// <param name="Report">The report, or null if there was no answer.</param>
internal sealed record ListedAnswer(string Address, FolderReport? Report)
{
    /// <summary>Why there is no usable answer, in words; null if there is one.</summary>
    public string? Silence =>
        Report is null ? "nobody answers" : Report == FolderReport.NoHttp || Report == FolderReport.WrongPort ? Report.Objection : null;
}
