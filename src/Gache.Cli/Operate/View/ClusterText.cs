using System.Globalization;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Commands;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Server.Http.Health;

namespace Gache.Cli.Operate.View;

/// <summary>Formats the cluster for people: a line per shard and a line per member. Fits into 80 columns unless addresses are long.</summary>
internal static class ClusterText
{
    /// <summary>The maximum number of slot ranges shown in one line.</summary>
    private const int MaxRanges = 16;

    private const int Columns = 80;

    private static readonly string[] Header = ["node", "role", "address", "zone", "version", "memory", "free disk"];

    /// <summary>Returns all lines but those of the alarms. It leaves out the notes that one of these repeats.</summary>
    public static IEnumerable<string> Lines(ClusterView view, MovesJson? moves, AlarmsJson? alarms = null)
    {
        bool IsRaised(AlarmCode code) => alarms?.Alarms.Any(alarm => alarm.Code == code.Name()) is true;

        if (view.Shards.Count == 0)
        {
            yield return "this node has not joined a shard yet";
            yield break;
        }

        yield return HealthText.Sentence(view, alarms);

        // Leave out columns that are empty for all nodes, and zones that only repeat the hosts of the addresses.
        bool hasZones = view.Members.Any(pair => pair.Member.Zone is { } zone && zone != Placement.HostOf("", pair.Member.Api ?? ""));
        string[][] rows = [Header, .. view.Members.Select(pair => Cells(pair.Member, hasZones))];
        int[] widths = [.. Header.Select((_, column) => rows.Skip(1).All(row => row[column].Length == 0) ? 0 : rows.Max(row => row[column].Length))];
        yield return Row(Header, widths).TrimEnd();
        foreach (ShardJson shard in view.Shards)
        {
            IReadOnlyList<int> slots = ClusterView.SlotsOf(shard);
            yield return Invariant($"shard {ClusterView.Short(shard.Shard)}  slots {SlotRanges.Text(slots, MaxRanges)} ({slots.Count})")
                + Invariant($"  epoch {shard.Epoch}  term {shard.Term}")
                + (shard.Size is { } size ? Invariant($"  size {size}") : "")
                + (shard.Leader.Length == 0 ? "  no leader" : "");
            foreach (MemberJson member in shard.Members)
            {
                string row = Row(Cells(member, hasZones), widths);
                string note = Note(IsRaised(AlarmCode.MemberMissing) ? member with { Missing = false } : member, shard);
                bool fits = row.Length + 2 + note.Length <= Columns;
                yield return Printable.Line((fits ? $"{row}  {note}" : row).TrimEnd());
                if (!fits && note.Length > 0) yield return Printable.Line($"      {note}");
                if (member is not { ColdBytes: { } cold, ResidentBytes: { } resident }) continue;
                yield return $"      {Size(resident)} in memory, {Size(cold)} only on disk, "
                    + Invariant($"{member.HitPercent}% hits, {member.DiskWaits} waits for the disk");
            }

            if (WordsOfLostMajority(shard) is { } lost) yield return $"      {lost}";
            if (shard.Members.Any(member => member.Importing) && !IsRaised(AlarmCode.ImportUnfinished))
                yield return "      an import is unfinished: run gache import --finish, or --abort";
            if (shard.FeatureLevel is { } level && shard.Members.All(member => member.FeatureLevel > level))
                yield return "      new features are off until you run gache cluster upgrade (no way back)";
        }

        foreach (string line in DescribePast(view)) yield return Printable.Line(line);
        foreach (ArchiveJson archive in view.Archives)
        {
            yield return Printable.Line($"newest restore point in the archive: {archive.Until}");
            if (archive.Address.Length > 0) yield return Printable.Line($"      archive {archive.Address}, snapshot of {archive.Snapshot}");
        }

        if (DescribeTolerance(view) is { } tolerance) yield return tolerance;
        ShardJson?[] owners = view.Owners();
        int[] holes = [.. Enumerable.Range(0, owners.Length).Where(slot => owners[slot] is null)];
        if (holes.Length > 0) yield return Invariant($"slots without an owner: {SlotRanges.Text(holes, MaxRanges)} ({holes.Length})");
        if (moves is { Left: > 0 })
        {
            string states = string.Join(", ", moves.Moves.CountBy(move => move.State).Select(state => Invariant($"{state.Value} {state.Key}")));
            yield return Printable.Line(Invariant($"moving slots: {moves.Left}{(states.Length > 0 ? $" ({states})" : "")}"));
        }
    }

