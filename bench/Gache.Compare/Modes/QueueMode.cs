using System.Diagnostics;
using System.Globalization;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Runs a job queue on three nodes, kills the leader, and draws the README's picture of it.</summary>
/// <remarks>The clients never retry. An error or a closed connection ends the run, so the picture shows only what the nodes do.</remarks>
internal static class QueueMode
{
    private const string Picture = "docs/failover.svg";

    private static readonly TimeSpan BetweenJobs = TimeSpan.FromMilliseconds(3);

    /// <summary>Records one run for each round, and draws the one with the median gap.</summary>
    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        GacheNodes nodes = await GacheNodes.StartAsync(bench, Contestants.Three, 3, stop).ConfigureAwait(false);
        List<QueueRecording> runs = [];
        while (runs.Count < options.Rounds)
        {
            QueueRecording run = await RecordAsync(nodes, options.Duration, stop).ConfigureAwait(false);
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{run.Summary}; gap {run.Gap.Length:0} ms"));
            if (run.Lost > 0 || run.Repeated > 0) throw new CompareException("a job was lost or done twice. Please report this fault");
            runs.Add(run);
            await nodes.StartAsync(run.Killed, stop).ConfigureAwait(false);
            await nodes.VotersAsync(stop).ConfigureAwait(false);
        }

        if (!options.IsWriting) return;
        string drawing = QueuePicture.Draw(runs.OrderBy(static run => run.Gap.Length).ElementAt(runs.Count / 2));
        await File.WriteAllTextAsync(Path.Combine(bench.Root, Picture), drawing, stop).ConfigureAwait(false);
        Console.Error.WriteLine($"bench/compare: written to {Picture}");
    }

    private static async Task<QueueRecording> RecordAsync(GacheNodes nodes, TimeSpan duration, CancellationToken stop)
    {
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        string follower = nodes.Addresses[(leader + 1) % nodes.Addresses.Count];
        var clock = Stopwatch.StartNew();
        Task<List<double>> producing = ProduceAsync(follower, clock, duration, stop);
        Task<List<(int Job, double At)>> working = WorkAsync(follower, clock, producing, stop);
        await Task.Delay(duration / 2, stop).ConfigureAwait(false);
        double killedAt = clock.Elapsed.TotalMilliseconds;
        nodes.Processes[leader].Kill();
        await Task.WhenAll(producing, working).ConfigureAwait(false);
        return new QueueRecording(
            [.. (await producing.ConfigureAwait(false)).Select(at => at - killedAt)],
            [.. (await working.ConfigureAwait(false)).Select(done => (done.Job, done.At - killedAt))],
            leader, await nodes.LeaderAsync(stop).ConfigureAwait(false));
    }

    /// <summary>Enqueues the jobs 0, 1, 2 and so on. Returns the millisecond in which each was acknowledged.</summary>
    private static async Task<List<double>> ProduceAsync(string address, Stopwatch clock, TimeSpan duration, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        List<double> enqueued = [];
        while (clock.Elapsed < duration)
        {
            await connection.AskAsync(["LPUSH", "{jobs}:waiting", $"{enqueued.Count}"], stop).ConfigureAwait(false);
            enqueued.Add(clock.Elapsed.TotalMilliseconds);
            await Task.Delay(BetweenJobs, stop).ConfigureAwait(false);
        }

        return enqueued;
    }

    /// <summary>Takes and finishes jobs until the producer has ended and the queue is empty.</summary>
    private static async Task<List<(int Job, double At)>> WorkAsync(string address, Stopwatch clock, Task producing, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        string[] take = ["BLMOVE", "{jobs}:waiting", "{jobs}:active", "RIGHT", "LEFT", "0.5"];
        List<(int Job, double At)> done = [];
        while (true)
        {
            bool isLast = producing.IsCompleted;
            if ((await connection.AskAsync(take, stop).ConfigureAwait(false)).Split("\r\n") is [_, string job, _])
            {
                await connection.AskAsync(["LREM", "{jobs}:active", "1", job], stop).ConfigureAwait(false);
                done.Add((int.Parse(job, CultureInfo.InvariantCulture), clock.Elapsed.TotalMilliseconds));
            }
            else if (isLast)
            {
                return done;
            }
        }
    }
}
