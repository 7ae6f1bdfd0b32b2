using System.Text.Json;

namespace Gache.EndToEnd.Harness;

/// <summary>Nodes of one shard, which join a first node as in docs/running.md.</summary>
internal sealed class Shard : IAsyncDisposable
{
    /// <summary>Options for a test that expects no election and no timeout, although a busy machine may pause its nodes.</summary>
    public static readonly string[] Steady = ["--election-timeout", "1500ms", "--request-timeout", "60s"];

    /// <summary>The election timeout of <see cref="Steady"/>.</summary>
    public static readonly TimeSpan SteadyElectionTimeout = TimeSpan.FromMilliseconds(1_500);

    /// <summary>The time for which a node waits for a leader before it refuses a request.</summary>
    public static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(3);

    private readonly TestFolder folder = new();
    private readonly List<Node> added = [];

    private Shard(int size, string[] extra, bool hasCluster = false, bool namesMembers = true, string? password = null)
    {
        Client = new Client(token: password) { AsksForRedirects = Client.WantsRedirectsFrom(extra) };
        int[] clusterPorts = [.. Enumerable.Range(0, hasCluster ? size : 0).Select(_ => Ports.Free())];
        var first = new Node("node1", folder["node1"], null, Extra(1)) { From = folder.Path, Password = password };
        Nodes = [first, .. Enumerable.Range(2, size - 1).Select(Joiner)];

        Node Joiner(int n) => new($"node{n}", folder[$"node{n}"], first.Api, Extra(n)) { From = folder.Path, Password = password };

        string[] Extra(int n) => clusterPorts.Length == 0 ? extra :
        [
            .. extra, "--cluster-port", $"{clusterPorts[n - 1]}", .. n == 1 || !namesMembers ? Array.Empty<string>() : ["--cluster-members", $"127.0.0.1:{clusterPorts[0]}"],
        ];
    }

    public IReadOnlyList<Node> Nodes { get; }

    public Node First => Nodes[0];

    public TestFolder Folder => folder;

    public Client Client { get; }

    /// <summary>The nodes that run, with those that were added later.</summary>
    public IEnumerable<Node> Running => Nodes.Concat(added).Where(node => node.IsRunning);

    /// <summary>Starts the nodes one after the other, and waits until all are voters.</summary>
    public static Task<Shard> StartAsync(int size = 3, params string[] extra) => StartAsync(new Shard(size, extra), size);

    /// <summary>Starts three nodes with a password, which <see cref="Client"/> sends.</summary>
    public static Task<Shard> StartWithPasswordAsync(string password, params string[] extra) =>
        StartAsync(new Shard(3, [.. extra, "--requirepass", password], password: password), 3);

    /// <summary>Starts nodes with cluster ports: a cluster of one shard, whose nodes can call each other.</summary>
    public static Task<Shard> StartOfClusterAsync(int size, params string[] extra) => StartAsync(new Shard(size, extra, hasCluster: true), size);

    /// <summary>Starts nodes with cluster ports, but tells none of them the cluster port of another one.</summary>
    public static Task<Shard> StartWithClusterPortsAloneAsync(int size, params string[] extra) =>
        StartAsync(new Shard(size, extra, hasCluster: true, namesMembers: false), size);

    /// <summary>Returns nodes with cluster ports that are not started.</summary>
    public static Shard NotStarted(int size, params string[] extra) => new(size, extra, hasCluster: true);

