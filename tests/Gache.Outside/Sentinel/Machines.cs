using System.Net.NetworkInformation;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Sentinel;

/// <summary>Three machines. They share the loopback address, or each has a network namespace in which packets can be dropped.</summary>
internal sealed class Machines : IAsyncDisposable
{
    public static readonly int[] All = [0, 1, 2];

    private readonly List<ChildProcess> holders = [];

    /// <summary>Gives each machine a namespace, and joins them by a bridge. The test must have a network of its own.</summary>
    public async Task SeparateAsync()
    {
        bool isOwnNetwork = NetworkInterface.GetAllNetworkInterfaces()
            .All(one => one.Name == "lo" || one.GetIPProperties().UnicastAddresses.Count == 0);
        Assert.True(isOwnNetwork, "this test changes the network: start it with unshare --net");
        await RunAsync([], "ip link set lo up; ip link add trial type bridge; ip addr add 10.77.0.254/24 dev trial; ip link set trial up");
        foreach (int machine in All)
        {
            var holder = new ChildProcess("machine", "unshare", ["--net", "sh", "-c", "echo ready; exec cat"], "/");
            holders.Add(holder);
            await Wait.UntilAsync("the namespace is there", () => holder.Output.Lines.Contains("ready"));
            await RunAsync([], $"ip link add port{machine} up master trial type veth peer name eth0 netns {holder.Id}");
            await RunAsync(Enter(machine), $"ip link set lo up; ip addr add {HostOf(machine)}/24 dev eth0; ip link set eth0 up");
        }
    }

    public string HostOf(int machine) => holders.Count == 0 ? "127.0.0.1" : $"10.77.0.{machine + 1}";

    /// <summary>Returns the words that run a command on a machine.</summary>
    public string[] Enter(int machine) => holders.Count == 0 ? [] : ["nsenter", "--net", "--target", $"{holders[machine].Id}"];

    /// <summary>Drops a machine's packets from and to the other two, and if wanted those of the clients.</summary>
    public Task DropAsync(int machine, bool isForClientsToo)
    {
        Assert.NotEmpty(holders);
        string others = isForClientsToo ? "10.77.0.0/24" : "10.77.0.0/30";
        return RunAsync(Enter(machine), "nft 'add table ip cut; "
            + $"add chain ip cut i {{ type filter hook input priority 0; }}; add rule ip cut i iif eth0 ip saddr {others} drop; "
            + $"add chain ip cut o {{ type filter hook output priority 0; }}; add rule ip cut o oif eth0 ip daddr {others} drop'");
    }

    public Task ReconnectAsync(int machine) => RunAsync(Enter(machine), "nft delete table ip cut");

    public async ValueTask DisposeAsync()
    {
        if (holders.Count > 0) await RunAsync([], "for link in trial port0 port1 port2; do ip link delete $link; done");
        foreach (ChildProcess holder in holders) await holder.DisposeAsync();
    }

    private static async Task RunAsync(string[] enter, string script)
    {
        string[] line = [.. enter, "sh", "-ec", script];
        await using var shell = new ChildProcess("network", line[0], line[1..], "/");
        Assert.True(await shell.ExitAsync() == 0, $"{shell.Log}");
    }
}
