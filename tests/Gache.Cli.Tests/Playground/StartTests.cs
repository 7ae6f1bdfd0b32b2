using System.Net;
using System.Net.Sockets;
using Gache.Cli.Playground;
using Xunit;

namespace Gache.Cli.Tests.Playground;

/// <summary>Checks what a playground refuses and says at its start. <c>Gache.EndToEnd</c> runs playgrounds with their nodes.</summary>
public sealed class StartTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_folder_is_not_used_for_another_number_of_nodes()
    {
        string folder = Directory.CreateTempSubdirectory("gache-tool-").FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "playground"), "--shards 1 --replicas 3\n", Cancel);

        Said said = await Words.TypeAsync("playground", "--server", BuiltPrograms.Server, "--shards", "2", "--folder", folder);

        Assert.Equal(64, said.ExitCode);
        Assert.Contains($"{folder} was created with --shards 1 --replicas 3", said.Errors, StringComparison.Ordinal);
        Assert.Equal(["playground"], Directory.GetFileSystemEntries(folder).Select(Path.GetFileName));
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_port_that_was_asked_for_and_is_taken_is_exit_code_69()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;

        Said said = await Words.TypeAsync("playground", "--server", BuiltPrograms.Server, "--port", $"{port}");

        Assert.Equal(69, said.ExitCode);
        Assert.Contains($"port {port} is in use", said.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("2026-01-31 12:00:00.000Z info  elected leader: term 4 [103]", true)]
    [InlineData("2026-01-31 12:00:00.000Z debug a thing", true)]
    [InlineData("2026-01-31 12:00:00.000Z warn  a thing with info in it", false)]
    [InlineData("2026-01-31 12:00:00.000Z error a thing", false)]
    [InlineData("gache: the data directory is a file", false)]
    [InlineData("", false)]
    public void Lines_below_a_warning_are_routine(string line, bool isRoutine) => Assert.Equal(isRoutine, NodeLine.IsRoutine(line));

    [Fact]
    public void Nodes_that_are_not_ready_are_listed_in_one_line()
    {
        (string Name, string Reason)[] nodes = [.. Enumerable.Range(1, 5).Select(n => ($"node{n}", "does not answer"))];
        Assert.Equal(
            "still starting after 12 s, which is normal on a busy machine: "
            + "waiting for node1 (does not answer), node2 (does not answer), node3 (does not answer) and 2 more",
            PlaygroundLoop.Waiting(TimeSpan.FromSeconds(12), nodes));
        Assert.EndsWith(
            "waiting for node1 (does not answer)", PlaygroundLoop.Waiting(TimeSpan.FromSeconds(12), nodes[..1]), StringComparison.Ordinal);
    }
}