    private static async Task<Shard> StartAsync(Shard shard, int size)
    {
        try
        {
            foreach (Node node in shard.Nodes) await node.StartReadyAsync();
            await shard.VotersAsync(size);
            return shard;
        }
        catch
        {
            await shard.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns a further node that joins the first one. It is not started.</summary>
    public Node Another(string name) => Add(new Node(name, folder[name], First.Api) { From = folder.Path });

    /// <summary>Lets a further node be found if it leads. It ends with the shard at the latest.</summary>
    public Node Add(Node node)
    {
        added.Add(node);
        return node;
    }

    /// <summary>Returns the running node that serves linearizable reads itself: it leads, and a majority has just confirmed that.</summary>
    public Task<Node> LeaderAsync(TimeSpan? within = null) => Wait.ForAsync("one of the running nodes leads", async () =>
    {
        foreach (Node node in Running)
        {
            Answer answer = await node.Client.SendAsync(HttpMethod.Get, node.Key("no-such-key"));
            if (answer.Status is 200 or 404 && (node.Client.AsksForRedirects || await NamesItselfAsync(node))) return node;
        }

        return null;

        // A node that forwards answers for its leader.
        static async Task<bool> NamesItselfAsync(Node node) => (await node.ClusterAsync())?.GetProperty("leader").GetString() == node.Api;
    }, within);

    /// <summary>Adds an application, and returns its password. A quota of 0 is none.</summary>
    public async Task<string> AddApplicationAsync(string name, long memoryBytes = 0)
    {
        byte[] options = System.Text.Encoding.UTF8.GetBytes(memoryBytes == 0 ? "{}" : $$"""{"memoryBytes":{{memoryBytes}}}""");
        Answer added = await Client.SendAsync(HttpMethod.Put, $"{First.Url}/apps/{name}", options);
        Assert.True(added.Status is 200 or 201, added.Text);
        return JsonElement.Parse(added.Text).GetProperty("password").GetString()!;
    }

    /// <summary>Adds two applications, and returns their passwords after that of the nodes. All three have keys of their own.</summary>
    public async Task<string[]> AddTwinsAsync() => [First.Password!, await AddApplicationAsync("shop"), await AddApplicationAsync("twin")];

    /// <summary>Transfers the leadership to a node, unless it leads already, and waits until it does.</summary>
    public Task TransferToAsync(Node node) => Wait.UntilAsync($"{node.Name} leads", async () =>
    {
        Node leader = await LeaderAsync();
        if (leader == node) return true;
        if (await leader.ClusterAsync() is not { } cluster) return false;
        JsonElement member = cluster.GetProperty("members").EnumerateArray()
            .Single(one => one.GetProperty("apiAddr").ValueEquals(node.Api));
        byte[] body = System.Text.Encoding.UTF8.GetBytes($$"""{"to":"{{member.GetProperty("id")}}"}""");
        await Client.SendAsync(HttpMethod.Post, $"{leader.Url}/cluster/transfer", body, ("Content-Type", "application/json"));
        return false;
    });

    /// <summary>Returns the shard's term. It is another one after an election.</summary>
    public Task<string> TermAsync() => Wait.ForAsync("the leader shows its term", async () => (await (await LeaderAsync()).ClusterAsync())?.GetProperty("term").GetRawText());

    /// <summary>Waits until a node that does not lead redirects a read to the leader, with the same target.</summary>
    public Task RedirectsAsync(string target) => Wait.UntilAsync($"another node redirects {target} to the leader", async () =>
    {
        Node leader = await LeaderAsync();
        Answer answer = await Client.SendAsync(HttpMethod.Get, Nodes.First(node => node != leader).Url + target);
        return answer.Status == 307 && answer.Location == leader.Url + target;
    });

    /// <summary>Waits until the shard has exactly this many voters, all reachable, and no learner, and until each of them that runs here knows that.</summary>
    public Task VotersAsync(int count, TimeSpan? within = null)
    {
        return Wait.UntilAsync($"the shard has {count} voters, all reachable", async () =>
        {
            Node leader = await LeaderAsync(within);
            if (await leader.ClusterAsync() is not { } cluster) return false;
            JsonElement[] members = [.. cluster.GetProperty("members").EnumerateArray()];
            if (members.Length != count || !members.All(member => IsVoter(member) && member.GetProperty("reachable").ValueKind is JsonValueKind.True)) return false;
            foreach (Node node in Running.Where(node => node != leader && members.Any(member => member.GetProperty("apiAddr").GetString() == node.Api)))
            {
                if (await node.ClusterAsync() is not { } seen || seen.GetProperty("members").EnumerateArray().Count(IsVoter) != count) return false;
            }

            return true;
        }, within);

        static bool IsVoter(JsonElement member) => member.GetProperty("role").GetString() is "leader" or "voter";
    }

    /// <summary>Starts every node that does not run, and waits until all are ready.</summary>
    public async Task RestartAllAsync(IEnumerable<Node>? order = null)
    {
        foreach (Node node in order ?? Nodes) if (!node.IsRunning) node.Start();
        foreach (Node node in Nodes) await node.ReadyAsync();
    }

    /// <summary>Reads through <paramref name="node"/> as <c>curl -L</c> does. Retries while the answer allows it.</summary>
    public async Task<string?> ReadAsync(Node node, string key)
    {
        Answer answer = await Wait.ForAsync($"a read of {key} through {node.Name} is answered", async () =>
        {
            Answer tried = await Client.FollowAsync(HttpMethod.Get, node.Key(key));
            return tried.Status is 200 or 404 ? tried : null;
        });
        return answer.Status == 404 ? null : answer.Text;
    }

    /// <summary>Writes through <paramref name="node"/>. Retries until the write is acknowledged.</summary>
    public Task WriteAsync(Node node, string key, string value) => Wait.UntilAsync($"a write of {key} through {node.Name} is acknowledged", async () =>
        (await Client.FollowAsync(HttpMethod.Post, node.Key(key), System.Text.Encoding.UTF8.GetBytes(value))).Status == 200);

    public async ValueTask DisposeAsync()
    {
        foreach (Node node in Nodes.Concat(added)) await node.DisposeAsync();
        Client.Dispose();
        folder.Dispose();
    }
}
