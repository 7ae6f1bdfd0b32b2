using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Bench.Keys;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using static Gache.Compare.Wires.RespConnection;

namespace Gache.Compare.Modes;

/// <summary>Measures mixed pipelines and channels, beside Valkey or Redis.</summary>
/// <remarks>It has a client of its own, because <c>redis-benchmark</c> cannot mix commands in a pipeline.</remarks>
internal static class ChannelsMode
{
    private const int Clients = 64;
    private const int KeyCount = 10_000;
    private const int Variants = 100; // different pipelines of one client

    private const int Subscribers = 1_000;
    private const int Broadcasts = 50;

    private static readonly string Value = new('v', 100);

    private static readonly Work FewPatterns = ToDevices(100);
    private static readonly Work ManyPatterns = ToDevices(50_000);

    private static readonly Work[] Works =
    [
        new("16 in a pipeline, SET and GET in turn", 16, 24, static random => string.Concat(Enumerable.Range(0, 8).Select(_ =>
            random.Next(KeyCount) is var key ? Encode("SET", $"key{key}", Value) + Encode("GET", $"key{key}") : ""))),
        new("PUBLISH to one subscriber", 1, 1, static _ => Encode("PUBLISH", "news", Value))
        {
            First = Encode("SUBSCRIBE", "news"), HasLimit = true,
        },
        FewPatterns,
        ManyPatterns,
    ];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        Console.WriteLine(bench.Circumstances(options));
        RedisProgram peer = RedisProgram.FindFirst();
        string[] names = [Contestants.One, Contestants.Three, peer.Name, Contestants.LimitRedis];
        CompareOptions some = options with { Only = [.. names.Where(options.Wants)] };
        var contestants = new Contestants(bench, some, new KeySpace("gache:8000", "", Value.Length), KeyCount);
        WireSubject[] subjects = [.. (await contestants.StartAsync(stop).ConfigureAwait(false)).Cast<WireSubject>()];
        (WireSubject Subject, Work Work, List<double> Rates)[] cases =
        [
            .. from subject in subjects
               from work in Works
               where work.HasLimit || subject.Name != Contestants.LimitRedis
               select (subject, work, new List<double>()),
        ];
        for (int round = 0; round < options.Rounds; round++)
        {
            for (int i = 0; i < cases.Length; i++)
            {
                (WireSubject subject, Work work, List<double> rates) = cases[(i + round) % cases.Length];
                rates.Add(await MeasureAsync(IPEndPoint.Parse(subject.Addresses[0]), work, options.Duration, stop).ConfigureAwait(false));
            }
        }

        var table = new MarkdownTable("who", "what", "commands/s", $"by {peer.Title}", "by 100 patterns");
        foreach ((WireSubject subject, Work work, List<double> rates) in cases)
        {
            List<double>? ofRedis = Array.Find(cases, other => other.Subject.Name == peer.Name && other.Work == work).Rates;
            List<double>? ofFew =
                work == ManyPatterns ? Array.Find(cases, other => other.Subject == subject && other.Work == FewPatterns).Rates : null;
            table.Add(subject.Name, work.Name, Spread.Of(rates).Show("0"), Ratio(rates, ofRedis), Ratio(rates, ofFew));
        }

        Console.WriteLine(table);
        var broadcasts = new MarkdownTable("who", $"ms from PUBLISH until {Subscribers} subscribers have the message");
        foreach (WireSubject subject in subjects.Where(static one => one.Name != Contestants.LimitRedis))
        {
            (IPEndPoint publisher, IPEndPoint other) = (IPEndPoint.Parse(subject.Addresses[0]), IPEndPoint.Parse(subject.Addresses[^1]));
            broadcasts.Add(subject.Name, Spread.Of(await BroadcastAsync(publisher, other, stop).ConfigureAwait(false)).Show("0.0"));
        }

