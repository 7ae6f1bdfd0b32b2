using System.Net;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Queues;

/// <summary>The limit that a backlog meets.</summary>
public enum BacklogLimit
{
    /// <summary>The nodes have their default limits.</summary>
    None,

    /// <summary>The nodes have little memory, and most jobs go to disk (P21).</summary>
    Overflow,

    /// <summary>The same, and the jobs belong to an application.</summary>
    OverflowOfApplication,

    /// <summary>Small jobs have filled the memory.</summary>
    Memory,

    /// <summary>Large jobs have filled the disk of a follower.</summary>
    Disk,

    /// <summary>Small jobs have filled the quota of an application.</summary>
    Quota,

    /// <summary>Sessions have filled such a quota.</summary>
    Sessions,
}

/// <summary>A producer that takes all space that workers free, and an application that stores sessions beside it.</summary>
internal sealed class FullBacklog : IAsyncDisposable
{
    /// <summary>The producer's queue. Nobody drains it.</summary>
    public const string Queue = "ballast";

    private const int Sessions = 300;

    /// <summary>The web servers have another address than the workers.</summary>
    private static readonly IPAddress WebServer = IPAddress.Parse("127.0.0.2");

    private readonly RespClient client;
    private readonly string job;
    private readonly bool fillsSessions;
    private readonly List<string> refusedSessions = [];
    private Task running = Task.CompletedTask;
    private volatile bool isEnding;
    private int refusedJobs;

    private FullBacklog(RespClient client, string job, bool fillsSessions) =>
        (this.client, this.job, this.fillsSessions) = (client, job, fillsSessions);

    /// <summary>Pushes jobs until one is refused, and goes on in the background.</summary>
    public static async Task<FullBacklog> StartAsync(Node node, BacklogLimit limit, string? password)
    {
        RespClient client = await RespClient.OpenAsync(new IPEndPoint(IPAddress.Loopback, node.Port), from: WebServer);
        var backlog = new FullBacklog(client, new('j', limit == BacklogLimit.Disk ? 20_000 : 1_500), limit == BacklogLimit.Sessions);
        if (password is not null) Assert.Equal("OK", await backlog.client.AskAsync("AUTH", password));
        foreach (int count in new[] { 100, 10, 1 })
        {
            string reply;
            do reply = await backlog.PushAsync(count);
            while (!IsRefusal(reply));
            Assert.StartsWith(limit == BacklogLimit.Disk ? "-MISCONF" : "-OOM", reply, StringComparison.Ordinal);
        }

        backlog.running = Task.Run(backlog.RunAsync);
        return backlog;
    }

    /// <summary>Waits until the producer has taken the space that workers have freed so far.</summary>
    public Task RefilledAsync()
    {
        int before = Volatile.Read(ref refusedJobs);
        return Wait.UntilAsync("the producer is refused again", () => Task.FromResult(Volatile.Read(ref refusedJobs) > before + 1));
    }

    /// <summary>Stops, and checks that only the producer was refused.</summary>
    public async Task EndAsync()
    {
        isEnding = true;
        await running;
        Assert.Empty(refusedSessions);
        Assert.NotEqual(0, refusedJobs);
    }

    public async ValueTask DisposeAsync()
    {
        isEnding = true;
        client.Dispose();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static bool IsRefusal(string reply) => reply.Split(' ')[0] is "-OOM" or "-MISCONF";

    private Task<string> PushAsync(int count) => client.AskAsync(fillsSessions
        ? ["MSET", .. Enumerable.Range(0, count).SelectMany(_ => new[] { $"session:{Guid.NewGuid()}", job })]
        : ["LPUSH", Queue, .. Enumerable.Repeat(job, count)]);

    private async Task RunAsync()
    {
        for (int round = 0; !isEnding; round++)
        {
            if (IsRefusal(await PushAsync(count: 10))) refusedJobs++;
            string reply = await client.AskAsync("SET", $"session:{round % Sessions}", new string('s', 300 + (round % 7)), "EX", "600");
            if (IsRefusal(reply) && !fillsSessions) refusedSessions.Add(reply);
        }
    }
}
