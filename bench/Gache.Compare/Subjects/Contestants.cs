using System.Globalization;
using System.Net.Sockets;
using System.Text.Json;
using Gache.Bench.Keys;
using Gache.Bench.Wire;
using Gache.Compare.Wires;

namespace Gache.Compare.Subjects;

/// <summary>Starts every contestant that is installed. For others it prints one line that says how to install them.</summary>
internal sealed class Contestants(Workbench bench, CompareOptions options, KeySpace keys, int keyCount)
{
    public const string Bare = "bare";
    public const string LimitOne = "limit1";
    public const string LimitThree = "limit3";
    public const string One = "gache1";
    public const string Three = "gache3";
    public const string Nine = "gache9";
    public const string EtcdThree = "etcd3";
    public const string EtcdJsonOne = "etcd1-json";
    public const string EtcdJsonThree = "etcd3-json";
    public const string EtcdGrpcOne = "etcd1-grpc";
    public const string EtcdGrpcThree = "etcd3-grpc";
    public const string Other = "other";
    public const string Valkey = "valkey";
    public const string Redis = "redis";
    public const string Garnet = "garnet";
    public const string BareRedis = "bare-redis";
    public const string LimitRedis = "limit-redis";

    private readonly List<ISubject> subjects = [];

    /// <summary>The number of followers that <see cref="LimitRedis"/> gets.</summary>
    public int FollowersOfLimitRedis { get; init; }

    /// <summary>Starts the selected contestants.</summary>
    public async Task<IReadOnlyList<ISubject>> StartAsync(CancellationToken stop)
    {
        if (options.Wants(Bare)) subjects.Add(await StartBareAsync(stop).ConfigureAwait(false));
        if (options.Wants(LimitOne)) subjects.Add(await StartLimitAsync(LimitOne, 0, "the highest speed that gache's way to serve can reach, one process: gache's HTTP, headers and store, and one log file; each POST synced", stop).ConfigureAwait(false));
        if (options.Wants(LimitThree)) subjects.Add(await StartLimitAsync(LimitThree, 2, "the same with two followers, each with store and log; each POST synced by two, each GET confirmed by one; no terms, no elections", stop).ConfigureAwait(false));
        if (options.Wants(One)) subjects.Add(await StartGacheAsync(One, 1, "gache, one node; each POST synced, each GET linearizable", stop).ConfigureAwait(false));
        if (options.Wants(Three)) subjects.Add(await StartGacheAsync(Three, 3, "gache, three nodes; each POST synced by two, each GET linearizable; asked at the leader", stop).ConfigureAwait(false));
        await StartEtcdAsync(EtcdJsonOne, EtcdGrpcOne, 1, stop).ConfigureAwait(false);
        await StartEtcdAsync(EtcdJsonThree, EtcdGrpcThree, 3, stop).ConfigureAwait(false);
        if (options.Wants(Valkey) || options.Wants(Redis)) await StartRedisAsync(stop).ConfigureAwait(false);
        if (options.Wants(Garnet)) await StartGarnetAsync(stop).ConfigureAwait(false);

        // Only redis-benchmark can ask these two.
        if (options.Only?.Contains(BareRedis) is true)
        {
            const string What = "Kestrel's connections alone, as gache uses them: one value in memory, nothing stored";
            subjects.Add(await StartBareRedisAsync(BareRedis, What, [], stop, "redis").ConfigureAwait(false));
        }

        if (options.Only?.Contains(LimitRedis) is true)
        {
            const string What = "the same connections, gache's store, and one log file with a thread of its own; each SET synced";
            string log = Path.Combine(bench.Folder, $"{LimitRedis}.log");
            (MeasuredServer[] copies, string ports) = StartFollowers(LimitRedis, FollowersOfLimitRedis);
            subjects.Add(await StartBareRedisAsync(LimitRedis, What, copies, stop, "limit-redis", log, ports, "-").ConfigureAwait(false));
        }

        return subjects;
    }

    /// <summary>Starts the baseline: a minimal API of ASP.NET Core with one value in memory.</summary>
    private async Task<ISubject> StartBareAsync(CancellationToken stop)
    {
        string address = bench.FreeAddress();
        MeasuredServer process = bench.Start(Bare, Workbench.Built("GACHE_COMPARE_BARE"), "--urls", $"http://{address}");
        await bench.AnswersAsync(process, $"http://{address}/key/k", stop).ConfigureAwait(false);
        // It returns one value for all keys, so only statuses and lengths can be verified.
        return new WireSubject(Bare, $"a bare minimal API of ASP.NET Core {Environment.Version}: `MapGet`, `MapPost`, one value in memory, nothing durable", [process], new KeyWire(keys, Verification.Length, null), keyCount, [address]);
    }

