using Gache.Replication;
using Gache.Replication.Node.Founding;

namespace Gache.Lifecycle.Recovery;

/// <summary>Finds out whether this node runs from a copy of a member's folder, while the member itself runs elsewhere.</summary>
/// <remarks>
/// One look at the start is not enough, because the member may stand still in that moment. The address in the folder is not enough either:
/// an old folder of a member that has moved names the old one.
/// </remarks>
internal sealed class OriginalSearch(ShardNodeOptions options, FolderIdentity who, ulong process, Action<string> tell)
{
    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LongestSearch = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a node with an old folder waits whether the member answers at its present address. That one may be restarting.
    /// </summary>
    private static readonly TimeSpan WaitForMember = TimeSpan.FromSeconds(15);

    private readonly long began = options.Time.GetTimestamp();
    private string? first; // this member's address before it started here
    private string? elsewhere; // the address at which the other members know this one, if they follow a leader and this one does not
    private bool hasMet;

    private bool IsFirstInList => options.JoinAddresses.Count > 0 && options.JoinAddresses[0] == options.ApiAddress;

    /// <summary>
    /// Returns true if the folder belongs to the only member of a shard, which was at another address. A copy of it would serve at once.
    /// </summary>
    public bool IsAloneElsewhere(ReplicaStatus status) => IsAlone(status) && OwnAddress(status) != options.ApiAddress;

    /// <summary>Ends the node if it is a copy. Waits if it may be one and the member does not answer.</summary>
    /// <param name="status">The status with the known members.</param>
    /// <param name="reports">The answers of all members.</param>
    /// <param name="ask">Asks these addresses and those of the list once more.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="ForeignFolderException">The folder is a copy, and the original member is running.</exception>
    public async Task CheckFirstAsync(
        ReplicaStatus status, (string Address, FolderReport Report)[] reports,
        Func<IEnumerable<string>, Task<(string Address, FolderReport Report)[]>> ask, CancellationToken cancel)
    {
        first = OwnAddress(status);
        while (IsMeantToJoin(status))
        {
            string listed = options.JoinAddresses[0];
            if (reports.FirstOrDefault(one => one.Address == listed && !one.Report.Node.IsNone).Report is { } report)
            {
                if (report.Node == who.Node && report.Process != process) throw ForeignFolderException.OfCopy(options.Folder, who, listed);
                break;
            }

            // A restored folder has never run anywhere, and the others start only when this node is ready.
            if (first is "") break;
            tell(
                $"the data directory belongs to a node that ran at {first} as the only member of its shard. This node waits for an "
                + $"answer from {listed} (--raft-join). If you moved the node from {first} to this address, start it without --raft-join");
            await Task.Delay(AskEvery, options.Time, cancel).ConfigureAwait(false);
            reports = await ask(status.Members.Select(member => member.ApiAddress)).ConfigureAwait(false);
        }

        // If a restored folder was copied, the copy that serves may have writes already. So it wins, whatever the order of the list.
        foreach ((string address, FolderReport report) in first is "" ? reports : [])
            if (report.IsLeaderHeard && Runs(reports, address)) throw ForeignFolderException.OfCopy(options.Folder, who, address);

        if (Runs(reports, first)) throw ForeignFolderException.OfCopy(options.Folder, who, first!);
        if (first != options.ApiAddress || ElsewhereOf(reports) is not { } present) return;
        for (long since = options.Time.GetTimestamp(); options.Time.GetElapsedTime(since) < WaitForMember;)
        {
            if (Runs(await ask([present]).ConfigureAwait(false), present))
                throw ForeignFolderException.OfCopy(options.Folder, who, present);
            tell(
                $"the other members expect this node at {present}, so this data directory may be an old copy. "
                + "This node waits a few seconds to see whether that address answers");
            await Task.Delay(AskEvery, options.Time, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the address at which the member may run, if this folder is a copy of its folder. Null if that is ruled out.
    /// </summary>
    /// <remarks>
    /// A lone member changes its address in the configuration by itself, so that says nothing. If its list names several copies, the node
    /// that the list names first is the original (<see cref="Announcement"/>).
    /// </remarks>
    public string? MayBeAt(ReplicaStatus status)
    {
        if (IsAlone(status))
            return options.Time.GetElapsedTime(began) < LongestSearch && first != options.ApiAddress && !IsFirstInList ? first : null;
        string? known = OwnAddress(status);
        return known is { Length: > 0 } && known != options.ApiAddress ? known : status.IsLeaderHeard ? null : elsewhere;
    }

    /// <summary>
    /// Takes the answers of other nodes. Ends this one if the member answered twice: at the first time it may be ending because of this
    /// node.
    /// </summary>
    /// <param name="status">The present status.</param>
    /// <param name="reports">The answers.</param>
    /// <param name="at">What <see cref="MayBeAt"/> returned before the question.</param>
    /// <exception cref="ForeignFolderException">The folder is a copy, and the original member is running.</exception>
    public void Hear(ReplicaStatus status, (string Address, FolderReport Report)[] reports, string? at)
    {
        bool hadMet = hasMet;

        // An old machine that starts again later must not end its successor.
        hasMet = Runs(reports, at)
            && (!IsAlone(status) || reports.Any(one => one.Address == at && one.Report.Up > options.Time.GetElapsedTime(began)));
        if (hadMet && hasMet) throw ForeignFolderException.OfCopy(options.Folder, who, at!, hasServed: IsAlone(status));
        elsewhere = ElsewhereOf(reports);
    }

    private static bool IsAlone(ReplicaStatus status) => status.Members.Count == 1;

    /// <summary>Returns the API address at which the folder knows this member; null if it knows none.</summary>
    private string? OwnAddress(ReplicaStatus status) => status.Members.FirstOrDefault(member => member.Node == who.Node)?.ApiAddress;

    /// <summary>Returns the address at which the member with the longest log knows this one; null if that is this process's own.</summary>
    private string? ElsewhereOf((string Address, FolderReport Report)[] reports)
    {
        FolderReport? latest = reports.Select(one => one.Report)
            .Where(report => report.Shard == who.Shard && report.Node != who.Node && report.IsLeaderHeard)
            .MaxBy(report => (report.LastTerm, report.LastIndex));
        string? known = latest?.Members.FirstOrDefault(member => member.Node == who.Node).ApiAddress;
        return known == options.ApiAddress ? null : known;
    }

    /// <summary>Returns true if another process of this member answers at an address.</summary>
    private bool Runs((string Address, FolderReport Report)[] reports, string? address) =>
        reports.Any(one => one.Address == address
            && one.Report.Node == who.Node
            && one.Report.Process is not 0
            && one.Report.Process != process);

    /// <summary>
    /// Returns true if the folder belongs to a node that was alone at another address, and this node was told to join others. This may be
    /// one of several machines made from one image. Each would serve alone if it did not wait for the one that keeps the data.
    /// </summary>
    private bool IsMeantToJoin(ReplicaStatus status) => IsAloneElsewhere(status) && options.JoinAddresses.Count > 0 && !IsFirstInList;
}
