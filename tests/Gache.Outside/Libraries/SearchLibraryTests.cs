using System.Text.Json.Nodes;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Libraries;

/// <summary>Runs real libraries for JSON and search, unchanged, and the example of an agent. A search sees each write (P6).</summary>
public sealed class SearchLibraryTests
{
    private const string Password = "a-password-for-search";

    private static readonly string[] Options = ["--max-command-time", "60s", .. Shard.Steady];
    private static readonly string Sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Libraries/search");
    private static readonly string Example = Path.Combine(ServerBinary.Root, "examples/langgraph");
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task The_libraries_work_at_one_node()
    {
        await using Shard shard = await Shard.StartAsync(1, Options);

        await RunLibrariesAsync(shard.Folder, $"redis://{shard.First.Api}");
    }

    [Fact]
    public async Task The_libraries_work_on_three_shards()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1, Options);

        await RunLibrariesAsync(cluster.Folder, $"redis://{cluster.Nodes[1].Api}");
    }

    [Fact]
    public async Task The_libraries_work_in_an_application_beside_its_twin()
    {
        await using Shard shard = await Shard.StartWithPasswordAsync(Password, Options);
        await Task.WhenAll(RunInAsync("shop"), RunInAsync("twin"));

        async Task RunInAsync(string name)
        {
            using var folder = new TestFolder();
            await RunLibrariesAsync(folder, $"redis://:{await shard.AddApplicationAsync(name)}@{shard.First.Api}");
        }
    }

    [Fact]
    public async Task The_libraries_work_at_a_secured_follower_and_the_example_agent_outlives_its_leader()
    {
        using var folder = new TestFolder();
        RedisImportTests.WriteCertificate(folder);
        string certificate = folder["cert.pem"];
        string[] tls = ["--api-certificate", certificate, "--api-certificate-key", folder["key.pem"], "--api-ca", certificate];
        await using Shard shard = await Shard.StartWithPasswordAsync(Password, [.. Options, .. tls]);
        Node leader = await shard.LeaderAsync(), follower = shard.Nodes.First(node => node != leader);

        await RunLibrariesAsync(folder, UrlOf(follower));

        Assert.Equal(["waiting for approval: refund 40 for ticket T-17"], await RunAgentAsync(leader, "ask", "40"));
        await shard.TransferToAsync(leader); // a busy machine may have caused an election
        await leader.Process.KillAsync();
        await shard.LeaderAsync();
        Assert.Equal(["approved: refund 40 for ticket T-17"], await RunAgentAsync(follower, "approve"));

        static string UrlOf(Node node) => $"rediss://:{Password}@{node.Api}";

        Task<string[]> RunAgentAsync(Node node, params string[] action) =>
            RunAsync(folder, "node", ["refund.mjs", UrlOf(node), "T-17", .. action]);
    }

    [Fact]
    public void The_example_names_the_versions_that_it_is_tested_with()
    {
        Assert.Subset(DependenciesOf(Sources), DependenciesOf(Example));

        static HashSet<string> DependenciesOf(string folder)
        {
            JsonNode manifest = JsonNode.Parse(File.ReadAllText(Path.Combine(folder, "package.json")))!;
            return [.. manifest["dependencies"]!.AsObject().Select(static one => $"{one.Key} {one.Value}")];
        }
    }

    private static async Task RunLibrariesAsync(TestFolder folder, string url)
    {
        // ES modules ignore NODE_PATH, so the programs must lie beside their packages.
        Directory.CreateSymbolicLink(folder["node_modules"], await NpmPackages.FindOrInstallAsync(Sources));
        foreach (string file in Directory.GetFiles(Sources, "*.mjs").Concat(Directory.GetFiles(Example, "*.mjs")))
            File.Copy(file, folder[Path.GetFileName(file)]);

        string dotnet = ServerBinary.BuiltWithThis("tests/programs/Gache.RedisLibraries", "Gache.RedisLibraries");
        Assert.NotEmpty(await RunAsync(folder, "node", "main.mjs", url));
        Assert.NotEmpty(await RunAsync(folder, dotnet, "search", url));
    }

    /// <summary>Runs a program that must succeed, and returns its output.</summary>
    private static async Task<string[]> RunAsync(TestFolder folder, string file, params string[] arguments)
    {
        Dictionary<string, string> environment = [];
        if (File.Exists(folder["cert.pem"])) environment["NODE_EXTRA_CA_CERTS"] = environment["SSL_CERT_FILE"] = folder["cert.pem"];
        await using var program = new ChildProcess(arguments[0], file, arguments, folder.Path, environment);
        Assert.True(await program.ExitAsync(Long) == 0, $"{program.Log}");
        return [.. program.Output.Lines];
    }
}
