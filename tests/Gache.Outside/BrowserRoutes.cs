using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>The routes from a browser to the nodes: direct, or through HAProxy with <c>deploy/balancers/haproxy.cfg</c>.</summary>
/// <param name="folder">The folder for HAProxy's settings.</param>
internal sealed partial class BrowserRoutes(string folder) : IAsyncDisposable
{
    private readonly bool isBehindHaproxy = BrowserSetup.Current.IsBehindHaproxy;
    private readonly Dictionary<(string Node, bool StaysAtNode), (string Address, ChildProcess Process)> balancers = [];

    /// <summary>Returns the address that the browser loads for an address of a node.</summary>
    public async Task<string> ToAsync(string url, bool staysAtNode)
    {
        if (!isBehindHaproxy) return url;
        string node = new Uri(url).Authority;
        if (!balancers.ContainsKey((node, staysAtNode))) await StartAsync(node, staysAtNode);
        return $"http://{balancers[(node, staysAtNode)].Address}{url[$"http://{node}".Length..]}";
    }

    public async ValueTask DisposeAsync()
    {
        foreach ((_, ChildProcess process) in balancers.Values) await process.DisposeAsync();
    }

    [GeneratedRegex(@"(?:^ +server .*\n)+", RegexOptions.Multiline)]
    private static partial Regex Servers();

    private async Task StartAsync(string node, bool staysAtNode)
    {
        using var client = new Client();
        List<string> nodes = [node];

        // A node that needs a login names no others. HAProxy would send requests to a dead node until its first checks have failed.
        Answer listed = await client.SendAsync(HttpMethod.Get, $"http://{node}/nodes");
        if (!staysAtNode && listed.Json.TryGetProperty("nodes", out JsonElement all))
        {
            foreach (string other in all.Deserialize<string[]>()!.Except([node]))
                if ((await client.SendAsync(HttpMethod.Get, $"http://{other}/readyz")).Status == 200) nodes.Add(other);
        }

        string address = $"127.0.0.1:{Ports.Free()}", file = Path.Combine(folder, $"haproxy{balancers.Count}.cfg");
        CancellationToken cancel = TestContext.Current.CancellationToken;
        string settings = await File.ReadAllTextAsync(Path.Combine(ServerBinary.Root, "deploy/balancers/haproxy.cfg"), cancel);
        settings = settings.Replace("127.0.0.1:8000", address, StringComparison.Ordinal);
        settings = Servers().Replace(settings, string.Concat(nodes.Select((one, n) => $"    server node{n} {one} check\n")));
        await File.WriteAllTextAsync(file, settings, cancel);
        balancers.Add((node, staysAtNode), (address, new ChildProcess("haproxy", "/usr/sbin/haproxy", ["-db", "-f", file], folder)));
        await Wait.UntilAsync("HAProxy answers", async () =>
            (await client.SendAsync(HttpMethod.Get, $"http://{address}/livez")).Status == 200);
    }
}
