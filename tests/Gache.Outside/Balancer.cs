using System.Globalization;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.Outside;

/// <summary>
/// A load balancer from its package in front of three nodes. It uses a file of <c>deploy/balancers</c> in which only the ports are changed.
/// </summary>
internal sealed class Balancer : IAsyncDisposable
{
    private readonly ChildProcess process;
    private readonly string? statistics;

    private Balancer(Shard shard, ChildProcess process, string url, string? statistics = null) =>
        (Shard, this.process, Url, this.statistics) = (shard, process, url, statistics);

    public Shard Shard { get; }

    public string Url { get; }

    public int Port => new Uri(Url).Port;

    private bool OwnsShard { get; init; } = true;

    public static async Task<Balancer> StartNginxAsync()
    {
        Shard shard = await StartNodesAsync();
        (string settings, string address) = await SettingsAsync("nginx.conf", shard);
        string folder = shard.Folder["nginx"];
        string[] temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        Directory.CreateDirectory(folder);
        string whole = $$"""
            daemon off;
            master_process off;
            pid {{folder}}/pid;
            error_log stderr;
            events {}
            http {
            access_log off;
            {{string.Join('\n', temporary.Select(name => $"{name}_temp_path {folder}/{name};"))}}
            {{settings}}
            }
            """;
        await File.WriteAllTextAsync(Path.Combine(folder, "nginx.conf"), whole, TestContext.Current.CancellationToken);
        return await AnsweringAsync(new Balancer(shard, new ChildProcess("nginx", "/usr/sbin/nginx", ["-p", folder, "-e", "stderr", "-c", $"{folder}/nginx.conf"], folder), $"http://{address}"));
    }

    /// <summary>Starts nginx's <c>stream</c>. The balancer owns the shard from then on.</summary>
    public static async Task<Balancer> StartNginxForRedisAsync(Shard shard)
    {
        (string settings, string address) = await SettingsAsync("nginx-redis.conf", shard);
        string whole = $$"""
            load_module /usr/lib/nginx/modules/ngx_stream_module.so;
            daemon off;
            master_process off;
            pid {{shard.Folder["nginx.pid"]}};
            error_log stderr;
            events {}
            {{settings}}
            """;
        return await StartAsync(shard, address, "nginx.conf", whole, "/usr/sbin/nginx", "-e", "stderr", "-c");
    }

    public static async Task<Balancer> StartHaproxyAsync() => await StartHaproxyAsync("haproxy.cfg", await StartNodesAsync());

    /// <summary>Starts HAProxy with one of its files. The balancer owns the shard from then on.</summary>
    public static async Task<Balancer> StartHaproxyAsync(string name, Shard shard)
    {
        (string settings, string address) = await SettingsAsync(name, shard);
        return await StartHaproxyAsync(name, shard, settings, address, ownsShard: true);
    }

    /// <summary>Starts the HAProxy of a node's zone. The caller keeps the shard.</summary>
    public static async Task<Balancer> StartHaproxyInZoneAsync(Shard shard, Node local)
    {
        (string settings, string address) = await SettingsAsync("haproxy-redis-zone.cfg", shard);
        settings = settings.Replace(shard.First.Api, $"{shard.First.Api} backup", StringComparison.Ordinal)
            .Replace($"{local.Api} backup", local.Api, StringComparison.Ordinal);
        return await StartHaproxyAsync($"{local.Name}.cfg", shard, settings, address, ownsShard: false);
    }

    private static async Task<Balancer> StartHaproxyAsync(string name, Shard shard, string settings, string address, bool ownsShard)
    {
        string statistics = $"127.0.0.1:{Ports.Free()}";
        string whole = $"{settings}\nlisten statistics\n    mode http\n    bind {statistics}\n    stats enable\n    stats uri /\n";
        await File.WriteAllTextAsync(shard.Folder[name], whole, TestContext.Current.CancellationToken);
        var process = new ChildProcess("haproxy", "/usr/sbin/haproxy", ["-db", "-f", shard.Folder[name]], shard.Folder.Path);
        return await AnsweringAsync(new Balancer(shard, process, $"http://{address}", $"http://{statistics}/;csv") { OwnsShard = ownsShard });
    }

    public static async Task<Balancer> StartApacheAsync()
    {
        Shard shard = await StartNodesAsync();
        (string settings, string address) = await SettingsAsync("apache.conf", shard);
        string[] modules =
        [
            "mpm_event", "authz_core", "proxy", "proxy_http", "proxy_balancer", "proxy_hcheck", "lbmethod_byrequests", "slotmem_shm",
        ];
        string whole = $"""
            ServerName localhost
            DefaultRuntimeDir {shard.Folder.Path}
            PidFile {shard.Folder["apache.pid"]}
            ErrorLog {shard.Folder["apache.log"]}
            User www-data
            Group www-data
            {string.Join('\n', modules.Select(name => $"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so"))}
            {settings}
            """;
        return await StartAsync(shard, address, "apache.conf", whole, "/usr/sbin/apache2", "-X", "-f");
    }

    public static async Task<Balancer> StartLighttpdAsync()
    {
        Shard shard = await StartNodesAsync();
        (string settings, string address) = await SettingsAsync("lighttpd.conf", shard, "\"host\" => \"{0}\", \"port\" => {1} ");
        string whole = $"""
            server.document-root = "{shard.Folder.Path}"
            server.bind = "127.0.0.1"
            server.port = {Ports.Free()}
            {settings}
            """;
        return await StartAsync(shard, address, "lighttpd.conf", whole, "/usr/sbin/lighttpd", "-D", "-f");
    }

