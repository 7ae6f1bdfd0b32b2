using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;

namespace Gache.EndToEnd.Deploy;

/// <summary>One node as a deployment file describes it.</summary>
/// <param name="Host">Its name in its network.</param>
/// <param name="Arguments">The arguments of its process.</param>
/// <param name="Environment">Its environment variables.</param>
internal sealed record DeployedNode(string Host, string[] Arguments, Dictionary<string, string> Environment);

/// <summary>
/// Runs the nodes of a deployment file as processes on this machine. Each node gets a loopback address for its name, so it can keep the
/// ports of the file. A wildcard is replaced by that address, and each volume by a folder. A node listens only there.
/// </summary>
internal sealed class DeployedNodes : IAsyncDisposable
{
    private static readonly string[] SharedVolumes = ["/backups", "/login", "/certs", "/backup-user", "/passwords"];

    private readonly TestFolder folder = new();
    private readonly DeployedNode[] nodes;
    private readonly int apiPort;
    private readonly string? keyPath;
    private readonly string network = string.Create(CultureInfo.InvariantCulture, $"127.{Random.Shared.Next(1, 255)}.{Random.Shared.Next(256)}");
    private readonly List<ChildProcess> processes = [];

    /// <param name="nodes">The nodes.</param>
    /// <param name="apiPort">The port of their API.</param>
    /// <param name="keyPath">Where the file has the cluster's key; null if it has none.</param>
    /// <param name="password">The password with which <see cref="Client"/> logs in.</param>
    public DeployedNodes(IEnumerable<DeployedNode> nodes, int apiPort, string? keyPath = null, string? password = null)
    {
        this.keyPath = keyPath;
        ClusterKey? key = keyPath is null ? null : ClusterKey.Create();
        Client = new Client(key: key, token: password);
        if (key is not null) File.WriteAllText(folder["cluster.key"], key.ToSecretPem());
        (this.nodes, this.apiPort) = ([.. nodes], apiPort);
        foreach (DeployedNode node in this.nodes) Directory.CreateDirectory(folder[node.Host]);
        foreach (string volume in SharedVolumes) Directory.CreateDirectory(folder.Path + volume);
    }

    public Client Client { get; }

    public string Url(int node) => $"http://{Address(node)}:{apiPort}";

    /// <summary>Replaces names, addresses and folders in a text of the file by those of this machine.</summary>
    public string Here(int node, string text)
    {
        if (text == keyPath) return folder["cluster.key"];
        text = text == "::" ? Address(node) : text.Replace("[::]", Address(node), StringComparison.Ordinal);
        foreach (string volume in SharedVolumes) text = text.Replace(volume, folder.Path + volume, StringComparison.Ordinal);

        // Only whole words are names: a random id or directory may contain "db2", too.
        for (int i = 0; i < nodes.Length; i++) text = Regex.Replace(text, $@"\b{Regex.Escape(nodes[i].Host)}\b", Address(i));
        return text.Replace("0.0.0.0", Address(node), StringComparison.Ordinal).Replace("/data", folder[nodes[node].Host], StringComparison.Ordinal);
    }

    /// <summary>Starts all nodes at once and waits until they are ready.</summary>
    /// <param name="init">As for <see cref="StartMoreAsync"/>.</param>
    public async Task StartAsync(Func<Task<int>>? init = null)
    {
        foreach (ChildProcess stopped in processes) await stopped.DisposeAsync();
        processes.Clear();
        await StartMoreAsync(nodes.Length, init);
    }

    /// <summary>Starts the next nodes at once and waits until they are ready.</summary>
    /// <param name="count">How many.</param>
    /// <param name="init">Runs <c>gache cluster init</c> while they start, and returns its exit code; null if they need none.</param>
    public async Task StartMoreAsync(int count, Func<Task<int>>? init = null)
    {
        int first = processes.Count;
        for (int i = first; i < first + count; i++) processes.Add(Start(i));
        if (init is not null) Assert.Equal(0, await init());
        for (int i = first; i < processes.Count; i++) await IsReadyAsync(i);
    }

    /// <summary>Starts a stopped node with another line, and waits until it is ready.</summary>
    public async Task StartAgainAsync(int node, DeployedNode changed)
    {
        await processes[node].DisposeAsync();
        nodes[node] = changed;
        processes[node] = Start(node);
        await IsReadyAsync(node);
    }

    /// <summary>Runs a command of the file, such as a health check, and returns its exit code.</summary>
    public async Task<int> RunAsync(int node, string[] command, Dictionary<string, string>? variables = null)
    {
        Dictionary<string, string> environment = variables?.ToDictionary(one => one.Key, one => Here(node, one.Value)) ?? [];
        environment["PATH"] = $"{Path.GetDirectoryName(ServerBinary.Path)}:{Environment.GetEnvironmentVariable("PATH")}";
        IEnumerable<string> arguments = command[1..].Select(argument => Here(node, argument));
        await using var process = new ChildProcess("command", command[0], arguments, folder.Path, environment);
        return await process.ExitAsync();
    }

