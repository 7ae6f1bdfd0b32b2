using System.Globalization;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Runs <c>./gache cluster replace</c> as an operator does, while clients write.</summary>
public sealed class ReplaceMemberTests
{
    private const int Removed = 77;

    /// <summary>What the command says in an election or a slow moment. The same line then continues.</summary>
    private static readonly string[] Passing =
    [
        "(no-leader)", "(no-quorum)", "(leadership-lost)", "(superseded)", "(timeout)", "(queue-timeout)", "(partly-done)", "(change-under-way)", "is not replaced yet",
    ];

    /// <summary>
    /// The leader's machine is lost with its disk. The same line is typed too early, again when the new node runs, and once more.
    /// </summary>
    [Fact]
    public async Task A_leader_that_is_gone_for_good_is_replaced_under_writes_and_nothing_is_lost()
    {
        await using Shard shard = await Shard.StartAsync();
        await using var writers = new Writers(shard.Nodes);
        await writers.GoOnAsync();
        Node dead = await shard.LeaderAsync();
        string deadId = await IdOfAsync(dead);
        await dead.Process.KillAsync();
        Directory.Delete(dead.Folder, recursive: true);
        Node[] alive = [.. shard.Running];
        await shard.LeaderAsync();
        await using var fresh = new Node("node4", shard.Folder["node4"], alive[1].Api) { From = shard.Folder.Path };
        string[] line = ["cluster", "replace", deadId, "--with", string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{fresh.RaftPort}"), "--at", alive[0].Api, "--yes"];

        (int early, string _, string why) = await TypeUntilTakenAsync(shard.Folder.Path, line);
        Assert.Equal(1, early);
        Assert.Contains("not-reachable", why, StringComparison.Ordinal);
        await writers.GoOnAsync();

        fresh.Start();
        (int code, string output, string errors) = await TypeUntilTakenAsync(shard.Folder.Path, line, "not-reachable");
        Assert.True(code == 0, output + errors);
        Assert.Equal("replaced", States(output)[^1]);
        await writers.GoOnAsync();

        Node[] members = [.. alive, fresh];
        await VotersAsync(alive[0], members);
        (int again, string nothing, _) = await TypeAsync(shard.Folder.Path, line);
        Assert.Equal(0, again);
        Assert.Contains("there is nothing to do", nothing, StringComparison.Ordinal);

        await fresh.ReadyAsync();
        await writers.VerifyAsync(shard, alive[0], members);
    }

    /// <summary>
    /// The command ends after it added the new member, as by Ctrl-C. The old member is alive and stays until the line is typed again there.
    /// </summary>
    [Fact]
    public async Task An_interrupted_replacement_is_finished_when_the_command_is_typed_again_even_at_the_node_to_remove()
    {
        await using Shard shard = await Shard.StartAsync();
        await using var writers = new Writers(shard.Nodes);
        Node old = shard.Nodes[2];
        string oldId = await IdOfAsync(old);
        await using Node fresh = shard.Another("node4");
        string[] line = ["cluster", "replace", old.Api, "--with", string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{fresh.RaftPort}"), "--at", old.Api, "--yes"];

        // The paused new node does not catch up, so the command waits.
        fresh.Start();
        await Wait.UntilAsync("it is a member", async () => (await MembersAsync(old)).Any(member => member.GetProperty("apiAddr").GetString() == fresh.Api));
        fresh.Process.Send(UnixSignal.Stop);
        await Wait.UntilAsync("the leader no longer hears it", async () =>
            (await MembersAsync(await shard.LeaderAsync())).Any(member => member.GetProperty("apiAddr").GetString() == fresh.Api && member.GetProperty("reachable").ValueKind is JsonValueKind.False));
        await using (var typed = new ChildProcess("operator", ServerBinary.Cli, line, shard.Folder.Path))
        {
            await Wait.UntilAsync("it reports its progress", () => Task.FromResult(typed.Output.Contains("\"state\":")));
            typed.Send(UnixSignal.Interrupt);
            Assert.Equal(1, await typed.ExitAsync());
            Assert.Contains("run the same command again to continue", typed.Errors.ToString(), StringComparison.Ordinal);
        }

        fresh.Process.Send(UnixSignal.Continue);
        Assert.Contains(await MembersAsync(shard.First), member => member.GetProperty("id").GetString() == oldId);
        await writers.GoOnAsync();

        (int code, string output, string errors) = await TypeUntilTakenAsync(shard.Folder.Path, line, "not-reachable");
        Assert.True(code == 0, output + errors);
        Assert.Equal(Removed, await old.Process.ExitAsync());
        Assert.Single(old.Process.Errors.Lines, one => one.Contains("must exit (Removed)", StringComparison.Ordinal));
        Node[] members = [shard.Nodes[0], shard.Nodes[1], fresh];
        await VotersAsync(shard.First, members);
        await writers.GoOnAsync();
        await writers.VerifyAsync(shard, shard.First, members);
    }

    /// <summary>The operator asks a node of another shard, which knows the members only from gossip.</summary>
    [Fact]
    public async Task The_command_also_works_at_a_node_of_another_shard()
    {
        using var folder = new TestFolder();
        string[] ports = [.. Enumerable.Range(0, 3).Select(_ => Ports.Free().ToString(CultureInfo.InvariantCulture))];
        string[] Cluster(int n, string slots) => ["--cluster-port", ports[n], "--cluster-slot", slots, .. n == 0 ? [] : new[] { "--cluster-members", $"127.0.0.1:{ports[0]}" }];
        await using var asked = new Node("asked", folder["asked"], null, Cluster(0, "0-8000")) { From = folder.Path, HasRaft = false };
        await using var old = new Node("old", folder["old"], null, Cluster(1, "8001-16383")) { From = folder.Path };
        await using var fresh = new Node("fresh", folder["fresh"], old.Api, Cluster(2, "8001-16383")) { From = folder.Path };
        await asked.StartReadyAsync();
        await old.StartReadyAsync();
        await Wait.UntilAsync("a key is written", async () => (await asked.Client.FollowAsync(HttpMethod.Post, asked.Key("{b}"), "v"u8.ToArray())).Status == 200);
        string[] line = ["cluster", "replace", old.Api, "--with", string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{fresh.RaftPort}"), "--at", asked.Api, "--yes"];
        await Wait.UntilAsync("the asked node knows it", async () => (await asked.Client.SendAsync(HttpMethod.Get, $"{asked.Url}/cluster")).Text.Contains(old.Api, StringComparison.Ordinal));

        fresh.Start();
        (int code, string output, string errors) = await TypeUntilTakenAsync(folder.Path, line, "not-reachable");

        Assert.True(code == 0, output + errors);
        Assert.Equal(Removed, await old.Process.ExitAsync());
        await VotersAsync(fresh, [fresh]);
        await Wait.UntilAsync("the key is there", async () => (await asked.Client.FollowAsync(HttpMethod.Get, asked.Key("{b}"))).Text == "v");
    }

    private static async Task<(int Code, string Output, string Errors)> TypeAsync(string folder, string[] line)
    {
        await using var typed = new ChildProcess("operator", ServerBinary.Cli, line, folder);
        int code = await typed.ExitAsync(TimeSpan.FromSeconds(60));
        return (code, typed.Output.ToString(), typed.Errors.ToString());
    }

    /// <summary>Repeats the command as a person would, while it fails for a reason that passes, or for one of these.</summary>
    private static async Task<(int Code, string Output, string Errors)> TypeUntilTakenAsync(string folder, string[] line, params string[] reasons)
    {
        (int Code, string Output, string Errors) last = default;
        await Wait.UntilAsync("the cluster takes it", async () =>
        {
            last = await TypeAsync(folder, line);
            return !Passing.Concat(reasons).Any(reason => last.Errors.Contains(reason, StringComparison.Ordinal));
        }, TimeSpan.FromMinutes(2));
        return last;
    }

    private static string[] States(string output) =>
        [.. output.Split('\n').Where(one => one.StartsWith('{')).Select(one => JsonElement.Parse(one).GetProperty("state").GetString()!)];

    /// <summary>Returns the members of a node's own shard, as it reports them.</summary>
    private static async Task<JsonElement[]> MembersAsync(Node node)
    {
        Answer answer = await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/cluster");
        IEnumerable<JsonElement[]> shards = answer.Status == 200 ? answer.Json.EnumerateArray().Select(shard => shard.GetProperty("members").EnumerateArray().ToArray()) : [];
        return shards.FirstOrDefault(members => members.Any(member => member.GetProperty("apiAddr").GetString() == node.Api)) ?? [];
    }

    private static async Task<string> IdOfAsync(Node node) =>
        (await MembersAsync(node)).Single(member => member.GetProperty("apiAddr").GetString() == node.Api).GetProperty("id").GetString()!;

    /// <summary>Waits until one member reports exactly these members, all as voters.</summary>
    private static Task VotersAsync(Node asked, Node[] nodes) => Wait.UntilAsync($"{string.Join(", ", nodes.Select(node => node.Name))} are the voters", async () =>
    {
        JsonElement[] members = await MembersAsync(asked);
        return members.Select(member => member.GetProperty("apiAddr").GetString()!).Order().SequenceEqual(nodes.Select(node => node.Api).Order())
            && members.All(member => member.GetProperty("role").GetString() is "leader" or "voter");
    });
}