    /// <summary>Starts the limit server, which has HTTP, shared syncs, shared rounds and the store, and nothing else.</summary>
    private async Task<ISubject> StartLimitAsync(string name, int followers, string what, CancellationToken stop)
    {
        string program = Workbench.Built("GACHE_COMPARE_BARE");
        (MeasuredServer[] copies, string ports) = StartFollowers(name, followers);
        int port = bench.FreePort();
        MeasuredServer process = bench.Start(name, program, "limit", LogOf(name, port), ports, "--urls", $"http://{Workbench.Local(port)}");
        await ListensAsync(process, port, stop).ConfigureAwait(false);
        return new WireSubject(name, what, [process, .. copies], new KeyWire(keys, Verification.Content, null), keyCount, [Workbench.Local(port)]);
    }

    /// <summary>Starts the followers of a limit server. Returns them, and their ports as its argument.</summary>
    private (MeasuredServer[] Copies, string Ports) StartFollowers(string name, int count)
    {
        string program = Workbench.Built("GACHE_COMPARE_BARE");
        int[] ports = [.. Enumerable.Range(0, count).Select(_ => bench.FreePort())];
        MeasuredServer[] copies = [.. ports.Select(port => bench.Start(name, program, "follow", LogOf(name, port), Number(port), "-"))];
        return (copies, count == 0 ? "-" : string.Join(',', ports.Select(Number)));
    }

    private string LogOf(string name, int port) => Path.Combine(bench.Folder, $"{name}-{Number(port)}.log");

    private async Task<ISubject> StartGacheAsync(string name, int count, string what, CancellationToken stop)
    {
        GacheNodes nodes = await GacheNodes.StartAsync(bench, name, count, stop).ConfigureAwait(false);
        return await nodes.SubjectAsync(what, keys, keyCount, stop).ConfigureAwait(false);
    }

    private async Task StartEtcdAsync(string json, string grpc, int count, CancellationToken stop)
    {
        if (!options.Wants(json) && !options.Wants(grpc)) return;
        if (Installed(json, "etcd", "apt-get install etcd-server") is not { } program) return;

        (MeasuredServer[] processes, string[] clients) = await StartEtcdAsync(bench, json, program, count, stop).ConfigureAwait(false);
        string leader = clients[0];
        foreach (string client in clients) // etcd is fastest when clients ask its leader
        {
            using var nothing = new StringContent("{}");
            using HttpResponseMessage answer = await bench.Http.PostAsync(new Uri($"http://{client}/v3/maintenance/status"), nothing, stop).ConfigureAwait(false);
            using JsonDocument status = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(stop).ConfigureAwait(false));
            if (status.RootElement.GetProperty("leader").GetString() == status.RootElement.GetProperty("header").GetProperty("member_id").GetString()) leader = client;
        }