    /// <summary>Starts all nodes, and runs a guide's <c>gache cluster init</c> as if in the first container.</summary>
    /// <param name="guide">The path of the guide in the repository. It has the command once with a login and once without, at most.</param>
    public Task StartWithInitAsync(string guide)
    {
        const string Init = " gache cluster init ";
        string line = Assert.Single(
            File.ReadLines(Path.Combine(ServerBinary.Root, guide)),
            one => one.Contains(Init, StringComparison.Ordinal) && one.Contains("--as", StringComparison.Ordinal) == (keyPath is not null));
        string[] command = [ServerBinary.Path, "cluster", "init", .. line.Split(Init)[1].Split(' ')];
        return StartMoreAsync(nodes.Length, () => RunAsync(0, command, nodes[0].Environment));
    }

    /// <summary>
    /// Writes through each node and reads through every other one without following redirects. Any node must take any request.
    /// </summary>
    public async Task AllServeAsync()
    {
        for (int i = 0; i < nodes.Length; i++)
        {
            string key = $"{nodes[i].Host}-key";
            await AnsweredAsync(HttpMethod.Post, i, key, "v");
            for (int j = 0; j < nodes.Length; j++) Assert.Equal("v", (await AnsweredAsync(HttpMethod.Get, j, key)).Text);
        }
    }

    /// <summary>
    /// Waits until every node reports the same single shard with this many voters. Members become voters one after the other.
    /// </summary>
    public Task OneShardAsync(int voters) => Wait.UntilAsync($"all are one shard of {voters} voters", async () =>
    {
        HashSet<(string?, int)> shards = [];
        for (int i = 0; i < nodes.Length; i++)
        {
            JsonElement cluster = (await Wait.ForAnswerAsync(() => Client.SendAsync(HttpMethod.Get, $"{Url(i)}/cluster"))).Json;
            shards.UnionWith(cluster.EnumerateArray().Select(shard => (
                shard.GetProperty("shard").GetString(),
                shard.GetProperty("members").EnumerateArray().Count(member => member.GetProperty("role").GetString() is "leader" or "voter"))));
        }

        return shards.Count == 1 && shards.Single().Item2 == voters;
    });

    /// <summary>Waits until a node knows so many shards with a leader. Returns the number of slots of each.</summary>
    public async Task<int[]> SlotsOfShardsAsync(int node, int count)
    {
        JsonElement[] shards = [];
        await Wait.UntilAsync($"there are {count} shards", async () =>
        {
            shards = [.. (await Wait.ForAnswerAsync(() => Client.SendAsync(HttpMethod.Get, $"{Url(node)}/cluster"))).Json.EnumerateArray()];
            return shards.Count(shard => shard.GetProperty("leader").GetString() != "") == count;
        });
        return [.. shards.Select(shard => shard.GetProperty("slots").EnumerateArray().Sum(CountSlots))];

        static int CountSlots(JsonElement range) => range[1].GetInt32() - range[0].GetInt32() + 1;
    }

    /// <summary>Kills a node for good.</summary>
    public Task KillAsync(int node) => processes[node].KillAsync();

    /// <summary>Checks the logs of the running nodes with <see cref="CalmLog"/>.</summary>
    public Task CheckLogsAsync() => Task.WhenAll(processes.Where(process => !process.HasExited).Select(CalmLog.CheckAsync));

    /// <summary>Sends SIGTERM to a node and returns its exit code.</summary>
    public Task<int> StopAsync(int node)
    {
        processes[node].Send(UnixSignal.Terminate);
        return processes[node].ExitAsync();
    }

    /// <summary>Sends SIGTERM to all nodes and returns their exit codes.</summary>
    public async Task<int[]> StopAsync(TimeSpan within)
    {
        foreach (ChildProcess process in processes) process.Send(UnixSignal.Terminate);
        return await Task.WhenAll(processes.Select(process => process.ExitAsync(within)));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess process in processes) await process.DisposeAsync();
        Client.Dispose();
        folder.Dispose();
    }

    private ChildProcess Start(int node) => new(
        nodes[node].Host,
        ServerBinary.Path,
        nodes[node].Arguments.Select(argument => Here(node, argument)),
        folder.Path,
        new Dictionary<string, string>(nodes[node].Environment.ToDictionary(one => one.Key, one => Here(node, one.Value)))
        {
            ["GACHE_LISTEN"] = Address(node), // this machine has all loopback addresses, so each entry of a list would fit
        });

    private string Address(int node) => string.Create(CultureInfo.InvariantCulture, $"{network}.{node + 1}");

    private Task IsReadyAsync(int node) => Wait.UntilAsync($"{nodes[node].Host} is ready", async () =>
    {
        if (processes[node].HasExited) throw new InvalidOperationException($"{nodes[node].Host} ended with {await processes[node].ExitAsync()}:\n{processes[node].Log}");
        return (await Client.SendAsync(HttpMethod.Get, $"{Url(node)}/readyz")).Status == 200;
    });

    private Task<Answer> AnsweredAsync(HttpMethod method, int node, string key, string? value = null) => Wait.ForAsync($"{method} of {key} through {nodes[node].Host}", async () =>
    {
        Answer answer = await Client.SendAsync(method, $"{Url(node)}/key/{key}", value is null ? null : Encoding.UTF8.GetBytes(value));
        return answer.Status == 200 ? answer : null;
    });
}