    /// <summary>Formats a size for people: <c>1.5 GiB</c>.</summary>
    internal static string Size(ulong bytes) => ByteSize.Describe(bytes);

    /// <summary>Returns how many more machines may fail, and names the worst shard if another one is better off.</summary>
    private static string? DescribeTolerance(ClusterView view)
    {
        ShardJson[] serving = [.. view.Shards.Where(shard => shard is { Slots.Length: > 0, FailuresTolerated: not null })];
        if (serving.MinBy(shard => shard.FailuresTolerated) is not { } worst) return null;
        bool areAlike = Array.TrueForAll(serving, shard => shard.FailuresTolerated == worst.FailuresTolerated);
        string where = areAlike ? "" : $" (in shard {ClusterView.Short(worst.Shard)})";
        return Invariant($"{Readiness.ToleranceLabel}{worst.FailuresTolerated}{where}");
    }

    /// <summary>Names the earliest moment that some member of each shard can give, unless a shard can give none.</summary>
    private static IEnumerable<string> DescribePast(ClusterView view)
    {
        (string Shard, string? Moment)[] shards =
        [
            .. view.Shards.Where(shard => shard is { Slots.Length: > 0 })
                .Select(shard => (shard.Shard, Moment: shard.Members.Select(member => member.EarliestMoment).Min(StringComparer.Ordinal)))
                .OrderBy(shard => shard.Moment, StringComparer.Ordinal),
        ];
        if (shards is [] or [{ Moment: null }, ..]) yield break;
        yield return $"oldest restore point for --as-of: {shards[^1].Moment}";
        if (shards[0].Moment == shards[^1].Moment) yield break;
        yield return $"      also from {shards[0].Moment}, but only while shard {ClusterView.Short(shards[0].Shard)} had all slots";
    }

    private static string[] Cells(MemberJson member, bool hasZones) =>
    [
        ClusterView.Short(member.Id),
        ClusterView.RoleOf(member),
        member.Api ?? "",
        hasZones ? member.Zone ?? "" : "",
        member.Version ?? (member.Reachable == false ? "" : "unknown"),
        (member.StoreBytes, member.MaxStoreBytes) switch
        {
            ({ } used, > 0 and { } most) => Invariant($"{100 * (UInt128)used / most}% of {Size(most)}"),
            ({ } used, _) => Size(used),
            _ => "",
        },
        member.FreeDiskBytes is { } free ? Size(free) : "",
    ];

    private static string Row(string[] cells, int[] widths) =>
        "  " + string.Join("  ", cells.Zip(widths).Where(cell => cell.Second > 0).Select(cell => cell.First.PadRight(cell.Second)));

    /// <summary>Returns what to do if no leader can be elected, or null if one may be.</summary>
    private static string? WordsOfLostMajority(ShardJson shard)
    {
        int voters = shard.Members.Count(MemberSubcommands.IsVoter);
        int silent = shard.Members.Count(member => MemberSubcommands.IsVoter(member) && member.Reachable == false);
        if (shard.Leader.Length > 0 || voters == 0 || voters - silent > voters / 2) return null;
        string word = silent == voters
            ? "recover --help if one directory is left, or gache cluster adopt --help if no directory is left"
            : "recover --help";
        return Invariant($"{silent} of {voters} voters are not reachable: start them again. ")
            + $"Recover the shard only if their data directories are permanently lost: see gache cluster {word}";
    }

    private static string Note(MemberJson member, ShardJson shard)
    {
        if (member.Missing && shard.Size is not null && MemberSubcommands.IsVoter(member))
            return "no response for over a minute: start it again, or start a new node with --raft-join to replace it";
        if (member.Missing && shard.Size is not null) return "no response for over a minute; this member is not a voter";
        if (member.Missing) return $"no response for over a minute: start it again. If it is gone for good, run gache cluster remove {member.Api}";
        List<string> notes = [];
        bool leads = member.Role == "leader"; // a leader's lag is only what it has not synced itself yet
        if (member.Late == true) notes.Add("slow: over a second behind");
        string bound = member.Reachable == true ? "" : "up to "; // a new leader counts its whole log until the member answers
        if (!leads && member.Lag is > 0 and { } lag) notes.Add(Invariant($"behind by {bound}{lag} {(lag == 1 ? "entry" : "entries")}"));
        if (member.Reachable != true) notes.Add(member.Reachable is null ? "reachability unknown" : "not reachable");
        return string.Join(", ", notes);
    }

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