    public static async Task<Balancer> StartVarnishAsync()
    {
        Shard shard = await StartNodesAsync();
        (string settings, string address) = await SettingsAsync("varnish.vcl", shard, ".host = \"{0}\"; .port = \"{1}\"");
        return await StartAsync(shard, address, "varnish.vcl", settings, "/usr/sbin/varnishd", "-F", "-j", "none", "-n", shard.Folder["varnish"], "-a", address, "-f");
    }

    /// <summary>Sends a request through the balancer. Repeats it only after a timeout in a stall; a repeated write counts once.</summary>
    public Task<Answer> AskAsync(HttpMethod method, string path, byte[]? body = null, params (string Name, string Value)[] headers)
    {
        (string, string)[] all = body is null ? headers : [.. headers, ("Idempotency-Key", $"{Guid.NewGuid():N}")];
        return StallMeter.ResultAsync(
            Shard.SteadyElectionTimeout, async () => (await Shard.Client.SendAsync(method, $"{Url}{path}", body, all)).InTime());
    }

    /// <summary>Writes and reads a value through the balancer. Retries refusals, as a client does.</summary>
    public async Task WritesAndReadsAsync(string value)
    {
        await Wait.UntilAsync($"a write is acknowledged: {value}", async () =>
            (await Shard.Client.SendAsync(HttpMethod.Post, $"{Url}/key/balanced", Encoding.UTF8.GetBytes(value))).Status == 200);
        Answer read = await Wait.ForAsync("a read is answered", async () => await Shard.Client.SendAsync(HttpMethod.Get, $"{Url}/key/balanced") is { Status: 200 } answer ? answer : null);
        Assert.Equal(value, read.Text);
    }

    /// <summary>Waits until HAProxy's statistics show this state and reason for a node.</summary>
    public Task JudgesAsync(Node node, string state, string reason) => Wait.UntilAsync($"HAProxy has {node.Name} as {state} for {reason}", async () =>
    {
        string[] lines = (await Shard.Client.SendAsync(HttpMethod.Get, statistics!)).Text.Split('\n');
        string[] names = lines[0].TrimStart('#', ' ').Split(',');
        string[]? values = lines.Select(line => line.Split(',')).FirstOrDefault(line => line.Length > 1 && line[1] == node.Name);
        return values?[Array.IndexOf(names, "status")] == state && values[Array.IndexOf(names, "check_status")] == reason;
    });

    /// <summary>Returns true if HAProxy has cut off a node other than the lost one, because its checks timed out.</summary>
    public bool HasTimedOut(Node? lost = null) => Shard.Nodes.Any(node => node != lost && process.Log.Lines.Any(line =>
        line.Contains($"/{node.Name} is DOWN", StringComparison.Ordinal) && line.Contains(" timeout", StringComparison.Ordinal)));

    public async ValueTask DisposeAsync()
    {
        await process.DisposeAsync();
        if (OwnsShard) await Shard.DisposeAsync();
    }

    /// <summary>
    /// Starts nodes at 127.0.0.1 as the page describes: they forward requests themselves, and nginx sends them the name of its upstream.
    /// </summary>
    private static Task<Shard> StartNodesAsync() => Shard.StartOfClusterAsync(3, [.. Shard.Steady, "--routing", "proxy"]);

    private static async Task<Balancer> StartAsync(Shard shard, string address, string file, string settings, string program, params string[] arguments)
    {
        await File.WriteAllTextAsync(shard.Folder[file], settings, TestContext.Current.CancellationToken);
        return await AnsweringAsync(new Balancer(shard, new ChildProcess(file, program, [.. arguments, shard.Folder[file]], shard.Folder.Path), $"http://{address}"));
    }

    /// <summary>
    /// Reads a file of <c>deploy/balancers</c> and inserts the addresses of these nodes. <paramref name="form"/> is the way in which the
    /// file writes an address.
    /// </summary>
    private static async Task<(string Settings, string Address)> SettingsAsync(string file, Shard shard, string form = "{0}:{1}")
    {
        string settings = await File.ReadAllTextAsync(Path.Combine(ServerBinary.Root, "deploy/balancers", file), TestContext.Current.CancellationToken);
        string address = $"127.0.0.1:{Ports.Free()}";
        string front = file.Contains("-redis", StringComparison.Ordinal) ? "127.0.0.1:6379" : "127.0.0.1:8000";
        string Written(object port) => string.Format(CultureInfo.InvariantCulture, form, "127.0.0.1", port);
        foreach ((string old, string with) in shard.Nodes.Select((node, n) => (Written(8001 + n), Written(node.Port))).Append((front, address)))
        {
            Assert.Contains(old, settings, StringComparison.Ordinal);
            settings = settings.Replace(old, with, StringComparison.Ordinal);
        }

        return (settings, address);
    }

    private static async Task<Balancer> AnsweringAsync(Balancer balancer)
    {
        try
        {
            await balancer.WritesAndReadsAsync("started");
            return balancer;
        }
        catch
        {
            await balancer.DisposeAsync();
            throw;
        }
    }
}
