using System.Globalization;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using static Gache.Compare.Loads.LoadProgram;

namespace Gache.Compare.Modes;

/// <summary>Compares three nodes with Valkey as people run them: with TLS between the servers, a password, and job queues.</summary>
internal static class SecuredMode
{
    private const string Password = "password-of-the-comparison";
    private const string Key = "key:__rand_int__";
    private const int Members = 500;

    /// <summary>Runs the comparison, and writes its table.</summary>
    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        using var secret = new ClusterSecret(bench.Folder) { Password = Password };
        TargetWork[] works = Works(RedisBenchmarkLoad.FindTool(), secret, Path.Combine(bench.Root, "bench/jobs"));
        options.CheckWorks([.. works.Select(static work => work.Name)]);
        string circumstances = bench.Circumstances(options);
        ThreeNodes servers = await ThreeNodes.StartAsync(bench, options, secret, stop).ConfigureAwait(false);
        foreach (Target target in servers.Targets) await FillAsync(target.Address, stop).ConfigureAwait(false);
        MarkdownTable table = await servers.MeasureAsync(works, stop).ConfigureAwait(false);
        PerformancePage.Write(bench, options, "secured", $"{circumstances} 50 clients unless stated.\n\n{table}");
    }

    private static TargetWork[] Works(string tool, ClusterSecret secret, string jobs)
    {
        string[] tls = ["--tls", "--cacert", secret.AuthorityFile], reconnect = ["-k", "0"];
        return
        [
            new("tlsget", "`GET` over TLS", at => Load(at.TlsAddress, 50, ["GET", Key], tls)),
            new("tlsset", "`SET` over TLS", at => Load(at.TlsAddress, 50, ["SET", Key, Value], tls)),
            new("set", "`SET`", at => Load(at.Address, 50, ["SET", Key, Value])) { IsPlainWrite = true },
            new("set1", "`SET`, one client", at => Load(at.Address, 1, ["SET", Key, Value])) { IsPlainWrite = true },
            new("connect", "a connection, `AUTH` and `GET`, 32 clients", at => Load(at.Address, 32, ["GET", Key], reconnect)),
            new("tlsconnect", "the same over TLS", at => Load(at.TlsAddress, 32, ["GET", Key], [.. reconnect, .. tls])),
            new("mget", "`MGET` of 50 keys", at => Load(at.Address, 50, ["MGET", .. Enumerable.Repeat(Key, 50)])),
            new("mixed", "40 clients `GET`, 10 `SET … EX`, 10 `HINCRBY`", at => new MixedLoad(
                Load(at.Address, 40, ["GET", Key]),
                Load(at.Address, 10, ["SET", Key, Value, "EX", "3600"]),
                Load(at.Address, 10, ["HINCRBY", "hash:__rand_int__", "field", "1"]))),
            new("zrange", "`ZRANGE` of 100 with scores such as 7501.5", at =>
                Load(at.Address, 50, ["ZRANGE", "board", "0", "99", "WITHSCORES"])),
            new("publish", "`PUBLISH` to 200 subscribers", at =>
                new BroadcastLoad(Load(at.Address, 50, ["PUBLISH", BroadcastLoad.Channel, Value]), at.Address, Password))
            {
                HasLimit = false,
            },
            new("brpop", "jobs: 10 clients `LPUSH`, 30 `BRPOP`", at => new ListJobsLoad(
                Load(at.Address, 10, ["LPUSH", "jobs", Value]), Load(at.Address, 30, ["BRPOP", "jobs", "0"]))),
            new("rpop", "no waits: 10 clients `LPUSH`, 10 `RPOP`", at => new ListJobsLoad(
                Load(at.Address, 10, ["LPUSH", "polled", Value]), Load(at.Address, 10, ["RPOP", "polled"])))
            {
                HasLimit = false,
            },
            new("pairs", "no queue: two `SET`s for a job, 10 clients each", at => new ListJobsLoad(
                Load(at.Address, 10, ["SET", Key, Value]), Load(at.Address, 10, ["SET", Key, Value]))),
            new("stream", "jobs: 10 clients `XADD`, 30 `XREADGROUP` and `XACK`", at => new StreamJobsLoad(at.Address, Password))
            {
                HasLimit = false,
            },
            new("bullmq", "jobs of BullMQ", BullMq) { HasLimit = false },
            new("subscribing", "the same while a client subscribes and unsubscribes all the time", at =>
                new SubscribingLoad(BullMq(at), at.Address, Password))
            {
                HasLimit = false,
            },
            new("sidekiq", "jobs of Sidekiq", at => new LibraryJobsLoad("ruby", Path.Combine(jobs, "sidekiq.rb"), at.Address, Password)),
        ];

        LibraryJobsLoad BullMq(Target at) => new("node", Path.Combine(jobs, "bullmq.js"), at.Address, Password);

        RedisBenchmarkLoad Load(string address, int clients, string[] command, params string[] more) =>
            new(tool, address, new RedisWork(command[0], "", command) { Clients = clients, Options = ["-a", Password, .. more] });
    }

    private static async Task FillAsync(string address, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop, Password).ConfigureAwait(false);
        await connection.SetAsync(RedisWork.KeyCount, static n => (RedisWork.KeyOf(n), Value), stop).ConfigureAwait(false);
        IEnumerable<string> pairs = Enumerable.Range(0, Members)
            .SelectMany(static i => new[] { (7_501.5 + i).ToString(CultureInfo.InvariantCulture), $"member:{i:D12}" });
        await connection.AskAsync(["ZADD", "board", .. pairs], stop).ConfigureAwait(false);
    }
}
