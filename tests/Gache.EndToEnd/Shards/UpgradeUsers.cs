using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;

namespace Gache.EndToEnd.Shards;

/// <summary>The key and the users of a cluster whose nodes change their version.</summary>
internal sealed class UpgradeUsers : IDisposable
{
    private readonly TestFolder folder = new();
    private readonly Client owner;
    private readonly Client stranger = new();
    private readonly List<string> validTokens = [];
    private readonly List<string> revokedTokens = [];

    public UpgradeUsers()
    {
        var key = ClusterKey.Create();
        File.WriteAllText(folder["cluster.key"], key.ToSecretPem());
        owner = new Client(key: key);
    }

    /// <summary>The options that give a node the key.</summary>
    public string[] Options => ["--cluster-key", folder["cluster.key"]];

    /// <summary>The token of a user who may read and write all keys, after <see cref="CreateAsync"/>.</summary>
    public string WriterToken { get; private set; } = "";

    /// <summary>Creates the users. The harness needs no login to watch and operate the cluster, but the load needs one to write.</summary>
    public async Task CreateAsync(IReadOnlyList<Node> nodes)
    {
        await PutAsync(nodes[0], "anyone", """{"read":[""],"write":["large-"],"observe":true,"operate":true}""");
        await PutAsync(nodes[0], "writer", """{"read":[""],"write":[""]}""");
        WriterToken = await CreateTokenAsync(nodes[0], "writer");
        validTokens.Add(WriterToken);
        await AllNodesKnowAsync(nodes);
    }

    /// <summary>
    /// Adds a user through each node and revokes one of its two tokens. All nodes must agree on these and all earlier tokens.
    /// </summary>
    public async Task ChangeAsync(IReadOnlyList<Node> nodes)
    {
        foreach (Node node in nodes)
        {
            string name = $"user{validTokens.Count}";
            await PutAsync(node, name, """{"read":["a/"]}""");
            revokedTokens.Add(await CreateTokenAsync(node, name));
            await AskAsync(HttpMethod.Delete, node, $"/access/{name}/tokens");
            validTokens.Add(await CreateTokenAsync(node, name, """{"ttl":"1h"}"""));
        }

        await AllNodesKnowAsync(nodes);
    }

    public void Dispose()
    {
        owner.Dispose();
        stranger.Dispose();
        folder.Dispose();
    }

    private async Task AllNodesKnowAsync(IReadOnlyList<Node> nodes)
    {
        foreach (Node node in nodes)
        {
            foreach (string token in validTokens) await AnswersAsync(node, token, 200);
            foreach (string token in revokedTokens) await AnswersAsync(node, token, 401);
            Answer refused = await Wait.ForAnswerAsync(() => stranger.FollowAsync(HttpMethod.Post, node.Key("a/1"), []));
            Assert.True(refused.Status is 401 or 403, $"{node.Name} answers a write without a login with {refused}");
        }
    }

    private Task AnswersAsync(Node node, string token, int status) => Wait.UntilAsync($"{node.Name} answers {status} to a token", async () =>
        (await stranger.SendAsync(HttpMethod.Get, $"{node.Url}/access/me", null, ("Authorization", $"Bearer {token}"))).Status == status);

    private Task<Answer> PutAsync(Node node, string name, string rights) => AskAsync(HttpMethod.Put, node, $"/access/{name}", rights);

    private async Task<string> CreateTokenAsync(Node node, string name, string? body = null) =>
        (await AskAsync(HttpMethod.Post, node, $"/access/{name}/tokens", body)).Json.GetProperty("token").GetString()!;

    private async Task<Answer> AskAsync(HttpMethod method, Node node, string target, string? body = null)
    {
        Answer answer = await Wait.ForAnswerAsync(() => owner.FollowAsync(method, node.Url + target, body is null ? null : Encoding.UTF8.GetBytes(body)));
        Assert.True(answer.Outcome == RequestOutcome.Done, $"{method} {target} at {node.Name}: {answer}");
        return answer;
    }
}
