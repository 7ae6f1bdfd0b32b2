using System.Globalization;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Whole servers in this process, with real folders and cluster ports. A node keeps its ports and its folder.</summary>
internal sealed class ServerGroup : IAsyncDisposable
{
    private const int MaxNodes = 4;

    private readonly string folder = Directory.CreateTempSubdirectory("gache-test-").FullName;
    private readonly int[] ports = [.. Enumerable.Range(0, 3 * MaxNodes).Select(static _ => Ports.Free())];
    private readonly List<ProcessTests.Run> runs = [];

    public string Api(int node) => AddressOf(ports[node]);

    public string Cluster(int node) => AddressOf(ports[MaxNodes + node]);

    public string Raft(int node) => AddressOf(ports[(2 * MaxNodes) + node]);

    public string FolderOf(int node) => Path.Combine(folder, node.ToString(CultureInfo.InvariantCulture));

    /// <summary>Starts a node. Node 0 founds the cluster, and the others look for it there.</summary>
    public ProcessTests.Run Start(int node, params string[] options)
    {
        string[] members = node == 0 ? [] : ["--cluster-members", Cluster(0)];
        string port = ports[MaxNodes + node].ToString(CultureInfo.InvariantCulture);
        return StartWithoutClusterPort(node, ["--cluster-port", port, .. members, .. options]);
    }

    /// <summary>Starts a node that has only these options to find others.</summary>
    public ProcessTests.Run StartWithoutClusterPort(int node, params string[] options)
    {
        runs.Add(new(ports[node], FolderOf(node), ["--request-timeout", "30s", .. options])); // for a busy machine
        return runs[^1];
    }

    /// <summary>Starts two shards of one node. The first has the tag <c>b</c> (slot 3300), the second <c>a</c> (slot 15495).</summary>
    public async Task StartTwoShardsAsync(params string[] options)
    {
        ProcessTests.Run[] both =
            [Start(0, ["--cluster-slot", "0-8191", .. options]), Start(1, ["--cluster-slot", "8192-16383", .. options])];
        foreach (ProcessTests.Run run in both)
        {
            await run.IsReadyAsync();
            await Polling.UntilAsync(async () =>
            {
                using HttpResponseMessage answer =
                    await run.Client.GetAsync("/readyz?scope=cluster", TestContext.Current.CancellationToken);
                return answer.IsSuccessStatusCode;
            });
        }
    }

    public Task<RespClient> ConnectAsync(int node) => RespClient.OpenAsync(ports[node]);

    /// <summary>Moves a slot with <c>gache cluster move</c>, and returns what the command prints.</summary>
    public async Task<string> MoveAsync(string slot, int to, string consent = "--yes")
    {
        using var output = new StringWriter();
        int exitCode = await TypedCommand.RunAsync(["cluster", "move", slot, "--to", Api(to), consent, "--at", Api(0)], output, output);
        Assert.True(exitCode == 0, output.ToString());
        return output.ToString();
    }

    /// <summary>Stops all nodes. They keep their folders.</summary>
    public Task StopAllAsync() => Task.WhenAll(runs.Select(static run => run.StopAsync()));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(runs.Select(static run => run.DisposeAsync().AsTask()));
        Directory.Delete(folder, recursive: true);
    }

    private static string AddressOf(int port) => $"127.0.0.1:{port}";
}
