using System.Net;
using System.Net.Sockets;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Sentinel;

/// <summary>A store with a server and a Sentinel on each of three machines. The master's name is <c>queues</c>.</summary>
internal abstract class SentinelStore(Machines machines) : IAsyncDisposable
{
    public const string Password = "password-of-the-trial";

    private readonly TestFolder folder = new();
    private readonly List<(int Machine, ChildProcess Process)> processes = [];

    public Machines Machines => machines;

    public IPEndPoint[] Servers { get; } = NewAddresses(machines);

    public IPEndPoint[] Sentinels { get; } = NewAddresses(machines);

    /// <summary>Returns the reply to a command whose words have no spaces, or nothing if the connection fails.</summary>
    public static async Task<string> AskAsync(IPEndPoint address, string command)
    {
        try
        {
            using RespClient client = await RespClient.OpenAsync(address);
            return (await client.AskLinesAsync($"AUTH {Password}", command))[1];
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return "";
        }
    }

    /// <summary>Starts the processes of some machines, and waits until the store could lose any machine.</summary>
    public async Task StartAsync(params int[] started)
    {
        foreach (int machine in started)
        {
            string own = Directory.CreateDirectory(folder[$"{machine}"]).FullName;
            foreach (string[] command in CommandsOf(machine, own))
            {
                string[] line = [.. machines.Enter(machine), .. command];
                processes.Add((machine, new ChildProcess($"machine {machine}", line[0], line[1..], own) { HasNoChildren = true }));
            }
        }

        foreach (int machine in Machines.All)
        {
            await Wait.UntilAsync($"machine {machine} is ready for a failover", async () =>
                Count(await AskAsync(Sentinels[machine], "SENTINEL SENTINELS queues"), "\"flags\" \"sentinel\"") == 2
                && await IsReadyAsync(machine));
        }
    }

    public void Send(int machine, UnixSignal signal)
    {
        foreach (ChildProcess process in RunningOn(machine)) process.Send(signal);
    }

    public Task StopAsync(int machine)
    {
        Send(machine, UnixSignal.Terminate);
        return Task.WhenAll(RunningOn(machine).Select(process => process.ExitAsync()));
    }

    /// <summary>Waits until the Sentinels of these machines name the same one of them as the master, and returns it.</summary>
    public async Task<int> MasterAmongAsync(int[] living)
    {
        int[] named = [];
        await Wait.UntilAsync("the Sentinels agree on a master", async () =>
        {
            string[] replies =
                await Task.WhenAll(living.Select(one => AskAsync(Sentinels[one], "SENTINEL GET-MASTER-ADDR-BY-NAME queues")));
            named = [.. living.Where(one => replies.All(reply => reply == $"[\"{Servers[one].Address}\" \"{Servers[one].Port}\"]"))];
            return named.Length == 1;
        });
        return named[0];
    }

    public async ValueTask DisposeAsync()
    {
        foreach ((_, ChildProcess process) in processes) await process.DisposeAsync();
        folder.Dispose();
    }

    protected static IPEndPoint[] NewAddresses(Machines of) =>
        [.. Machines.All.Select(machine => new IPEndPoint(IPAddress.Parse(of.HostOf(machine)), Ports.Free()))];

    protected static int Count(string text, string part) => text.AsSpan().Count(part);

    protected abstract string[][] CommandsOf(int machine, string ownFolder);

    protected abstract Task<bool> IsReadyAsync(int machine);

    private ChildProcess[] RunningOn(int machine) =>
        [.. processes.Where(one => one.Machine == machine && !one.Process.HasExited).Select(one => one.Process)];
}

/// <summary>Three nodes, with the default of every time.</summary>
internal sealed class GacheWithSentinels(Machines machines) : SentinelStore(machines)
{
    private readonly IPEndPoint[] raft = NewAddresses(machines);

    public override string ToString() => "gache";

    protected override string[][] CommandsOf(int machine, string ownFolder) =>
    [
        [
            ServerBinary.Path, "--listen", $"{Servers[machine].Address}", "-p", $"{Servers[machine].Port}",
            "--raft-addr", $"{raft[machine]}", "--raft-join", string.Join<IPEndPoint>(',', Servers), "--insecure-cluster",
            "--sentinel-port", $"{Sentinels[machine].Port}", "--sentinel-name", "queues", "--requirepass", Password,
        ],
    ];

    protected override async Task<bool> IsReadyAsync(int machine)
    {
        if (await AskAsync(Servers[machine], "PING") != "PONG") return false;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Authorization = new("Bearer", Password);
        return Count(await http.GetStringAsync(new Uri($"http://{Servers[machine]}/cluster")), "\"voter\"") == 2;
    }
}

/// <summary>The control: a primary, two replicas and three Sentinels. docs/queues.md gives the reasons for the settings.</summary>
internal sealed class ValkeyWithSentinels(Machines machines) : SentinelStore(machines)
{
    public override string ToString() => "Valkey";

    protected override string[][] CommandsOf(int machine, string ownFolder)
    {
        string primary = $"{Servers[0].Address} {Servers[0].Port}";
        string[] common = [$"bind {Servers[machine].Address}", $"requirepass {Password}"];
        File.WriteAllLines(Path.Combine(ownFolder, "server.conf"),
        [
            .. common, $"port {Servers[machine].Port}", $"masterauth {Password}", "appendonly yes", "appendfsync always", "save \"\"",
            "repl-diskless-sync-delay 0", machine == 0 ? "" : $"replicaof {primary}",
        ]);
        File.WriteAllLines(Path.Combine(ownFolder, "sentinel.conf"),
        [
            .. common, $"port {Sentinels[machine].Port}", $"sentinel monitor queues {primary} 2", $"sentinel auth-pass queues {Password}",
            "sentinel down-after-milliseconds queues 1000", "sentinel failover-timeout queues 5000", "sentinel parallel-syncs queues 2",
        ]);
        return [["valkey-server", "server.conf"], ["valkey-server", "sentinel.conf", "--sentinel"]];
    }

    protected override async Task<bool> IsReadyAsync(int machine)
    {
        string replicas = await AskAsync(Sentinels[machine], "SENTINEL REPLICAS queues");
        return Count(replicas, "\"flags\" \"slave\"") == 2 && Count(replicas, "\"master-link-status\" \"ok\"") == 2;
    }
}
