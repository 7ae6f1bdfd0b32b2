using Gache.Cli.Backups;
using Gache.Cli.Terminals;
using Gache.Replication.Archives;
using Gache.Replication.Archives.Reading;
using Gache.Replication.Past;
using Gache.Server.Hosting;

namespace Gache.Cli.Archives;

/// <summary><c>gache backup --verify ARCHIVE</c>: prints the moments that can be had, the holes, and the lost objects.</summary>
internal static class VerifyRun
{
    private const int MaxFaultLines = 50;

    /// <summary>Checks each cluster of an archive, and returns the exit code. A hole without a lost object does not change that.</summary>
    public static async Task<int> RunAsync(NamedArchive named, TextWriter errors, CancellationToken stop)
    {
        var progress = BackupProgress.Of(errors);
        bool isWhole = true;
        foreach (Archive archive in named.Clusters)
        {
            CheckedArchive found = await new ArchiveCheck(archive, text => progress.Tell(() => text)).RunAsync(stop).ConfigureAwait(false);
            foreach (string line in Describe(archive, found)) progress.Say(Printable.Line(line));
            isWhole &= found is { Faults: [], Spans: not [] };
        }

        return isWhole ? ServerExitCode.Stopped : ServerExitCode.DamagedData;
    }

    private static IEnumerable<string> Describe(Archive archive, CheckedArchive found)
    {
        string verdict = found switch
        {
            { Faults: not [] } => "is damaged",
            { Spans: [] } => "has no moment with all slots",
            { Spans: [_] } => "is whole",
            _ => "has all its objects, but has holes",
        };
        yield return $"{archive.Address} {verdict}: {BackupProgress.Number(found.Objects)} objects were read";
        foreach (string fault in found.Faults.Take(MaxFaultLines)) yield return $"  {fault}";
        if (found.Faults.Count > MaxFaultLines) yield return $"  and {BackupProgress.Number(found.Faults.Count - MaxFaultLines)} more";
        foreach ((int number, (Mark first, Mark last)) in found.Spans.Index())
        {
            // A moment is cut a little before its date, and the clocks of the shards differ.
            string from = PastMoment.NameDate(Math.Min(last.Date, first.FirstMoment));
            string to = PastMoment.NameDate(last.Date);
            if (number > 0) yield return $"  a hole until {from}";
            yield return $"  moments from {from} to {to}, the last with {BackupProgress.Number(last.Keys)} keys";
        }
    }
}