        Console.WriteLine(broadcasts);
    }

    /// <summary>Returns the work of an MQTT broker: each device has a pattern, and each message matches one of them.</summary>
    private static Work ToDevices(int count)
    {
        string[] devices = [.. Enumerable.Range(0, count).Select(static _ => $"devices/{Guid.NewGuid()}")];
        return new($"PUBLISH to one of {count} patterns", 1, 1, Next)
        {
            First = Encode(["PSUBSCRIBE", .. devices.Select(static device => $"{device}/*/set")]),
        };

        string Next(Random random) => Encode("PUBLISH", $"{devices[random.Next(count)]}/lamp/set", Value);
    }

    private static string Ratio(List<double> rates, List<double>? others) =>
        others is null || others == rates ? "" : Spread.Of(rates.Zip(others, static (mine, theirs) => mine / theirs)).Show("0.00");

    private static async Task<double> MeasureAsync(IPEndPoint server, Work work, TimeSpan duration, CancellationToken stop)
    {
        byte[][][] pipelines = [.. Enumerable.Range(0, Clients).Select(static seed => new Random(seed))
            .Select(random => Enumerable.Range(0, Variants).Select(_ => Encoding.ASCII.GetBytes(work.Next(random))).ToArray())];
        using Socket beside = await OpenAsync(server, work.First, stop).ConfigureAwait(false);
        Task reading = DropAllAsync(beside, stop);
        var clock = Stopwatch.StartNew();
        long[] done = await Task.WhenAll(pipelines.Select(SendAsync)).ConfigureAwait(false);
        double rate = done.Sum() * work.Commands / clock.Elapsed.TotalSeconds;
        if (reading.IsCompleted) throw new CompareException($"{server} has disconnected the client beside {work.Name}");
        beside.Shutdown(SocketShutdown.Send);
        await reading.ConfigureAwait(false);
        return rate;

        async Task<long> SendAsync(byte[][] own)
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectAsync(server, stop).ConfigureAwait(false);
            byte[] replies = new byte[4_096];
            long sent = 0;
            for (; clock.Elapsed < duration; sent++)
            {
                await socket.SendAsync(own[sent % own.Length], stop).ConfigureAwait(false);
                for (int lines = 0; lines < work.ReplyLines;)
                {
                    int length = await socket.ReceiveAsync(replies, stop).ConfigureAwait(false);
                    if (length == 0 || replies.AsSpan(0, length).Contains((byte)'-'))
                        throw new CompareException($"{server} answers {work.Name} with: {Encoding.UTF8.GetString(replies, 0, length)}");

                    lines += replies.AsSpan(0, length).Count((byte)'\n');
                }
            }

            return sent;
        }
    }

    /// <summary>Publishes one message after the other. Returns the milliseconds until the last subscriber had each.</summary>
    private static async Task<List<double>> BroadcastAsync(IPEndPoint publishAt, IPEndPoint subscribeAt, CancellationToken stop)
    {
        using Socket publisher = await OpenAsync(publishAt, Encode("PING"), stop).ConfigureAwait(false);
        byte[] publish = Encoding.ASCII.GetBytes(Encode("PUBLISH", "all", Value)), ignored = new byte[4_096];
        List<Socket> subscribers = [];
        List<double> times = [];
        try
        {
            while (subscribers.Count < Subscribers)
                subscribers.Add(await OpenAsync(subscribeAt, Encode("SUBSCRIBE", "all"), stop).ConfigureAwait(false));

            while (times.Count < Broadcasts)
            {
                Task all = Task.WhenAll(subscribers.Append(publisher).Select(one => one.ReceiveAsync(ignored, stop).AsTask()));
                long began = Stopwatch.GetTimestamp();
                await publisher.SendAsync(publish, stop).ConfigureAwait(false);
                await all.ConfigureAwait(false);
                times.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            }
        }
        finally
        {
            subscribers.ForEach(static one => one.Dispose());
        }

        return times;
    }

    /// <summary>Connects, and waits for the reply to a first command.</summary>
    private static async Task<Socket> OpenAsync(IPEndPoint server, string command, CancellationToken stop)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(server, stop).ConfigureAwait(false);
        await socket.SendAsync(Encoding.ASCII.GetBytes(command), stop).ConfigureAwait(false);
        byte[] reply = new byte[1_024];
        int length = await socket.ReceiveAsync(reply, stop).ConfigureAwait(false);
        if (length > 0 && reply[0] != '-') return socket;
        socket.Dispose();
        throw new CompareException($"{server} answers a first command with: {Encoding.UTF8.GetString(reply, 0, length)}");
    }

    private static async Task DropAllAsync(Socket socket, CancellationToken stop)
    {
        byte[] ignored = new byte[64 * 1024];
        for (int length = 1; length > 0;) length = await socket.ReceiveAsync(ignored, stop).ConfigureAwait(false);
    }

    /// <summary>A pipeline that each client sends again and again.</summary>
    private sealed record Work(string Name, int Commands, int ReplyLines, Func<Random, string> Next)
    {
        /// <summary>The command that one more client sends before the others begin. It then reads whatever comes.</summary>
        public string First { get; init; } = Encode("PING");

        /// <summary>True if the minimal program takes part. It only syncs the command to a log, and delivers nothing.</summary>
        public bool HasLimit { get; init; }
    }
}