        string version = Workbench.FirstLine(program, "--version").Split(": ")[^1];
        string members = count == 1 ? "one member" : "three members, asked at the leader";
        if (options.Wants(json)) subjects.Add(new WireSubject(json, $"etcd {version}, {members}, its JSON gateway; each put synced, each range linearizable", processes, new EtcdJsonWire(keys), keyCount, [leader]));
        string overGrpc = $"etcd {version}, {members}, gRPC over four connections; each put synced, each range linearizable";
        if (options.Wants(grpc)) subjects.Add(new GrpcSubject(grpc, overGrpc, processes, keys, keyCount, leader));
    }

    /// <summary>Starts the members of one etcd cluster and returns their client addresses.</summary>
    /// <param name="bench">Starts the processes.</param>
    /// <param name="name">The name of the processes and their folders.</param>
    /// <param name="program">The path of etcd.</param>
    /// <param name="count">The number of members.</param>
    /// <param name="stop">Cancels the wait for the members.</param>
    public static async Task<(MeasuredServer[] Processes, string[] Clients)> StartEtcdAsync(Workbench bench, string name, string program, int count, CancellationToken stop)
    {
        string[] clients = [.. Enumerable.Range(0, count).Select(_ => bench.FreeAddress())];
        string[] peers = [.. Enumerable.Range(0, count).Select(_ => bench.FreeAddress())];
        string cluster = string.Join(',', peers.Select((peer, n) => string.Create(CultureInfo.InvariantCulture, $"m{n}=http://{peer}")));
        MeasuredServer[] processes =
        [
            .. clients.Select((client, n) => bench.Start(
                name, program, "--name", string.Create(CultureInfo.InvariantCulture, $"m{n}"),
                "--data-dir", Path.Combine(bench.Folder, string.Create(CultureInfo.InvariantCulture, $"{name}-{n}")), "--log-level", "error",
                "--listen-client-urls", $"http://{client}", "--advertise-client-urls", $"http://{client}", "--listen-peer-urls", $"http://{peers[n]}",
                "--initial-advertise-peer-urls", $"http://{peers[n]}", "--initial-cluster", cluster, "--initial-cluster-state", "new")),
        ];
        foreach ((MeasuredServer process, string client) in processes.Zip(clients)) await bench.AnswersAsync(process, $"http://{client}/health", stop).ConfigureAwait(false);
        return (processes, clients);
    }

    private async Task StartRedisAsync(CancellationToken stop)
    {
        RedisProgram[] programs = RedisProgram.FindAll();
        foreach (string name in ((string[])[Valkey, Redis]).Where(options.Wants))
        {
            if (Array.Find(programs, program => program.Name == name) is not { } found)
            {
                Console.Error.WriteLine($"bench/compare: {name} is left out, because it is not on the PATH. See bench/README.md");
                continue;
            }

            (MeasuredServer process, int port) = await found.StartAsync(bench, [], stop).ConfigureAwait(false);
            string what = $"{found.Title}, one process, `appendfsync always`: each SET synced";
            subjects.Add(new WireSubject(name, what, [process], new RespWire(keys), keyCount, [Workbench.Local(port)]));
        }
    }

    private async Task StartGarnetAsync(CancellationToken stop)
    {
        if (Installed(Garnet, "garnet-server", "dotnet tool install garnet-server --tool-path .gache-build/tools") is not { } program) return;
        int port = bench.FreePort();
        // Garnet's native disk access needs libraries that not every system has. .NET's file access works everywhere.
        MeasuredServer process = bench.Start(
            Garnet, program, "--port", Number(port), "--bind", "127.0.0.1", "--checkpointdir", Directory.CreateDirectory(Path.Combine(bench.Folder, Garnet)).FullName,
            "--aof", "--aof-commit-wait", "--memory", "1g", "--logger-level", "Error", "--device-type", "RandomAccess",
            // Each waiting SET blocks a thread of its pool. The pool grows so slowly that 64 callers would wait for most of a minute.
            "--minthreads", "512");
        await ListensAsync(process, port, stop).ConfigureAwait(false);
        string version = Workbench.FirstLine(program, "--version").Split('+')[0].Split(' ')[^1];
        subjects.Add(new WireSubject(Garnet, $"Garnet {version}, one process, append-only file, `--aof-commit-wait`: each SET waits for its write past the page cache (O_DIRECT), without a sync", [process], new RespWire(keys), keyCount, [Workbench.Local(port)]));
    }

    private async Task<ISubject> StartBareRedisAsync(
        string name, string what, MeasuredServer[] followers, CancellationToken stop, params string[] arguments)
    {
        int port = bench.FreePort();
        MeasuredServer process = bench.Start(name, Workbench.Built("GACHE_COMPARE_BARE"), [.. arguments, "--urls", $"http://{Workbench.Local(port)}"]);
        await ListensAsync(process, port, stop).ConfigureAwait(false);
        return new WireSubject(name, what, [process, .. followers], new RespWire(keys), keyCount, [Workbench.Local(port)]);
    }

    /// <summary>Returns the path of a contestant's program. If it is not installed, returns null and prints how to install it.</summary>
    public static string? Installed(string name, string program, string install)
    {
        string? path = Workbench.Find(program);
        if (path is null) Console.Error.WriteLine($"bench/compare: {name} is left out, because {program} is not installed. To install it: {install}");
        return path;
    }

    /// <summary>Waits until a server accepts connections.</summary>
    public static async Task ListensAsync(MeasuredServer process, int port, CancellationToken stop) =>
        await Workbench.UntilAsync($"{process.Name} listens", process, async () =>
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync("127.0.0.1", port, stop).ConfigureAwait(false);
            return true;
        }, stop).ConfigureAwait(false);

    private static string Number(int number) => number.ToString(CultureInfo.InvariantCulture);
}
