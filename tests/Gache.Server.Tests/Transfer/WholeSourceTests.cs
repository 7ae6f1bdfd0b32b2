using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Server.Tests.Redis;
using Gache.Store.Slots;
using Xunit;
using static Gache.Server.Tests.Transfer.ScriptedRedis;

namespace Gache.Server.Tests.Transfer;

/// <summary>An import from a server ends with 0 only if it has seen all keys.</summary>
public sealed class WholeSourceTests
{
    private const string Denied = "-NOPERM this user has no permissions to run this command";
    private const string Replica = "role:slave master_link_status:up";

    [Theory]
    [InlineData("role:slave master_link_status:down", "not in sync with its primary")]
    [InlineData($"{Replica} master_sync_in_progress:1", "not in sync with its primary")]
    [InlineData($"{Replica} slave_repl_offset:7", "has received nothing from its primary")]
    [InlineData("loading:1", "is still loading")]
    [InlineData("async_loading:1", "is still loading")]
    public async Task A_source_without_its_data_is_refused_before_a_key_is_written(string status, string reason)
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        using var redis = new ScriptedRedis { Status = () => status };

        await ExpectAsync(rig, redis, 1, reason);
        Assert.Equal(":0", await rig.Client.AskAsync("DBSIZE"));
        await ExpectAsync(rig, redis, 1, reason, "--verify");
        await ExpectAsync(rig, redis, 0, "warning: keys may be missing", "--allow-incomplete");
        Assert.Equal(":2", await rig.Client.AskAsync("DBSIZE"));
    }

    [Theory]
    [InlineData("", "run_id:2", 1, "restarted or failed over")]
    [InlineData("", Replica, 1, "restarted or failed over")]
    [InlineData(Replica, "role:slave master_link_status:down", 1, "not in sync")]
    [InlineData(Replica, $"{Replica} rdb_changes_since_last_save:1", 1, "may be behind its primary")]
    [InlineData("", "db0:keys=4,expires=0", 1, "reports 4 keys in database 0, but the scan found only 2")]
    [InlineData("", "db0:keys=4,expires=1", 1, "reports 4 keys")]
    [InlineData("", "db0:keys=4,expires=2", 0, "may have expired")]
    [InlineData("", "db5:keys=1,expires=0", 1, "reports 1 keys in database 5")]
    [InlineData("", "db0:keys=4,expires=0 rdb_changes_since_last_save:1", 1, "reports 4 keys")]
    public async Task The_source_is_checked_again_after_the_scan(string before, string after, int exitCode, string message)
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        foreach (string[] options in (string[][])[[], ["--verify"], ["--prefix", "a"]])
        {
            using var redis = new ScriptedRedis();
            redis.Status = () => redis.HasScanned ? after : before;
            await ExpectAsync(rig, redis, exitCode, message, options);
        }
    }

    [Theory]
    [InlineData(0, "clients have written")]
    [InlineData(1, "the scan found only 2", "--verify")]
    public async Task Keys_that_clients_write_meanwhile_fail_only_a_comparison(int exitCode, string message, params string[] options)
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        using var redis = new ScriptedRedis();
        redis.Status = () => redis.HasScanned ? "db0:keys=4,expires=0 rdb_changes_since_last_save:2" : "";
        await ExpectAsync(rig, redis, exitCode, message, options);
    }

    [Theory]
    [InlineData("standalone", "master", ":2", 0, "2 keys copied")]
    [InlineData("standalone", "master", ":3", 1, "reports 3 keys")]
    [InlineData("standalone", "master", Denied, 1, "does not report its number of keys")]
    [InlineData("standalone", "replica", ":2", 1, "does not report whether it is in sync")]
    [InlineData("cluster", "master", ":2", 1, "Allow the user to run CLUSTER SLOTS")]
    [InlineData("", "", ":2", 1, "does not report whether it is part of a cluster")]
    public async Task Without_INFO_the_greeting_and_the_size_decide(string mode, string role, string size, int exitCode, string message)
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        using var redis = new ScriptedRedis
        {
            Replace = line => line.Split(' ')[0] switch
            {
                "INFO" or "CLUSTER" => Denied,
                "HELLO" => ArrayOf("+mode", $"+{mode}", "+role", $"+{role}"),
                "DBSIZE" => size,
                _ => null,
            },
        };
        await ExpectAsync(rig, redis, exitCode, message);
    }

    [Fact]
    public async Task Without_INFO_a_lost_connection_may_have_been_a_restart()
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        using var redis = new ScriptedRedis();
        redis.Replace = line => line.Split(' ')[0] switch
        {
            "INFO" => Denied,
            "SCAN" when !redis.HasScanned => "",
            _ => null,
        };
        await ExpectAsync(rig, redis, 1, "may have restarted while it was being read");
    }

    [Theory]
    [InlineData(16_383, false, 0, "2 keys copied")]
    [InlineData(16_383, true, 1, "is moving slot 77")]
    [InlineData(16_000, false, 1, "has no primary for 383 slots")]
    public async Task A_cluster_must_serve_each_slot_at_its_owner(int lastSlot, bool isMoving, int exitCode, string message)
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        using var redis = new ScriptedRedis { Status = static () => "redis_mode:cluster" };
        redis.Replace = line => line.Split(' ') switch
        {
            ["CLUSTER", "SLOTS"] => ArrayOf(ArrayOf(":0", $":{lastSlot}", ArrayOf(Bulk("127.0.0.1"), $":{redis.Port}"))),
            ["TYPE", var key] when isMoving && Slot.Of(Encoding.ASCII.GetBytes(key)) == 77 =>
                $"-ASK 77 127.0.0.1:{redis.Port}",
            _ => null,
        };
        await ExpectAsync(rig, redis, exitCode, message);
    }

    [Fact]
    public async Task Keys_that_a_broken_move_has_left_at_another_node_are_not_taken_for_deleted()
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        using ScriptedRedis redis = new() { Status = static () => "redis_mode:cluster" }, other = new() { Status = redis.Status };
        string slots = ArrayOf(Range(0, 9_999, redis), Range(10_000, 16_383, other)); // each node lists a key of the other one
        redis.Replace = other.Replace = line => line == "CLUSTER SLOTS" ? slots : null;
        await ExpectAsync(rig, redis, 1, "has keys on a node that does not own their slot");

        static string Range(int first, int last, ScriptedRedis at) =>
            ArrayOf($":{first}", $":{last}", ArrayOf(Bulk("127.0.0.1"), $":{at.Port}"));
    }

    [Fact]
    public async Task A_comparison_with_gache_as_the_source_agrees_with_its_count()
    {
        await using TransferRig from = await TransferRig.StartAsync(Way.TwoShards), to = await TransferRig.StartAsync();
        await from.Client.AskLinesAsync("SET a 1 EX 9000", "SET b 2", "SELECT 3", "RPUSH l x");
        await from.Client.AskAsync("SCRIPT", "LOAD", "return 1");
        await from.ExportAsync("--to", $"redis://127.0.0.1:{to.Port}");
        TransferResult verify = await from.ExportAsync("--to", $"redis://127.0.0.1:{to.Port}", "--verify", "--json");
        Assert.Equal((0, "equal=3", ""), (verify.ExitCode, verify.Counts, verify.Errors));
    }

    [Fact]
    public async Task A_client_certificate_is_sent_with_its_chain()
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        using X509Certificate2 root = Issue("root", null), middle = Issue("middle", root);
        using X509Certificate2 client = Issue("client", middle), server = Issue("server", root);
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.Add(root);
        using var redis = new ScriptedRedis
        {
            Tls = new SslServerAuthenticationOptions
            {
                ServerCertificate = server, ClientCertificateRequired = true, CertificateChainPolicy = policy,
            },
        };
        DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-test-");
        try
        {
            TransferResult import = await TransferRig.RunAsync(
                [], "import", $"rediss://127.0.0.1:{redis.Port}", "--at", $"127.0.0.1:{rig.Port}",
                "--redis-cacert", Write("root.pem", root.ExportCertificatePem()),
                "--redis-cert", Write("chain.pem", $"{client.ExportCertificatePem()}\n{middle.ExportCertificatePem()}"),
                "--redis-key", Write("client.key", client.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()));
            Assert.Equal((0, ""), (import.ExitCode, import.Errors));
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        string Write(string name, string text)
        {
            File.WriteAllText(Path.Combine(folder.FullName, name), text);
            return Path.Combine(folder.FullName, name);
        }
    }

    private static X509Certificate2 Issue(string name, X509Certificate2? signer)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(name is "root" or "middle", false, 0, critical: true));
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        if (signer is null) return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using X509Certificate2 signed = request.Create(signer, signer.NotBefore, signer.NotAfter, [1, (byte)name[0]]);
        return signed.CopyWithPrivateKey(key);
    }

    private static async Task ExpectAsync(TransferRig rig, ScriptedRedis redis, int exitCode, string message, params string[] options)
    {
        using var said = new StringWriter();
        var terminal = new Terminal(TextReader.Null, said, said, IsScreen: false, CanAsk: false, HasColour: false);
        string[] args = ["import", $"redis://127.0.0.1:{redis.Port}", "--at", $"127.0.0.1:{rig.Port}", .. options];
        int code = await GacheCommand.RunAsync(args, terminal, new PauselessClock());
        Assert.Contains(message, said.ToString(), StringComparison.Ordinal);
        Assert.Equal(exitCode, code);
    }

    /// <summary>Lets the time of each pause pass at once. Periodic timers never fire.</summary>
    private sealed class PauselessClock : TimeProvider
    {
        private long ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Read(ref ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            bool isPause = period == Timeout.InfiniteTimeSpan;
            if (isPause) Interlocked.Add(ref ticks, dueTime.Ticks);
            return base.CreateTimer(callback, state, isPause ? TimeSpan.Zero : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
