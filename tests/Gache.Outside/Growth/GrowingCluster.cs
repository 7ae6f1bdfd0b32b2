using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Growth;

/// <summary>A shard of three nodes with a password, which gets further shards and loses them as docs/grow.md says.</summary>
internal sealed class GrowingCluster : IAsyncDisposable
{
    public const string Password = "password-of-the-trial";

    private static readonly TimeSpan MoveTimeout = TimeSpan.FromMinutes(20);

    private readonly TestFolder folder = new();
    private readonly List<Node[]> shards = [];

    /// <summary>The nodes of the first shard. Clients know only these.</summary>
    public Node[] OldNodes => shards[0];

    /// <summary>The nodes of the shard that was added last.</summary>
    public Node[] NewNodes => shards[^1];

    public string Folder => folder.Path;

    /// <summary>Starts three nodes, and waits until all of them vote. Each shard but the first gets <c>--add-to</c>.</summary>
    /// <param name="optionsOf">Returns further options of the node with a number from 0 to 2.</param>
    public async Task AddShardAsync(Func<int, string[]> optionsOf)
    {
        Node[] nodes = [.. Enumerable.Range(3 * shards.Count + 1, 3).Select(n => new Node($"db{n}", folder[$"db{n}"]))];
        string[] addTo = shards.Count == 0 ? [] : ["--add-to", OldNodes[0].Api];
        string list = string.Join(',', nodes.Select(node => node.Api));
        shards.Add(nodes);
        foreach ((int number, Node node) in nodes.Index())
        {
            node.More = ["--raft-join", list, "--requirepass", Password, .. addTo, .. optionsOf(number)];
            node.Start();
        }

        await ReadyAsync(shards.Count - 1);
    }

    /// <summary>Types <c>gache cluster … --yes</c>, and returns the exit code and the output.</summary>
    public Task<(int Code, string Output)> TypeAsync(params string[] words) => RunAsync(["cluster", .. words, "--yes"]);

    /// <summary>Runs a command of <c>gache</c> as the administrator, and returns the exit code and the output.</summary>
    public async Task<(int Code, string Output)> RunAsync(params string[] words)
    {
        var login = new Dictionary<string, string> { ["GACHE_PASSWORD"] = Password };
        string[] arguments = [.. words, "--at", OldNodes[0].Api];
        await using var command = new ChildProcess(words[0], ServerBinary.Cli, arguments, Folder, login);
        return (await command.ExitAsync(MoveTimeout), $"{command.Log}");
    }

    /// <summary>Spreads the slots over all shards.</summary>
    /// <param name="victim">The shard whose leader is killed meanwhile, if any.</param>
    public async Task RebalanceAsync(int? victim = null)
    {
        await MoveAsync(victim, "rebalance");
        for (int shard = 0; shard < shards.Count; shard++) Assert.InRange(await CountSlotsAsync(shard) - 16_384 / shards.Count, 0, 1);
    }

    /// <summary>Retires the last shard, with all steps of docs/operating.md.</summary>
    /// <param name="victim">The shard whose leader is killed meanwhile, if any.</param>
    public async Task RetireAsync(int? victim = null)
    {
        string id = (await ViewAsync(shards.Count - 1)).GetProperty("shard").ToString();
        await MoveAsync(victim, "retire", shards[^1][0].Api);
        Assert.Equal(0, await CountSlotsAsync(shards.Count - 1));
        await Task.WhenAll(shards[^1].Select(node => node.StopAsync()));
        await Wait.UntilAsync("the cluster forgets the shard", async () => (await TypeAsync("retire", id)).Code == 0);
        await Wait.UntilAsync("the cluster does not show the shard", async () => (await ViewsAsync()).Length == shards.Count - 1);
        foreach (Node node in shards[^1]) await node.DisposeAsync();
        shards.RemoveAt(shards.Count - 1);
    }

    /// <summary>Returns the number of slots that a shard owns.</summary>
    public async Task<int> CountSlotsAsync(int shard) =>
        (await ViewAsync(shard)).GetProperty("slots").EnumerateArray().Sum(range => range[1].GetInt32() - range[0].GetInt32() + 1);

    /// <summary>Opens a connection to an old node that sees all shards as one server.</summary>
    public async Task<RespClient> ConnectAsync()
    {
        RespClient client = await RespClient.OpenAsync(OldNodes[0].Port);
        Assert.Equal(["OK", "OK"], await client.AskLinesAsync($"AUTH {Password}", "CLIENT STANDALONE"));
        return client;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Node node in shards.SelectMany(nodes => nodes)) await node.DisposeAsync();
        folder.Dispose();
    }

    private async Task MoveAsync(int? victim, params string[] words)
    {
        int before = await CountSlotsAsync(victim ?? 0);
        Task<(int Code, string Output)> command = TypeAsync(words);
        int? atKill = null;
        if (victim is { } shard)
        {
            await Wait.UntilAsync("the first slots have moved", async () => command.IsCompleted || await CountSlotsAsync(shard) != before);
            string leader = (await ViewAsync(shard)).GetProperty("leader").ToString();
            Node killed = shards[shard].Single(node => node.Api == leader);
            await killed.Process.KillAsync();
            atKill = await CountSlotsAsync(shard);
            await Wait.UntilAsync("another node leads", async () =>
                (await ViewAsync(shard)).GetProperty("leader").ToString() is { Length: > 0 } next && next != leader);
            killed.Start();
            await ReadyAsync(shard);
        }

        (int code, string output) = await command;
        Assert.True(code == 0, output);
        Assert.True(atKill != await CountSlotsAsync(victim ?? 0), "the slots had moved before the leader was killed");
    }

    private async Task ReadyAsync(int shard)
    {
        foreach (Node node in shards[shard]) await node.ReadyAsync();
        await Wait.UntilAsync("the shard can lose a node", async () =>
            (await ViewsAsync()).Any(view => IsOf(shard, view) && view.TryGetProperty("failuresTolerated", out JsonElement count)
                && count.GetInt32() == 1));
    }

    private async Task<JsonElement> ViewAsync(int shard) => (await ViewsAsync()).Single(view => IsOf(shard, view));

    private bool IsOf(int shard, JsonElement view) => view.GetProperty("members").EnumerateArray()
        .Any(member => member.GetProperty("apiAddr").ValueEquals(shards[shard][0].Api));

    private async Task<JsonElement[]> ViewsAsync()
    {
        Node node = OldNodes[0];
        Answer answer = await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/cluster", null, ("Authorization", $"Bearer {Password}"));
        Assert.True(answer.Status == 200, $"{answer}");
        return [.. answer.Json.EnumerateArray()];
    }
}
