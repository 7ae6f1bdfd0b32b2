using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Applications;

/// <summary>Two shards of one node each, with a password. Each node forwards half of the commands.</summary>
internal sealed class ApplicationCluster : IAsyncDisposable
{
    /// <summary>The options of an application whose keys choose their shard by their names.</summary>
    public const string Spread = """{"spread":true}""";

    private readonly List<RespClient> clients = [];

    public ServerGroup Nodes { get; } = new();

    private string KeyFile => $"{Nodes.FolderOf(0)}.key";

    public static async Task<ApplicationCluster> StartAsync(params string[] options)
    {
        var cluster = new ApplicationCluster();
        await cluster.Nodes.StartTwoShardsAsync(["--requirepass", "root", .. options]);
        return cluster;
    }

    /// <summary>Starts nodes that also have the cluster key, with which the tool logs in.</summary>
    public static async Task<ApplicationCluster> StartWithKeyAsync()
    {
        var cluster = new ApplicationCluster();
        Assert.Equal(0, await TypedCommand.RunAsync(["key", "new", cluster.KeyFile], TextWriter.Null, TextWriter.Null));
        await cluster.Nodes.StartTwoShardsAsync("--requirepass", "root", "--cluster-key", cluster.KeyFile, "--insecure-cluster");
        return cluster;
    }

    /// <summary>Types a command of the tool at the first node, checks its exit code, and returns what it prints.</summary>
    public Task<string> TypeAsync(string line, int exitCode = 0) => TypeAsync(line.Split(' '), exitCode);

    /// <summary>Does the same with arguments that may have blanks.</summary>
    public async Task<string> TypeAsync(string[] line, int exitCode = 0)
    {
        using var output = new StringWriter();
        int ended = await TypedCommand.RunAsync([.. line, "--at", Nodes.Api(0), "--as", KeyFile], output, output);
        Assert.True(ended == exitCode, $"{string.Join(' ', line)}: {ended}: {output}");
        return output.ToString();
    }

    /// <summary>Returns the path of a file that is deleted with the nodes.</summary>
    public string PathOf(string name) => $"{Nodes.FolderOf(0)}.{name}";

    /// <summary>Adds an application, and returns its password.</summary>
    public async Task<string> AddAsync(string name, string options = "{}") =>
        (await AskAsync(HttpMethod.Put, $"/apps/{name}", options)).Json.GetProperty("password").GetString()!;

    public async Task<(int Status, JsonElement Json)> AskAsync(
        HttpMethod method, string path, string body = "", string login = "default:root")
    {
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(method, $"http://{Nodes.Api(0)}{path}");
        request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        if (body.Length > 0) request.Content = new StringContent(body);
        using HttpResponseMessage answer = await http.SendAsync(request, TestContext.Current.CancellationToken);
        string text = await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        return ((int)answer.StatusCode, JsonElement.Parse(text.StartsWith('{') ? text : "{}"));
    }

    public async Task<string> GetTextAsync(int node, string path, string password = "root")
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", password) } };
        return await http.GetStringAsync($"http://{Nodes.Api(node)}{path}", TestContext.Current.CancellationToken);
    }

    public async Task<RespClient> LogInAsync(int node, string password)
    {
        RespClient client = await RespClient.OpenAsync(IPEndPoint.Parse(Nodes.Api(node)));
        clients.Add(client);
        Assert.Equal(["OK", "OK"], await client.AskLinesAsync($"AUTH {password}", "CLIENT STANDALONE"));
        return client;
    }

    /// <summary>Sends each line's command, and compares the beginning of its reply with the rest of the line.</summary>
    public static async Task PlayAsync(RespClient client, string story)
    {
        foreach (string line in story.Split('\n'))
        {
            string command = line.Split(" => ")[0], played = $"{command} => {await client.AskLineAsync(command)}";
            Assert.True(played.StartsWith(line, StringComparison.Ordinal), played);
        }
    }

    /// <summary>Sends an application's <c>INFO</c>, and returns a reply that has the present figures of both nodes.</summary>
    /// <remarks>The node uses older figures if a store takes 125 ms, or the other node 250 ms. So a slow reply does not count.</remarks>
    public static async Task<string> ReadInfoAsync(RespClient client, string line)
    {
        string info = "";
        await Polling.UntilAsync(async () =>
        {
            long began = Stopwatch.GetTimestamp();
            info = await client.AskLineAsync(line);
            return Stopwatch.GetElapsedTime(began) < TimeSpan.FromMilliseconds(100);
        });
        return info;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RespClient client in clients) client.Dispose();
        await Nodes.DisposeAsync();
    }
}
