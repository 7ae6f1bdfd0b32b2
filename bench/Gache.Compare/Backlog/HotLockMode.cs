using System.Diagnostics;
using Gache.Compare.Neighbours;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using static System.FormattableString;

namespace Gache.Compare.Backlog;

/// <summary>Times the renewals of a lock beside work on ten times the memory in sessions, while each read is slow.</summary>
internal sealed class HotLockMode(Workbench bench, ResourceWatch watch, CancellationToken stop)
{
    private const int Sessions = 800_000;
    private const int Clients = 20;
    private const int Writers = 8;

    private static readonly string Value = new('v', 200);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(5);

    /// <summary>All sessions expire this long after the fill has begun. The other works must fit in between.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(3);

    private readonly OperationMeter meter = new(bench, watch, stop);
    private readonly MarkdownTable table = new("work", "seconds", "keys a second", "lock's p99 at the leader, ms", "at a follower");
    private string[] addresses = []; // the leader's, and then a follower's
    private int visits;

    /// <summary>Runs each work once, and prints the table. An error or an election ends the run.</summary>
    public async Task RunAsync(CompareOptions options)
    {
        string circumstances = bench.Circumstances(options).Split(';')[0];
        bench.Launcher = [.. meter.Launcher, OperationMeter.HeapLimit];
        GacheNodes nodes = await meter.StartAsync("lock", ["--max-memory", "16MiB", "--overflow"]).ConfigureAwait(false);
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        addresses = [nodes.Addresses[leader], nodes.Addresses[(leader + 1) % 3]];
        ulong term = await nodes.TermAsync(leader, stop).ConfigureAwait(false);
        DateTimeOffset due = TimeProvider.System.GetUtcNow() + Lifetime;
        string date = Invariant($"{due.ToUnixTimeMilliseconds()}");
        await FillAsync(Write).ConfigureAwait(false);

        await MeasureAsync("nothing", IdleAsync).ConfigureAwait(false);
        await MeasureAsync("random `GET`s", () => VisitAsync(static key => ["GET", key])).ConfigureAwait(false);
        await MeasureAsync("random `SET`s", () => VisitAsync(Write)).ConfigureAwait(false);
        await MeasureAsync("a `SCAN` of all", ScanAsync).ConfigureAwait(false);
        await MeasureAsync("`gache backup`", BackUpAsync).ConfigureAwait(false);

        TimeSpan rest = due - TimeProvider.System.GetUtcNow();
        if (rest < TimeSpan.Zero) throw new CompareException("the sessions have expired before the other works had ended");
        await Task.Delay(rest, stop).ConfigureAwait(false);
        await MeasureAsync("the expiry of all at once", ExpireAsync).ConfigureAwait(false);

        if (await nodes.TermAsync(leader, stop).ConfigureAwait(false) != term) throw new CompareException("there was an election");
        long peak = watch.Of(nodes.Processes).ResidentBytes >> 20;
        meter.Remove(nodes);
        Console.Out.WriteLine(Invariant($"{circumstances}; one run. No node had more than {peak} MiB.\n\n{table}"));

        string[] Write(string key) => ["SET", key, Value, "PXAT", date];
    }

    private static string KeyOf(long number) => Invariant($"session:{number}");

    /// <summary>Runs a work that returns the number of its keys, and adds its row.</summary>
    private async Task MeasureAsync(string title, Func<Task<int>> work)
    {
        Bystander[] locks = [.. addresses.Select(Bystander.WithLock)];
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        CancellationToken ended = end.Token;
        await File.WriteAllTextAsync(meter.SlowFlag, "", stop).ConfigureAwait(false);
        Task beats = Task.WhenAll(locks.Select(bystander => BlockingClient.OnThreadAsync(() => bystander.Run(ended))));
        long began = Stopwatch.GetTimestamp();
        int keys;
        try
        {
            keys = await work().ConfigureAwait(false);
        }
        finally
        {
            await end.CancelAsync().ConfigureAwait(false);
            await beats.ConfigureAwait(false);
            foreach (Bystander bystander in locks) bystander.Dispose();
            File.Delete(meter.SlowFlag);
        }

        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        if (locks.FirstOrDefault(static bystander => bystander.Errors > 0) is { } hurt) throw new CompareException(hurt.FirstError!);
        string[] cells =
        [
            title, Invariant($"{seconds:0.0}"), keys == 0 ? "" : Invariant($"{keys / seconds:N0}"),
            .. locks.Select(static bystander => Invariant($"{bystander.P99:0.0}")),
        ];
        table.Add(cells);
        OperationMeter.Say(string.Join("; ", cells));
    }

    private Task FillAsync(Func<string, string[]> commandOf) =>
        Task.WhenAll(Enumerable.Range(0, Sessions).Chunk(Sessions / Writers).Select(async part =>
        {
            using RespConnection writer = await RespConnection.OpenAsync(addresses[0], stop).ConfigureAwait(false);
            await writer.RunAllAsync(part.Select(n => commandOf(KeyOf(n))), stop).ConfigureAwait(false);
        }));

    private async Task<int> IdleAsync()
    {
        await Task.Delay(Duration, stop).ConfigureAwait(false);
        return 0;
    }

    /// <summary>Lets the clients ask for scattered sessions. No session comes twice before all have come.</summary>
    private async Task<int> VisitAsync(Func<string, string[]> commandOf)
    {
        (int before, long began) = (visits, Stopwatch.GetTimestamp());
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
        {
            using RespConnection client = await RespConnection.OpenAsync(addresses[0], stop).ConfigureAwait(false);
            while (Stopwatch.GetElapsedTime(began) < Duration)
            {
                string key = KeyOf(Interlocked.Increment(ref visits) * 7_919L % Sessions);
                if (await client.AskAsync(commandOf(key), stop).ConfigureAwait(false) == "$-1\r\n")
                    throw new CompareException($"{key} is missing");
            }
        })).ConfigureAwait(false);
        return visits - before;
    }

    private async Task<int> ScanAsync()
    {
        using RespConnection client = await RespConnection.OpenAsync(addresses[0], stop).ConfigureAwait(false);
        (string cursor, int found) = ("0", 0);
        do
        {
            string page = await client.AskAsync(["SCAN", cursor, "COUNT", "500"], stop).ConfigureAwait(false); // comes in one piece
            (cursor, found) = (page.Split("\r\n", 4)[2], found + page.AsSpan().Count("session:"));
        }
        while (cursor != "0");

        return found == Sessions ? found : throw new CompareException(Invariant($"SCAN has found {found} of {Sessions} sessions"));
    }

    private async Task<int> BackUpAsync()
    {
        string saved = Directory.CreateDirectory(Path.Combine(bench.Folder, "saved")).FullName;
        await meter.RunToolAsync(title: null, saved, "backup", Path.Combine(saved, "backup"), "--at", addresses[0]).ConfigureAwait(false);
        Directory.Delete(saved, recursive: true);
        return Sessions;
    }

    /// <summary>Waits until the leader has removed all sessions.</summary>
    private async Task<int> ExpireAsync()
    {
        using RespConnection client = await RespConnection.OpenAsync(addresses[0], stop).ConfigureAwait(false);
        while (await client.ReadInfoAsync("stats", "expired_keys", stop).ConfigureAwait(false) < Sessions)
            await Task.Delay(TimeSpan.FromMilliseconds(100), stop).ConfigureAwait(false);

        return Sessions;
    }
}
