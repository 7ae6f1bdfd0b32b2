using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Runs the commands of the README and of the manual, and compares the answers with the documented ones.</summary>
/// <remarks>Only the ports are changed, because other programs may use those of the pages.</remarks>
public sealed partial class ManualCommandsTests : IDisposable
{
    private const string OwnPort = "localhost:8000";

    private readonly TestFolder folder = new();

    public ManualCommandsTests()
    {
        File.CreateSymbolicLink(folder["gache"], ServerBinary.Path);
        File.WriteAllText(folder[".curlrc"], "retry = 4\n"); // an election refuses requests
    }

    /// <summary>The README's <c>curl</c> commands with their answers.</summary>
    private static (string Command, string Answer)[] Curls { get; } =
        [.. CodeLines("README.md").Where(line => line.StartsWith("curl ", StringComparison.Ordinal)).Select(line => line.Split(" # ")).Select(parts => (parts[0].TrimEnd(), parts[1]))];

    [Fact]
    public async Task The_readmes_first_node_gives_the_answers_that_the_readme_shows()
    {
        int port = Ports.Free();
        string line = Assert.Single(CodeLines("README.md"), line => line.Split(" #")[0].TrimEnd() == "./gache").Split(" #")[0];
        await using ChildProcess node = Type(line, ("GACHE_PORT", $"{port}"));
        await ReadyAsync(node, port);

        await CurlsAreAnsweredAsync(port);
        Assert.Matches(
            $@"^ready: HTTP at http://(127.0.0.1:{port}), Redis at redis://\1, browser at http://\1/ui \(data in .*{port}, up to [1-9].*iB",
            await CalmLog.CheckAsync(node));
    }

    [Theory]
    [InlineData("README.md")]
    [InlineData("docs/running.md")]
    public async Task The_pages_three_lines_make_three_nodes_that_each_give_those_answers(string page)
    {
        string[] lines = [.. CodeLines(page).Where(line => line.StartsWith("./gache --raft-addr 127.", StringComparison.Ordinal)).Take(3)];
        Assert.Equal(3, lines.Length);
        var free = new Dictionary<string, int>();
        for (int i = 0; i < lines.Length; i++) lines[i] = PortNumber().Replace(lines[i], port => $"{PortFor(port.Value)}");
        int[] ports = [.. lines.Select(line => int.Parse(ApiPort().Match(line).Groups[1].Value, System.Globalization.CultureInfo.InvariantCulture))];
        await using ChildProcess first = Type(lines[0]);
        await using ChildProcess second = Type(lines[1]);
        await using ChildProcess third = Type(lines[2]);
        await ReadyAsync(first, ports[0]);
        await ReadyAsync(second, ports[1]);
        await ReadyAsync(third, ports[2]);

        foreach (int port in ports) await CurlsAreAnsweredAsync(port);
        await Task.WhenAll(new[] { first, second, third }.Select(CalmLog.CheckAsync));

        int PortFor(string written) => free.TryGetValue(written, out int port) ? port : free[written] = Ports.Free();
    }

    [Fact]
    public async Task Each_example_in_the_manuals_list_of_requests_succeeds()
    {
        string[] examples = [.. Example().Matches(Page("docs/http-api.md")).Select(row => row.Groups[1].Value)];
        Assert.True(examples.Length > 15, $"only {examples.Length} examples were found");
        int port = Ports.Free();
        await using ChildProcess node = Type("./gache", ("GACHE_PORT", $"{port}"));
        await ReadyAsync(node, port);

        foreach (string example in examples)
        {
            await using ChildProcess curl = Type(example.Replace(OwnPort, $"localhost:{port}", StringComparison.Ordinal).Replace("curl ", "curl -sSf ", StringComparison.Ordinal));
            if (example.Contains("/watch", StringComparison.Ordinal)) await Wait.UntilAsync("the watch is ready", () => Task.FromResult(curl.Output.Contains("event: ready")));
            else Assert.True(await curl.ExitAsync() == 0, $"{example}\n{curl.Log}");
        }
    }

    public void Dispose() => folder.Dispose();

    private async Task CurlsAreAnsweredAsync(int port)
    {
        Assert.Equal(3, Curls.Length);
        foreach ((string command, string answer) in Curls)
        {
            Assert.Contains(OwnPort, command, StringComparison.Ordinal);
            await using ChildProcess curl = Type(command.Replace(OwnPort, $"localhost:{port}", StringComparison.Ordinal));
            Assert.Equal(0, await curl.ExitAsync());
            Assert.True(curl.Log.Contains(answer), $"{command} was not answered with {answer}:\n{curl.Log}");
        }
    }

    /// <summary>Runs a command in a shell, in a folder that contains <c>./gache</c>.</summary>
    private ChildProcess Type(string line, params (string Name, string Value)[] environment) =>
        new(line, "bash", ["-c", $"exec {line}"], folder.Path, environment.Append((Name: "CURL_HOME", Value: folder.Path)).ToDictionary(variable => variable.Name, variable => variable.Value));

    private static async Task ReadyAsync(ChildProcess node, int port)
    {
        using var client = new Client();
        await Wait.UntilAsync($"{node.Name} is ready", async () =>
        {
            if (node.HasExited) Assert.Fail($"it ended with {await node.ExitAsync()}:\n{node.Log}");
            return (await client.SendAsync(HttpMethod.Get, $"http://127.0.0.1:{port}/readyz")).Status == 200;
        });
    }

    private static string Page(string path) => File.ReadAllText(Path.Combine(ServerBinary.Root, path));

    private static IEnumerable<string> CodeLines(string path) => Page(path).Split('\n').Where(line => line.StartsWith("    ", StringComparison.Ordinal)).Select(line => line.Trim());

    [GeneratedRegex(@"\b[78]00\d\b")]
    private static partial Regex PortNumber();

    [GeneratedRegex(@" -p (\d+)")]
    private static partial Regex ApiPort();

    [GeneratedRegex(@"(?m)\| `(curl [^`]*localhost:8000[^`]*)` \|$")]
    private static partial Regex Example();
}
