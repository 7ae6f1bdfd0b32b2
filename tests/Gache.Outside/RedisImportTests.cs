using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary><c>gache import --from</c> and <c>gache export --to</c> with real Redis servers.</summary>
public sealed class RedisImportTests
{
    private static readonly string[] Reads =
    [
        "GET s", "PEXPIRETIME s", "HGETALL h", "LRANGE l 0 -1", "SMEMBERS set", "ZRANGE z 0 -1 WITHSCORES", "PFCOUNT p", "XRANGE x - +",
        "XPENDING x g", "XINFO GROUPS x", "LLEN large", "LINDEX large 1500",
    ];

    [Fact]
    public async Task All_types_come_over_TLS_with_a_user_that_may_only_read_and_go_back()
    {
        await using Shard shard = await Shard.StartAsync(1);
        WriteCertificate(shard.Folder);
        int tlsPort = Ports.Free();
        await using var redis = new RealRedis(
            shard.Folder.Path, "--tls-port", $"{tlsPort}", "--tls-cert-file", "cert.pem", "--tls-key-file", "key.pem",
            "--tls-ca-cert-file", "cert.pem");
        using RespClient old = await redis.ConnectAsync();
        await old.AskLinesAsync(
            "ACL SETUSER ann on >p@ss ~* +@read +@transaction +@connection +info +cluster|slots",
            "SET s \u00ff EX 9000", "HSET h a 1 b 2",
            "RPUSH l a b a", "SADD set 1 2", "ZADD z 1.5 a -inf b", "PFADD p a b c", "XADD x 1-1 f v", "XADD x 2-1 f w",
            "XGROUP CREATE x g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS x >");
        await old.AskAsync("EVAL", "for i = 1, 2000 do redis.call('RPUSH', 'large', string.rep('x', 1000) .. i) end", "0");
        string[] expected = await old.AskLinesAsync(Reads);
        string[] import =
        [
            "import", "--from", $"rediss://ann@127.0.0.1:{tlsPort}", "--redis-cert", "cert.pem", "--redis-key", "key.pem",
            "--redis-cacert", "cert.pem",
        ];

        await RunAsync(shard, 69, "is not signed by a trusted CA", "p@ss", import[..^2]);
        await RunAsync(shard, 1, "refuses the login: WRONGPASS", "wrong", import);
        await RunAsync(shard, 0, "8 keys copied.", "p@ss", import);
        await RunAsync(shard, 0, "8 keys equal.", "p@ss", [.. import, "--verify"]);
        using RespClient gache = await RespClient.OpenAsync(shard.First.Port);
        Assert.Equal(expected, await gache.AskLinesAsync(Reads));

        await old.AskAsync("FLUSHALL");
        await RunAsync(shard, 0, "8 keys copied.", "", "export", "--to", $"redis://127.0.0.1:{redis.Port}");
        Assert.Equal(expected, await old.AskLinesAsync(Reads));
    }

    [Fact]
    public async Task One_address_of_a_Redis_Cluster_leads_to_the_keys_of_all_its_shards()
    {
        await using Shard shard = await Shard.StartAsync(1);
        int[] busPorts = [Ports.Free(), Ports.Free()];
        await using RealRedis first = StartMember(0), second = StartMember(1);
        using RespClient low = await first.ConnectAsync(), high = await second.ConnectAsync();
        await low.AskLineAsync("CLUSTER ADDSLOTSRANGE 0 8191");
        await high.AskLinesAsync("CLUSTER ADDSLOTSRANGE 8192 16383", $"CLUSTER MEET 127.0.0.1 {first.Port} {busPorts[0]}");
        await Wait.UntilAsync("both members serve their slots", async () =>
            await low.AskLineAsync("SET b low") == "OK" && await high.AskLineAsync("SET a high") == "OK"
            && (await low.AskLineAsync("GET a")).StartsWith("-MOVED", StringComparison.Ordinal));

        await RunAsync(shard, 0, "2 keys copied.", "", "import", "--from", $"redis://127.0.0.1:{first.Port}");
        using RespClient gache = await RespClient.OpenAsync(shard.First.Port);
        Assert.Equal(["[\"high\" \"low\"]", "OK"], await gache.AskLinesAsync("MGET a b", "SET c new"));
        await RunAsync(shard, 0, "key \"c\": the key is only in the target", "", "import", $"redis://127.0.0.1:{first.Port}", "--verify");

        RealRedis StartMember(int number) => new(
            shard.Folder.Path, "--cluster-enabled", "yes", "--cluster-port", $"{busPorts[number]}",
            "--cluster-config-file", $"{number}.conf");
    }

    private static async Task RunAsync(Shard shard, int exitCode, string message, string password, params string[] args)
    {
        Dictionary<string, string> environment = new() { ["REDISCLI_AUTH"] = password, ["GACHE_AT"] = shard.First.Api };
        await using var tool = new ChildProcess(args[0], ServerBinary.Cli, args, shard.Folder.Path, environment);
        Assert.Equal(exitCode, await tool.ExitAsync(TimeSpan.FromMinutes(2)));
        Assert.Contains(message, tool.Log.ToString(), StringComparison.Ordinal);
    }

    /// <summary>Writes <c>cert.pem</c> and <c>key.pem</c>: a self-signed certificate for 127.0.0.1.</summary>
    internal static void WriteCertificate(TestFolder folder)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=redis", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(System.Net.IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText(folder["cert.pem"], certificate.ExportCertificatePem());
        File.WriteAllText(folder["key.pem"], key.ExportPkcs8PrivateKeyPem());
    }
}
