using System.Diagnostics;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using static System.FormattableString;

namespace Gache.Compare.Backlog;

/// <summary>Times the starts of a node whose queue has ten times its memory, beside those of a node that holds it all.</summary>
internal sealed class QueueRestartMode(Workbench bench, ResourceWatch watch, CancellationToken stop)
{
    private const int Jobs = 600_000;
    private const int Parts = 12;
    private const int Writers = 8;

    private static readonly string Payload = new('j', 300);

    private readonly OperationMeter meter = new(bench, watch, stop);

    /// <summary>Measures both usual shapes of a queue, and prints the table.</summary>
    public async Task RunAsync(CompareOptions options)
    {
        string circumstances = bench.Circumstances(options).Split(';')[0];
        var table = new MarkdownTable("queue", "a start with `--overflow`, s", "with all in memory", "relative");
        await AddAsync("a list of jobs", static _ => [["LPUSH", "queue", Payload]]).ConfigureAwait(false);
        await AddAsync("a hash for each job", static id => [["HSET", id, "data", Payload], ["LPUSH", "queue", id]]).ConfigureAwait(false);
        Console.Out.WriteLine(Invariant($"{circumstances}; medians of {Parts / 2} starts [least-most].\n\n{table}"));

        async Task AddAsync(string title, Func<string, string[][]> enqueue)
        {
            bench.Launcher = [.. meter.Launcher, OperationMeter.HeapLimit];
            List<double> cold = await TimeStartsAsync(["--max-memory", "16MiB", "--overflow"], enqueue).ConfigureAwait(false);
            bench.Launcher = meter.Launcher;
            List<double> held = await TimeStartsAsync(["--max-memory", "1GiB"], enqueue).ConfigureAwait(false);
            var ratios = Spread.Of(cold.Zip(held, static (one, other) => one / other));
            table.Add(title, Spread.Of(cold).Show("0.0"), Spread.Of(held).Show("0.0"), ratios.Show("0.00"));
        }
    }

    /// <summary>Fills a queue in parts, and kills the node after each of the later ones. So the starts meet logs of all lengths.</summary>
    private async Task<List<double>> TimeStartsAsync(string[] limit, Func<string, string[][]> enqueue)
    {
        GacheNodes node = await meter.StartAsync("restart", limit, count: 1).ConfigureAwait(false);
        List<double> seconds = [];
        foreach (int[] part in Enumerable.Range(1, Jobs).Chunk(Jobs / Parts))
        {
            await Task.WhenAll(part.Chunk(part.Length / Writers).Select(async numbers =>
            {
                using RespConnection writer = await RespConnection.OpenAsync(node.Addresses[0], stop).ConfigureAwait(false);
                await writer.RunAllAsync(numbers.SelectMany(n => enqueue(Invariant($"job:{n}"))), stop).ConfigureAwait(false);
            })).ConfigureAwait(false);
            if (part[^1] > Jobs / 2) seconds.Add(await TimeStartAsync(node, part[^1]).ConfigureAwait(false));
        }

        meter.Remove(node);
        return seconds;
    }

    /// <summary>Returns the seconds from a kill until the node has counted its jobs. Each read is slow meanwhile.</summary>
    private async Task<double> TimeStartAsync(GacheNodes node, int jobs)
    {
        node.Processes[0].Kill();
        await File.WriteAllTextAsync(meter.SlowFlag, "", stop).ConfigureAwait(false);
        long began = Stopwatch.GetTimestamp();
        await node.StartAsync(0, stop).ConfigureAwait(false);
        using RespConnection reader = await RespConnection.OpenAsync(node.Addresses[0], stop).ConfigureAwait(false);
        string length = await reader.AskAsync(["LLEN", "queue"], stop).ConfigureAwait(false);
        if (length != Invariant($":{jobs}\r\n")) throw new CompareException(Invariant($"LLEN gives {length.Trim()} for {jobs} jobs"));
        File.Delete(meter.SlowFlag);
        return Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
