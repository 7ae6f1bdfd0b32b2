using System.Text.Json;

namespace Gache.EndToEnd.Harness;

/// <summary>Shards of three voters that replace a member after two seconds of silence. Each new node gets new addresses.</summary>
internal sealed class HealingCluster : IAsyncDisposable
{
    public const int Size = 3;

    private const int Slots = 16_384;

    private readonly TestFolder folder = new();
    private readonly List<(Node Node, int Shard, int ClusterPort)> all = [];
    private readonly int shards;

    private HealingCluster(int shards) => this.shards = shards;

    /// <summary>The nodes whose processes exist.</summary>
    public Node[] Running => [.. all.Select(one => one.Node).Where(node => node.IsRunning)];

    /// <summary>Starts the shards, and waits until they are whole.</summary>
    /// <param name="shards">The number of shards. One alone has no cluster ports.</param>
    /// <param name="hasSpares">True for a spare in each shard.</param>
    /// <param name="hasZones">True to put the voters of each shard into the zones a, b and c, and its spare into a.</param>
    public static async Task<HealingCluster> StartAsync(int shards, bool hasSpares, bool hasZones = false)
    {
        var cluster = new HealingCluster(shards);
        try
        {
            for (int place = 0; place < Size + (hasSpares ? 1 : 0); place++)
            {
                string[] options = [.. hasZones ? ["--zone", $"{(char)('a' + (place % Size))}"] : Array.Empty<string>()];
                if (place == Size) options = [.. options, "--spare"];
                Node[] started = [.. Enumerable.Range(0, shards).Select(shard => cluster.Start(shard, options))];
                foreach (Node node in started) await node.ReadyAsync();
            }

            await cluster.AwaitWholeAsync(hasSpares ? 1 : 0);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns the members of a shard in an answer of <c>/cluster</c>.</summary>
    public static SeenMember[] MembersOf(JsonElement shard) =>
    [
        .. shard.GetProperty("members").EnumerateArray().Select(member => new SeenMember(
            member.GetProperty("apiAddr").GetString()!,
            member.GetProperty("zone").GetString()!,
            IsVoter: member.GetProperty("role").GetString() != "learner",
            IsSpare: member.TryGetProperty("spare", out _))),
    ];

    /// <summary>Reads a key as <c>curl -L</c> does. Retries while the answer allows it.</summary>
    public static async Task<string?> ReadAsync(Node node, string key)
    {
        Answer answer = await Wait.ForAnswerAsync(() => node.Client.FollowAsync(HttpMethod.Get, node.Key(key)));
        return answer.Status == 404 ? null : answer.Text;
    }

    /// <summary>Returns the running nodes of a shard, the oldest first.</summary>
    public Node[] NodesOf(int shard) => [.. all.Where(one => one.Shard == shard && one.Node.IsRunning).Select(one => one.Node)];

    /// <summary>Starts a node with an empty folder. It knows the nodes that run, as a machine of an autoscaling group would.</summary>
    public Node Start(int shard, params string[] options)
    {
        int clusterPort = Ports.Free();
        string[] others = [.. all.Where(one => one.Node.IsRunning).TakeLast(Size).Select(one => ShardedCluster.Local(one.ClusterPort))];
        List<string> line = ["--replace-after", "2s", .. options];
        string slots = $"{shard * Slots / shards}-{((shard + 1) * Slots / shards) - 1}";
        if (shards > 1) line.AddRange(["--cluster-port", $"{clusterPort}", "--cluster-slot", slots]);
        if (shards > 1 && others.Length > 0) line.AddRange(["--cluster-members", string.Join(',', others)]);
        string? join = NodesOf(shard) is { Length: > 0 } members ? string.Join(',', members.Select(member => member.Api)) : null;
        string name = $"node{all.Count + 1}";
        var node = new Node(name, folder[name], join, [.. line]) { From = folder.Path };
        all.Add((node, shard, clusterPort));
        node.Start();
        return node;
    }

    /// <summary>Returns the voters of a shard, as its oldest running node sees them.</summary>
    public async Task<Node[]> VotersAsync(int shard)
    {
        SeenMember[] members = MembersOf((await ShardedCluster.ShardsAsync(NodesOf(shard)[0]))[shard]);
        return [.. NodesOf(shard).Where(node => members.Any(member => member.IsVoter && member.Api == node.Api))];
    }

    /// <summary>Waits until every running node shows each shard with three running voters, its spares, and no other member.</summary>
    public Task AwaitWholeAsync(int spares) => AwaitShardsAsync($"each shard has {Size} voters and {spares} spares", Running, shard =>
        MembersOf(shard) is var members && members.Length == Size + spares && members.Count(member => member.IsSpare) == spares
        && HasVotersAmong(shard, Running));

    /// <summary>Returns true if a shard has its size, all its voters are among these nodes, and one of them may fail.</summary>
    public static bool HasVotersAmong(JsonElement shard, Node[] nodes) =>
        Array.FindAll(MembersOf(shard), member => member.IsVoter) is { Length: Size } voters
        && Array.TrueForAll(voters, voter => nodes.Any(node => node.Api == voter.Api))
        && shard.TryGetProperty("size", out JsonElement size) && size.GetInt32() == Size
        && shard.GetProperty("failuresTolerated").GetInt32() == 1;

    /// <summary>Waits until each of these nodes shows all shards, and the condition holds for each shard.</summary>
    public async Task AwaitShardsAsync(string what, Node[] asked, Func<JsonElement, bool> isTrue)
    {
        foreach (Node node in asked)
        {
            Answer? last = null;
            try
            {
                await Wait.UntilAsync($"{node.Name} shows that {what}", async () =>
                {
                    Assert.True(node.IsRunning, $"{node.Name} has ended:\n{node.Process.Log}");
                    last = await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/cluster");
                    return last.Status == 200 && last.Json.GetArrayLength() == shards && last.Json.EnumerateArray().All(isTrue);
                });
            }
            catch (TimeoutException late)
            {
                throw new TimeoutException($"{late.Message}; /cluster: {last?.Text}\n{node.Process.Log}");
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(all.Select(async one => await one.Node.DisposeAsync()));
        folder.Dispose();
    }
}

/// <summary>A member as <c>/cluster</c> shows it.</summary>
internal sealed record SeenMember(string Api, string Zone, bool IsVoter, bool IsSpare);
