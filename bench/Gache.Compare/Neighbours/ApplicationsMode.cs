using System.Text.Json;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Neighbours;

/// <summary>Measures what applications cost one node, and how they share its time.</summary>
internal sealed class ApplicationsMode(Workbench bench, CompareOptions options, ClusterSecret secret, CancellationToken stop)
{
    private const string Password = "compare";
    private const int IdleApplications = 200;

    /// <summary>A node has returned its garbage to the system after this time without requests.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromMinutes(1);

    private readonly MarkdownTable table = new("figure", "measured");

    private static string ThisBuild => Workbench.Built("GACHE_COMPARE_NODE");

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        Console.WriteLine($"{bench.Circumstances(options with { NodeOptions = NeighboursMode.NodeOptions })}\n");
        using var secret = new ClusterSecret(bench.Folder) { Password = Password };
        var mode = new ApplicationsMode(bench, options, secret, stop);
        await mode.MeasureRatesAsync().ConfigureAwait(false);
        await mode.MeasureShareAsync().ConfigureAwait(false);
        await mode.MeasureMemoryAsync().ConfigureAwait(false);
        Console.WriteLine(mode.table);
    }

    /// <summary>Repeats a script of 1 ms on each of many connections until a task has ended. Returns the number of replies.</summary>
    private static async Task<long> SendScriptsAsync(string address, string password, int connections, Task until)
    {
        byte[] login = BlockingClient.Encode(["AUTH", password]);
        byte[] script = BlockingClient.Encode(["EVAL", Neighbour.MillisecondScript, "1", "n"]);
        long[] counts = await Task.WhenAll(Enumerable.Range(0, connections).Select(_ => BlockingClient.OnThreadAsync(() =>
        {
            using var client = new BlockingClient(address);
            long replies = -2; // neither the login counts, nor the reply that comes too late
            for (byte[] command = login; !until.IsCompleted; command = script, replies++)
            {
                client.Send(command);
                client.ReadReply();
            }

            return client.FirstError is { } error ? throw new CompareException($"{address} answers: {error}") : Math.Max(0, replies);
        }))).ConfigureAwait(false);
        return counts.Sum();
    }

    private async Task MeasureRatesAsync()
    {
        string shared = (await StartAsync("shared", ThisBuild).ConfigureAwait(false)).Addresses[0];
        string login = await AddAsync(shared, "shop").ConfigureAwait(false);
        await CompareRatesAsync("of an application, by database 0", (shared, login), (shared, Password)).ConfigureAwait(false);
        bench.RemoveAll();
        if (options.Other is null) return;

        string mine = (await StartAsync("this", ThisBuild).ConfigureAwait(false)).Addresses[0];
        string other = (await StartAsync("other", options.Other).ConfigureAwait(false)).Addresses[0];
        await CompareRatesAsync("without applications, by the other build", (mine, Password), (other, Password)).ConfigureAwait(false);
        bench.RemoveAll();
    }

    private async Task CompareRatesAsync(string title, params (string Address, string Password)[] logins)
    {
        foreach ((string address, string password) in logins)
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop, password).ConfigureAwait(false);
            await connection.SetAsync(RedisWork.KeyCount, static n => (RedisWork.KeyOf(n), LoadProgram.Value), stop).ConfigureAwait(false);
        }

        string tool = RedisBenchmarkLoad.FindTool();
        foreach (RedisWork work in RedisWork.All.Where(static work => work.IsPlain))
        {
            RateTrial[] trials =
            [
                .. logins.Select(at => new RedisBenchmarkLoad(tool, at.Address, work with { Options = ["-a", at.Password] }))
                    .Select(static load => new RateTrial(load)),
            ];
            await RateTrial.RunRoundsAsync(trials, options, stop).ConfigureAwait(false);
            if ((trials[0].Failure ?? trials[1].Failure) is { } failure) throw new CompareException(failure);
            table.Add($"{work.Title}: rate {title}", trials[0].ShowRatioTo(trials[1]));
        }
    }

    private async Task MeasureShareAsync()
    {
        string address = (await StartAsync("turns", ThisBuild).ConfigureAwait(false)).Addresses[0];
        string large = await AddAsync(address, "large").ConfigureAwait(false);
        string small = await AddAsync(address, "small").ConfigureAwait(false);
        List<double> shares = [];
        for (int round = 0; round < options.Rounds; round++)
        {
            var until = Task.Delay(options.Duration, stop);
            long[] replies = await Task.WhenAll(SendScriptsAsync(address, large, 200, until), SendScriptsAsync(address, small, 8, until))
                .ConfigureAwait(false);
            shares.Add((double)replies[1] / replies.Sum());
        }

        table.Add("scripts of 1 ms: share of an application with 8 connections, beside one with 200", Spread.Of(shares).Show("0.00"));
        bench.RemoveAll();
    }

    private async Task MeasureMemoryAsync()
    {
        GacheNodes empty = await StartAsync("empty", ThisBuild).ConfigureAwait(false);
        GacheNodes many = await StartAsync("many", ThisBuild).ConfigureAwait(false);
        GacheNodes? other = options.Other is null ? null : await StartAsync("other-empty", options.Other).ConfigureAwait(false);
        for (int n = 0; n < IdleApplications; n++) await AddAsync(many.Addresses[0], $"app{n}").ConfigureAwait(false);
        AddDifference($"{IdleApplications} applications, just added", many, empty);

        await Task.Delay(QuietTime, stop).ConfigureAwait(false);
        AddDifference($"{IdleApplications} applications, idle for {QuietTime.TotalSeconds:0} s", many, empty);
        if (other is not null) AddDifference("an idle node without applications, above the other build", empty, other);

        void AddDifference(string title, GacheNodes node, GacheNodes baseline) => table.Add(
            $"resident MiB: {title}", $"{(node.Processes[0].ResidentBytes - baseline.Processes[0].ResidentBytes) >> 20}");
    }

    private Task<GacheNodes> StartAsync(string name, string program) =>
        GacheNodes.StartAsync(bench, name, program, 1, stop, secret, NeighboursMode.NodeOptions);

    /// <summary>Adds an application with a quota, and returns its password.</summary>
    private async Task<string> AddAsync(string address, string name)
    {
        using HttpResponseMessage answer = await secret.Http
            .PutAsJsonAsync($"http://{address}/apps/{name}", new { memoryBytes = 1 << 30 }, stop).ConfigureAwait(false);
        string text = await answer.Content.ReadAsStringAsync(stop).ConfigureAwait(false);
        if (!answer.IsSuccessStatusCode) throw new CompareException($"{address} adds no application: {text}");
        return JsonElement.Parse(text).GetProperty("password").GetString()!;
    }
}
