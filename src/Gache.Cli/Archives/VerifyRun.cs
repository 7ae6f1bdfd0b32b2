using Gache.Archive;
using Gache.Archive.Following;
using Gache.Archive.Reading;
using Gache.Cli.Backups;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Replication.Paging;
using Gache.Replication.Past;
using Gache.Server.Hosting;

namespace Gache.Cli.Archives;

/// <summary><c>gache backup --verify</c> and <c>--list</c>: print the times that an archive can restore, and its holes.</summary>
internal static class VerifyRun
{
    private const int MaxFaultLines = 50;

    /// <summary>Checks each cluster of an archive, and returns the exit code. A hole without a lost object does not change that.</summary>
    public static async Task<int> RunAsync(NamedArchive named, TextWriter errors, CancellationToken stop)
    {
        var progress = BackupProgress.Of(errors);
        bool isWhole = true;
        foreach (ClusterArchive archive in named.Clusters)
        {
            var check = new ArchiveCheck(archive, text => progress.Tell(() => text)) { Scratch = ScratchSpace.Temporary };
            CheckedArchive found = await check.RunAsync(stop).ConfigureAwait(false);
            foreach (string line in Describe(archive, found)) progress.Say(Printable.Line(line));
            isWhole &= found is { Faults: [], Spans: not [] };
        }

        return isWhole ? ServerExitCode.Stopped : ServerExitCode.DamagedData;
    }

    /// <summary>Prints the times from a few checkpoints of each cluster, and returns the exit code.</summary>
    /// <exception cref="BackupFailedException">The address has no archive.</exception>
    public static async Task<int> ListAsync(string address, Terminal terminal, CancellationToken stop)
    {
        Action<string> tell = BackupProgress.Of(terminal.Errors).Say;
        NamedArchive named = await NamedArchive.FindAsync(address, tell, stop).ConfigureAwait(false)
            ?? throw new BackupFailedException(
                ServerExitCode.FolderNotUsable,
                $"--list needs an archive, but there is no archive at {address}");
        bool hasAny = false;
        foreach (ClusterArchive archive in named.Clusters)
        {
            (Checkpoint? newest, Checkpoint? whole) = await archive.FindNewestAsync(tell, stop).ConfigureAwait(false);
            IReadOnlyList<(Checkpoint First, Checkpoint Last)> spans =
                whole is null ? [] : await new CheckpointSearch(archive, whole).FindSpansAsync(stop).ConfigureAwait(false);
            string retention = newest?.Keep is { } keep ? $", and a retention of {Retention.Name(keep)}" : "";
            terminal.Output.WriteLine(Printable.Line($"{archive.Address} has {(spans is [] ? "no " : "")}restore points{retention}"));
            foreach (string line in Describe(spans)) terminal.Output.WriteLine(line);
            if (whole is not null && (spans is [] || spans[^1].Last.Name != whole.Name))
                tell($"warning: the archive has checkpoints up to {PastMoment.NameDate(whole.Date)}, "
                    + "but the newest ones cannot be restored, because objects are missing");
            hasAny |= spans is not [];
        }

        tell("--list does not check the archived data. To check all objects, run gache backup --verify");
        return hasAny ? ServerExitCode.Stopped : ServerExitCode.DamagedData;
    }

    private static IEnumerable<string> Describe(ClusterArchive archive, CheckedArchive found)
    {
        string verdict = found switch
        {
            { Faults: not [] } => "is damaged",
            { Spans: [] } => "has no restore point that covers all slots",
            { Spans: [_] } => "is intact",
            _ => "is not damaged, but its history has gaps",
        };
        yield return $"{archive.Address} {verdict}: {BackupProgress.Number(found.Objects)} objects were read";
        foreach (string fault in found.Faults.Take(MaxFaultLines)) yield return $"  {fault}";
        if (found.Faults.Count > MaxFaultLines) yield return $"  and {BackupProgress.Number(found.Faults.Count - MaxFaultLines)} more";
        foreach (string line in Describe(found.Spans)) yield return line;
    }

    private static IEnumerable<string> Describe(IReadOnlyList<(Checkpoint First, Checkpoint Last)> spans)
    {
        foreach ((int number, (Checkpoint first, Checkpoint last)) in spans.Index())
        {
            // A moment is cut a little before its date, and the clocks of the shards differ.
            string from = PastMoment.NameDate(Math.Min(last.Date, first.OldestMoment));
            string to = PastMoment.NameDate(last.Date);
            if (number > 0) yield return $"  a gap until {from}";
            yield return $"  restore points from {from} to {to}, the last with {BackupProgress.Number(last.Keys)} keys";
        }
    }
}
