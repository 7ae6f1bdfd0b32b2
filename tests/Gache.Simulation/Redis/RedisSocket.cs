using System.Text;
using Gache.Commands;
using Gache.Commands.Types;
using Gache.Node.Commands;
using Gache.Simulation.Nodes;
using Gache.Store.Effects;

namespace Gache.Simulation.Redis;

/// <summary>The connection of a client to one process. A command is given as one line, with blanks between its arguments.</summary>
/// <remarks>A client has no timeout. So a request that is never answered shows as a client that does not end.</remarks>
/// <param name="redis">The clients of the world.</param>
/// <param name="client">The number of the client.</param>
/// <param name="node">The process.</param>
/// <param name="random">Draws the time of each way.</param>
internal sealed class RedisSocket(RedisWorld redis, int client, RedisPart node, SeededRandom random)
{
    private static readonly TimeSpan MostWay = TimeSpan.FromMicroseconds(300);
    private static readonly RedisReply NotConnected = RedisReply.Error("TRYAGAIN the connection is closed");
    private static readonly RedisReply Broken = RedisReply.Error($"{RedisErrors.Unknown} (the connection broke)");

    private WatchedKey[] watched = [];

    /// <summary>The number of the client.</summary>
    public int Client => client;

    /// <summary>The machine at the other end.</summary>
    public Machine Machine => node.Machine;

    /// <summary>The process at the other end.</summary>
    public RedisPart Node => node;

    /// <summary>Splits a line into a command and its arguments.</summary>
    public static Invocation Parse(string line)
    {
        byte[] bytes = Encoding.ASCII.GetBytes(line);
        List<ArgPlace> places = [];
        foreach (Range part in line.AsSpan().Split(' ')) places.Add(new ArgPlace(part.Start.Value, part.End.Value - part.Start.Value));
        var args = new RespArgs(bytes, [.. places], 0, places.Count);
        return CommandTable.Find(args.Span(0)) is { } row && row.Takes(args.Count)
            ? new Invocation(row, args) { Script = row.Script == ScriptArgument.None ? null : SampleScripts.Named(args.Text(1)) }
            : throw new ArgumentException($"this is no command: {line}", nameof(line));
    }

    /// <summary>Sends commands as one pipeline.</summary>
    public Task<RedisReply[]> SendAsync(params string[] commands) =>
        AskAsync(commands, commands.Length, () => node.RunAsync([.. commands.Select(Parse)]));

    /// <summary>Sends a command that may wait for items.</summary>
    public async Task<RedisReply> BlockAsync(string command) =>
        (await AskAsync([command], 1, () => node.BlockAsync(Parse(command)), mayWait: true).ConfigureAwait(false))[0];

    /// <summary>Watches keys until the next transaction. Returns false if that was refused.</summary>
    public async Task<bool> WatchAsync(params string[] keys)
    {
        string line = $"WATCH {string.Join(' ', keys)}";
        Invocation watch = Parse(line);
        var call = new CommandCall([watch]) { Options = RedisPart.Options };
        RedisReply reply = (await AskAsync([line], 1, () => node.RunAsync(call)).ConfigureAwait(false))[0];
        KeyVersion[] versions = reply.IsExecuted ? WatchCommand.VersionsOf(Encoding.Latin1.GetBytes(reply.Wire)) : [];
        watched = [.. versions.Select((version, i) => new WatchedKey(watch.Args[i + 1], version))];
        return reply.IsExecuted;
    }

    /// <summary>Forgets the watched keys.</summary>
    public void Unwatch() => watched = [];

    /// <summary>Sends commands between <c>MULTI</c> and <c>EXEC</c>.</summary>
    /// <returns>A reply for each command. If a watched key has changed, all are refused.</returns>
    public async Task<RedisReply[]> ExecAsync(params string[] commands)
    {
        var call = new CommandCall([.. commands.Select(Parse)], watched) { IsTransaction = true, Options = RedisPart.Options };
        Unwatch();
        RedisReply reply = (await AskAsync(["MULTI", .. commands], 1, () => node.RunAsync(call)).ConfigureAwait(false))[0];
        if (reply.IsNull && call.Watched.Count > 0)
        {
            redis.Count(RedisCounts.Conflicts);
            reply = RedisReply.Error("TRYAGAIN a watched key has changed") with { Places = reply.Places };
        }

        return reply.IsExecuted ? reply.Items() : [.. commands.Select(_ => reply)];
    }

    /// <summary>Runs a request in the process. The task continues in an event outside of all processes.</summary>
    private Task<RedisReply[]> AskAsync(string[] commands, int count, Func<Task<RedisReply[]>> run, bool mayWait = false)
    {
        var done = new TaskCompletionSource<RedisReply[]>();
        (long sent, TimeSpan began) = (redis.NextPlace(), redis.Now);
        if (!node.Process.IsAlive)
        {
            Answer([.. Enumerable.Repeat(NotConnected, count)]);
            return done.Task;
        }

        node.Process.Killed += Break;
        node.Process.After(random.Between(TimeSpan.Zero, MostWay), () => redis.Launch(async () =>
        {
            RedisReply[] replies = await run().ConfigureAwait(false);
            node.Process.Killed -= Break;
            if (node.Process.IsAlive) Answer(replies);
        }));
        return done.Task;

        void Break() => Answer([.. Enumerable.Repeat(Broken, count)]);

        void Answer(RedisReply[] replies) => redis.World.Scheduler.After(random.Between(TimeSpan.Zero, MostWay), () =>
        {
            (long, long) places = (sent, redis.NextPlace());
            redis.SeeAnswer(this, began, commands, replies, mayWait);
            done.SetResult([.. replies.Select(reply => reply with { Places = places })]);
        });
    }
}
