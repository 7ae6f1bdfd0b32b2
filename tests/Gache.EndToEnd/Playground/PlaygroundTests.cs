using System.Net;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Playground;

/// <summary>Runs <c>./gache playground</c> with its nodes.</summary>
public sealed class PlaygroundTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_node_is_killed_and_started_again_by_its_number_and_q_ends_everything()
    {
        await using RunningPlayground playground = await RunningPlayground.StartServedAsync("--shards", "1", "--logs");
        using var http = new HttpClient();
        string page = $"http://127.0.0.1:{playground.FirstPort}/ui";
        string[] addresses = [.. playground.Lines.SkipWhile(line => !line.Contains("all slots are served,", StringComparison.Ordinal)).Where(line => line.Contains("127.0.0.1", StringComparison.Ordinal) && !line.StartsWith("node", StringComparison.Ordinal))];
        Assert.Contains(page, addresses[0], StringComparison.Ordinal); // before all other addresses
        Assert.Contains("<title>gache</title>", await http.GetStringAsync(new Uri(page), Cancel), StringComparison.Ordinal);
        await playground.WriteAsync(http, "greeting", "kept");
        int first = playground.ProcessOf(2);

        playground.Type("2");
        await playground.SaysAsync("killed; to start it again, type 2 and Enter");
        Assert.False(RunningPlayground.IsAlive(first));

        playground.Type("2");
        await playground.SaysAsync("node2 | process ", 2);
        Assert.NotEqual(first, playground.ProcessOf(2));
        await playground.ReadsAsync(http, 2, "greeting", "kept");

        playground.Type("4");
        await playground.SaysAsync("1 to 3 and Enter", 2);
        playground.Type("q");
        Assert.Equal(0, await playground.ExitAsync());
        playground.LeavesNoProcess();
        await playground.SaysAsync("stopped [503]", 3); // in good order, not killed
    }

    [Fact]
    public async Task R_shows_a_repair_after_which_the_shard_survives_another_death()
    {
        await using RunningPlayground playground = await RunningPlayground.StartServedAsync("--shards", "1");
        using var http = new HttpClient();
        await playground.WriteAsync(http, "greeting", "kept");
        await TypeUntilAsync(["size 3"], "cluster", "show", "--at", $"127.0.0.1:{playground.FirstPort}");

        playground.Type("r");
        await playground.SaysAsync("shard 1 has repaired itself");
        Assert.False(RunningPlayground.IsAlive(playground.ProcessOf(1)));
        await TypeUntilAsync(["may still fail: 1"], "cluster", "show", "--at", $"127.0.0.1:{playground.FirstPort + 3}");
        playground.Type("2");
        await playground.SaysAsync("type 2 and Enter");
        await playground.ReadsAsync(http, 4, "greeting", "kept");
        await playground.SaysAsync("node4 is ready");
        Assert.DoesNotContain(playground.Lines, line => line.Contains("Z info ", StringComparison.Ordinal));

        playground.Type("q");
        Assert.Equal(0, await playground.ExitAsync());
        playground.LeavesNoProcess();
    }

    /// <summary>Checks that this build's tool can read the pages of this build's server.</summary>
    [Fact]
    public async Task The_cluster_commands_work_with_real_nodes()
    {
        await using RunningPlayground playground = await RunningPlayground.StartServedAsync("--shards", "3", "--replicas", "1");
        string at = $"127.0.0.1:{playground.FirstPort + 2}";

        string[] parts =
        [
            "slots 0-5000 (5001)", "slots 5001-10000 (5000)", "slots 10001-16383 (6383)",
            .. Enumerable.Range(playground.FirstPort, 3).Select(port => $"  leader  127.0.0.1:{port}"),
        ];
        string shown = await TypeUntilAsync(parts, "cluster", "show", "--at", at);
        Assert.DoesNotContain("without an owner", shown, StringComparison.Ordinal);

        string first = $"127.0.0.1:{playground.FirstPort}";
        await TypeUntilAsync(["has 5001 slots and will have 0"], "cluster", "rebalance", "--drain", first, "--dry-run", "--at", at);

        playground.Type("q");
        Assert.Equal(0, await playground.ExitAsync());
    }

    /// <summary>The printed commands work, and clients without the key are refused.</summary>
    [Fact]
    public async Task A_secure_playground_answers_the_owner_of_its_key_and_nobody_else()
    {
        await using RunningPlayground playground = await RunningPlayground.StartServedAsync("--shards", "2", "--replicas", "1", "--secure");
        await playground.SaysAsync("gache cluster show --at ");
        string line = playground.Lines.First(line => line.Contains("gache cluster show", StringComparison.Ordinal)).Trim();
        string leader = $"  leader  127.0.0.1:{playground.FirstPort + 1}";
        await TypeUntilAsync([leader], line.Split(' ')[1..]);
        using var http = new HttpClient();
        using HttpResponseMessage refused = await http.GetAsync(new Uri($"http://127.0.0.1:{playground.FirstPort}/key/a"), Cancel);
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        playground.Type("q");
        Assert.Equal(0, await playground.ExitAsync());
    }

    [Theory]
    [InlineData(RunningPlayground.Interrupt, true)]
    [InlineData(RunningPlayground.Interrupt, false)]
    [InlineData(RunningPlayground.Terminate, false)]
    public async Task Ctrl_C_and_SIGTERM_leave_no_process_and_no_folder(int signal, bool isFromTerminal)
    {
        await using RunningPlayground playground = await RunningPlayground.StartServedAsync("--shards", "1", "--logs");
        string folder = FolderOf(playground);
        Assert.Equal(3, Directory.GetDirectories(folder).Length);

        if (isFromTerminal) playground.SignalGroup(signal);
        else playground.Signal(signal);

        Assert.Equal(0, await playground.ExitAsync());
        playground.LeavesNoProcess();
        Assert.Equal(3, playground.NodeProcesses.Count);
        Assert.False(Directory.Exists(folder));
        await playground.SaysAsync("stopped [503]", 3);
    }

    [Fact]
    public async Task A_playground_that_is_killed_with_SIGKILL_leaves_no_process()
    {
        string folder = Directory.CreateTempSubdirectory("gache-tool-").FullName;
        await using (RunningPlayground playground = await RunningPlayground.StartServedAsync("--shards", "1", "--folder", folder))
        {
            Assert.All(playground.NodeProcesses, id => Assert.True(RunningPlayground.IsAlive(id)));
            playground.Signal(RunningPlayground.KillSignal);
            await playground.UntilAsync("all nodes have ended", () => !playground.NodeProcesses.Any(RunningPlayground.IsAlive));
        }

        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_given_folder_stays_and_is_used_again()
    {
        string folder = Path.Combine(Directory.CreateTempSubdirectory("gache-tool-").FullName, "mine");
        using var http = new HttpClient();
        await using (RunningPlayground playground = await RunningPlayground.StartServedAsync("--shards", "1", "--replicas", "1", "--folder", folder))
        {
            await playground.WriteAsync(http, "a", "kept");
            playground.Type("q");
            Assert.Equal(0, await playground.ExitAsync());
        }

        await using (RunningPlayground playground = await RunningPlayground.StartServedAsync("--shards", "1", "--replicas", "1", "--folder", folder))
            await playground.ReadsAsync(http, 1, "a", "kept");

        Directory.Delete(Path.GetDirectoryName(folder)!, recursive: true);
    }

    [Fact]
    public async Task A_node_that_cannot_start_ends_the_playground_with_its_reason_shown()
    {
        string folder = Directory.CreateTempSubdirectory("gache-tool-").FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "node2"), "a file where a folder should be", Cancel);
        await using RunningPlayground playground = RunningPlayground.Start("--shards", "1", "--folder", folder);

        Assert.Equal(1, await playground.ExitAsync());
        playground.LeavesNoProcess();
        Assert.Contains(playground.Lines, line => line.StartsWith("node2 | gache: ", StringComparison.Ordinal));
        await playground.SaysAsync("node2 | exited with code 73");
        Directory.Delete(folder, recursive: true);
    }

    /// <summary>Runs a command until it shows all these texts, and returns its output. That run must succeed without a warning.</summary>
    /// <remarks>On a busy machine a shard may have no leader for a moment, and the command leaves out members that answer late.</remarks>
    private static Task<string> TypeUntilAsync(string[] texts, params string[] arguments) =>
        Wait.ForAsync($"the tool shows {string.Join(", ", texts)}", async () =>
        {
            await using var tool = new ChildProcess("tool", ServerBinary.Cli, arguments, Path.GetTempPath());
            int code = await tool.ExitAsync();
            if (!Array.TrueForAll(texts, tool.Output.Contains)) return null;
            Assert.Equal((0, ""), (code, string.Join('\n', tool.Errors.Lines)));
            return tool.Output.ToString();
        });

    /// <summary>Returns the folder that the first line names.</summary>
    private static string FolderOf(RunningPlayground playground) =>
        playground.Lines[0].Split(", in ")[1].Replace(" (removed at the end)", "", StringComparison.Ordinal);
}
