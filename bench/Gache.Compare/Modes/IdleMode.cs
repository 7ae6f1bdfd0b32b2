using System.Globalization;
using System.Text;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Modes;

/// <summary>
/// Measures what idle nodes cost. Nearly all of it comes from waking threads. So this counts how often they wake, and measures what that
/// costs a thread that does nothing else.
/// </summary>
internal static class IdleMode
{
    private const int Nodes = 9;
    private const int Wakes = 100;

    /// <summary>The time before the measurement. By then the work of the start is done and its memory returned.</summary>
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(20);

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        var contestants = new List<(string Name, string What, Func<string, Task<IReadOnlyList<MeasuredServer>>> StartAsync)>();
        if (options.Wants(Contestants.Nine)) contestants.Add((Contestants.Nine, "nine nodes, three shards of three", name => StartNineAsync(bench, name, stop)));
        if (options.Wants(Contestants.Three)) contestants.Add((Contestants.Three, "three nodes, one shard", async name => (await GacheNodes.StartAsync(bench, name, 3, stop).ConfigureAwait(false)).Processes));
        if (options.Other is { } other)
        {
            contestants.Add((Contestants.Other, "three nodes of the other build", async name =>
                (await GacheNodes.StartAsync(bench, name, other, 3, stop).ConfigureAwait(false)).Processes));
        }

        if (options.Wants(Contestants.EtcdThree) && Contestants.Installed(Contestants.EtcdThree, "etcd", "apt-get install etcd-server") is { } etcd)
            contestants.Add((Contestants.EtcdThree, "three members", async name => (await Contestants.StartEtcdAsync(bench, name, etcd, 3, stop).ConfigureAwait(false)).Processes));

        List<Figure>[] figures = [.. contestants.Select(_ => new List<Figure>())];
        var floor = new List<double>();
        for (int round = 0; round < options.Rounds; round++)
        {
            foreach (((string name, _, Func<string, Task<IReadOnlyList<MeasuredServer>>> startAsync), List<Figure> of) in contestants.Zip(figures))
            {
                MeasuredServer[] processes = [.. await startAsync(string.Create(CultureInfo.InvariantCulture, $"{name}-{round}")).ConfigureAwait(false)];
                await Task.Delay(Settle, stop).ConfigureAwait(false);
                Figure figure = await MeasureAsync(processes, options.Duration, stop).ConfigureAwait(false);
                of.Add(figure);
                floor.Add(CostOfWaking());
                Console.Error.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"bench/compare: round {round + 1} of {options.Rounds}, {name}: {figure.Mean:0.00} % of a core a node, woken {figure.Wakes:0} times a second; a wake-up alone costs {floor[^1]:0} us"));
                foreach (MeasuredServer process in processes) bench.Remove(process);
            }
        }

        var table = new MarkdownTable("who", "% of a core, the mean of its nodes", "the busiest node, %", "woken, times a second and node");
        foreach (((string name, string what, _), List<Figure> of) in contestants.Zip(figures))
        {
            table.Add($"{name}: {what}", Spread.Of(of.Select(each => each.Mean)).Show("0.00"), Spread.Of(of.Select(each => each.Most)).Show("0.00"), Spread.Of(of.Select(each => each.Wakes)).Show("0"));
        }

        var text = new StringBuilder(circumstances)
            .Append(CultureInfo.InvariantCulture, $" A thread that sleeps and does nothing else costs {Spread.Of(floor).Show("0")} us for each wake-up, measured in the same minutes.\n\n").Append(table);
        Console.WriteLine(text.ToString());
    }

    private static async Task<Figure> MeasureAsync(MeasuredServer[] processes, TimeSpan length, CancellationToken stop)
    {
        (TimeSpan Run, long Wakes)[] before = [.. processes.Select(process => process.Scheduled)];
        long began = TimeProvider.System.GetTimestamp();
        await Task.Delay(length, stop).ConfigureAwait(false);
        (TimeSpan Run, long Wakes)[] after = [.. processes.Select(process => process.Scheduled)];
        TimeSpan passed = TimeProvider.System.GetElapsedTime(began);
        double[] shares = [.. before.Zip(after, (first, last) => 100 * ((last.Run - first.Run) / passed))];
        return new Figure(shares.Average(), shares.Max(), before.Zip(after, (first, last) => (last.Wakes - first.Wakes) / passed.TotalSeconds).Average());
    }

    /// <summary>Returns the processor time of one wake-up in microseconds.</summary>
    private static double CostOfWaking()
    {
        double cost = 0;
        var thread = new Thread(() =>
        {
            (TimeSpan before, long woken) = MeasuredServer.ScheduledOf("/proc/thread-self");
            for (int i = 0; i < Wakes; i++) Thread.Sleep(10); // measures the wake-ups themselves
            (TimeSpan after, long last) = MeasuredServer.ScheduledOf("/proc/thread-self");
            cost = (after - before).TotalMicroseconds / (last - woken);
        });
        thread.Start();
        thread.Join();
        return cost;
    }

    /// <summary>Starts three shards of three nodes, as docs/running.md describes.</summary>
    private static async Task<IReadOnlyList<MeasuredServer>> StartNineAsync(Workbench bench, string name, CancellationToken stop)
    {
        string program = Workbench.Built("GACHE_COMPARE_NODE");
        string[] slots = ["0-5000", "5001-10000", "10001-16383"];
        string[] apis = [.. Enumerable.Range(0, Nodes).Select(_ => bench.FreeAddress())];
        string[] clusters = [.. Enumerable.Range(0, Nodes).Select(_ => bench.FreeAddress())];
        var processes = new List<MeasuredServer>();
        for (int n = 0; n < Nodes; n++)
        {
            int first = n / 3 * 3;
            processes.Add(bench.Start(name, program, [
                "-p", PortOf(apis[n]), "--raft-addr", bench.FreeAddress(), "--raft-dir", Path.Combine(bench.Folder, string.Create(CultureInfo.InvariantCulture, $"{name}-{n}")),
                "--cluster-port", PortOf(clusters[n]), "--cluster-slot", slots[n / 3], "--log-level", "warn",
                .. n == first ? (string[])[] : ["--raft-join", apis[first]], .. n == 0 ? (string[])[] : ["--cluster-members", clusters[n == first ? 0 : first]]]));
        }

        foreach ((MeasuredServer process, string api) in processes.Zip(apis)) await bench.AnswersAsync(process, $"http://{api}/readyz?scope=cluster", stop).ConfigureAwait(false);

        return processes;
    }

    private static string PortOf(string address) => address.Split(':')[1];

    /// <summary>
    /// The figures of all nodes in one round: the mean and highest share of a core in percent, and the wake-ups of a node a second.
    /// </summary>
    private readonly record struct Figure(double Mean, double Most, double Wakes);
}
