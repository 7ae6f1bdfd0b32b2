using System.Globalization;
using System.Text.Json;
using Gache.Bench.Keys;
using Gache.Bench.Wire;

namespace Gache.Compare.Subjects;

/// <summary>One shard of gache. Its nodes keep their addresses and folders when their processes are restarted.</summary>
internal sealed class GacheNodes
{
    private readonly Workbench bench;
    private readonly string name;
    private readonly string program;
    private readonly string[][] arguments;
    private readonly MeasuredServer[] processes;
    private readonly HttpClient http;

    private GacheNodes(Workbench bench, string name, string program, int count, ClusterSecret? secret, string[] options)
    {
        this.bench = bench;
        this.name = name;
        this.program = program;
        http = secret?.Http ?? bench.Http;
        Addresses = [.. Enumerable.Range(0, count).Select(_ => bench.FreeAddress())];
        arguments =
        [
            .. Addresses.Select((address, n) => (string[])[
                "--raft-addr", bench.FreeAddress(), "--raft-dir", Path.Combine(bench.Folder, string.Create(CultureInfo.InvariantCulture, $"{name}-{n}")),
                "-p", address.Split(':')[1], "--log-level", "warn", .. n == 0 ? (string[])[] : ["--raft-join", Addresses[0]],
                .. secret is null ? (string[])[] : ["--cluster-key", secret.KeyFile],
                .. secret?.Password is { } password ? ["--requirepass", password] : (string[])[], .. options]),
        ];
        processes = new MeasuredServer[count];
    }

    /// <summary>The options that choose the profile for applications of Redis.</summary>
    public static string[] RedisProfile => ["--profile", "redis"];

    /// <summary>That profile, with leases for followers.</summary>
    public static string[] FollowerLeases => [.. RedisProfile, "--redis-reads", "follower-lease"];

    /// <summary>The API address of each node, as HOST:PORT.</summary>
    public IReadOnlyList<string> Addresses { get; }

    /// <summary>The running processes.</summary>
    public IReadOnlyList<MeasuredServer> Processes => processes;

    /// <summary>Starts the nodes and waits until all are voters.</summary>
    public static Task<GacheNodes> StartAsync(Workbench bench, string name, int count, CancellationToken stop) =>
        StartAsync(bench, name, Workbench.Built("GACHE_COMPARE_NODE"), count, stop);

    /// <summary>Starts the nodes with another program, the cluster's key, or further options.</summary>
    public static async Task<GacheNodes> StartAsync(
        Workbench bench, string name, string program, int count, CancellationToken stop, ClusterSecret? secret = null,
        string[]? options = null)
    {
        var nodes = new GacheNodes(bench, name, program, count, secret, options ?? []);
        for (int n = 0; n < count; n++) await nodes.StartAsync(n, stop).ConfigureAwait(false);
        await nodes.VotersAsync(stop).ConfigureAwait(false);
        return nodes;
    }

    /// <summary>Starts or restarts one node with the present launcher, and waits until it is ready.</summary>
    public async Task StartAsync(int number, CancellationToken stop)
    {
        if (processes[number] is { } old) bench.Remove(old);
        processes[number] = bench.Start(name, program, arguments[number]);
        await bench.AnswersAsync(processes[number], $"http://{Addresses[number]}/readyz", stop).ConfigureAwait(false);
    }

    /// <summary>Returns the data directory of one node.</summary>
    public string FolderOf(int number) => arguments[number][Array.IndexOf(arguments[number], "--raft-dir") + 1];

    /// <summary>Kills one node, deletes its directory, and starts an empty node in its place that joins at a live member.</summary>
    public Task ReplaceAsync(int number, string member, CancellationToken stop)
    {
        processes[number].Kill();
        Directory.Delete(FolderOf(number), recursive: true);
        int join = Array.IndexOf(arguments[number], "--raft-join");
        if (join < 0) arguments[number] = [.. arguments[number], "--raft-join", member];
        else arguments[number][join + 1] = member;
        return StartAsync(number, stop);
    }

    /// <summary>Waits until all nodes are voters that the leader hears from.</summary>
    public Task VotersAsync(CancellationToken stop) => Workbench.UntilAsync($"all nodes of {name} vote", null, async () =>
    {
        using JsonDocument? cluster = await ClusterAsync(await LeaderAsync(stop).ConfigureAwait(false), stop).ConfigureAwait(false);
        JsonElement[] members = [.. cluster!.RootElement[0].GetProperty("members").EnumerateArray()];
        return members.Length == processes.Length && members.All(member =>
            member.GetProperty("role").GetString() is "leader" or "voter" && member.GetProperty("reachable").ValueKind == JsonValueKind.True);
    }, stop);

    /// <summary>Returns the number of the node that says it leads.</summary>
    public async Task<int> LeaderAsync(CancellationToken stop)
    {
        int leader = -1;
        await Workbench.UntilAsync($"{name} has a leader", null, async () =>
        {
            for (int n = 0; n < processes.Length; n++)
            {
                if (processes[n].HasExited) continue;
                using JsonDocument? cluster = await ClusterAsync(n, stop).ConfigureAwait(false);
                if (cluster?.RootElement[0].GetProperty("leader").GetString() == Addresses[n]) leader = n;
            }

            return leader >= 0;
        }, stop).ConfigureAwait(false);
        return leader;
    }

    /// <summary>Returns the term that one node reports. Every election raises it.</summary>
    public async Task<ulong> TermAsync(int number, CancellationToken stop)
    {
        using JsonDocument? cluster = await ClusterAsync(number, stop).ConfigureAwait(false);
        return cluster?.RootElement[0].GetProperty("term").GetUInt64() ?? throw new CompareException($"{name}: node {number} says no term");
    }

    /// <summary>Returns a subject for the load tool. Callers start at the leader and follow it.</summary>
    public async Task<WireSubject> SubjectAsync(string what, KeySpace keys, int keyCount, CancellationToken stop)
    {
        int leader = await LeaderAsync(stop).ConfigureAwait(false);
        return new WireSubject(name, what, processes, new KeyWire(keys, Verification.Content, null), keyCount, [Addresses[leader]]);
    }

    private async Task<JsonDocument?> ClusterAsync(int number, CancellationToken stop)
    {
        using HttpResponseMessage answer = await http.GetAsync(new Uri($"http://{Addresses[number]}/cluster"), stop).ConfigureAwait(false);
        return answer.IsSuccessStatusCode ? JsonDocument.Parse(await answer.Content.ReadAsStringAsync(stop).ConfigureAwait(false)) : null;
    }
}
