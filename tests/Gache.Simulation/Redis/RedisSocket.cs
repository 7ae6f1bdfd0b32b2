using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Commands;
using Gache.Simulation.Nodes;
using Gache.Store;

namespace Gache.Simulation.Redis;

/// <summary>The connection of a client to one process. A command is given as one line, with blanks between its arguments.</summary>
/// <remarks>A client has no timeout. So a request that is never answered shows as a client that does not end.</remarks>
/// <param name="redis">The clients of the world.</param>
/// <param name="client">The number of the client.</param>
/// <param name="node">The process.</param>
/// <param name="random">Draws the time of each way.</param>
/// <param name="isAdmin">True if the client has all permissions.</param>
internal sealed class RedisSocket(RedisWorld redis, int client, RedisProcess node, SeededRandom random, bool isAdmin = false)
{
    /// <summary>Stands for the reply to a command that a closed connection has surely not executed.</summary>
    public static readonly RedisReply NotConnected = RedisReply.Error("TRYAGAIN the connection is closed");

    /// <summary>Stands for the reply to a command whose connection has ended under it.</summary>
    public static readonly RedisReply Broken = RedisReply.Error($"{RedisErrors.Unknown} (the connection broke)");

    private static readonly TimeSpan MostWay = TimeSpan.FromMicroseconds(300);

    private readonly SimulatedSession session = new(node, isAdmin: isAdmin);

    /// <summary>The node's end of the connection.</summary>
    public SimulatedSession Session => session;

    /// <summary>The number of the client.</summary>
    public int Client => client;

    /// <summary>The machine at the other end.</summary>
    public Machine Machine => node.Machine;

    /// <summary>The process at the other end.</summary>
    public RedisProcess Node => node;

    /// <summary>Splits a line into a command and its arguments.</summary>
    public static Invocation Parse(string line)
    {
        RespArgs args = ArgsOf(line.Split(' '));
        return CommandTable.Find(args.Span(0)) is { } row && row.Takes(args.Count)
            ? new Invocation(row, args) { Script = ScriptOf(row.Script) }
            : throw new ArgumentException($"this is no command: {line}", nameof(line));

        Script? ScriptOf(ScriptArgument kind) => kind switch
        {
            ScriptArgument.None => null,
            ScriptArgument.Function => SampleScripts.Library,
            _ => SampleScripts.Named(args.Text(1)),
        };
    }

    /// <summary>Sends commands as one pipeline.</summary>
    public Task<RedisReply[]> SendAsync(params string[] commands) => AskAsync(commands, commands.Length);

    /// <summary>Sends a pipeline, and pauses before each read of its replies.</summary>
    public Task<RedisReply[]> SendAndReadSlowlyAsync(string[] commands, Func<TimeSpan> nextPause)
    {
        session.NextReadPause = nextPause;
        return AskAsync(commands, commands.Length, mayWait: true);
    }

    /// <summary>Sends commands as <see cref="BatchLines"/>, beside this connection.</summary>
    public Task<RedisReply[]> SendAsBatchAsync(string[] commands) =>
        AskAsync(commands, commands.Length, run: () => BatchLines.RunAsync(node, commands));

    /// <summary>Interrupts the client after a time, if its commands are running then.</summary>
    public void InterruptAfter(TimeSpan delay, Interruption how) => node.Process.After(delay, () => session.Interrupt(how));

    /// <summary>Receives messages until the connection ends. The client sends no further command.</summary>
    /// <param name="receive">Takes each message.</param>
    /// <param name="nextPause">Returns how long the client takes to read; null if it reads at once.</param>
    public void Listen(Action<RedisReply> receive, Func<TimeSpan>? nextPause)
    {
        session.NextReadPause = nextPause;
        node.Process.After(TimeSpan.Zero, () => redis.Launch(() => session.ListenAsync(receive)));
    }

    /// <summary>Ends a connection that listens.</summary>
    public void Close() => node.Process.After(TimeSpan.Zero, session.Abort);

    /// <summary>Sends a command that may wait long for items.</summary>
    public async Task<RedisReply> BlockAsync(string command) => (await BlockAsync(command, times: 1).ConfigureAwait(false))[0];

    /// <summary>Sends such a command several times, as one pipeline.</summary>
    public Task<RedisReply[]> BlockAsync(string command, int times) =>
        AskAsync([.. Enumerable.Repeat(command, times)], times, mayWait: true);

    /// <summary>Watches keys until the next transaction. Returns false if that was refused.</summary>
    public async Task<bool> WatchAsync(params string[] keys) =>
        (await SendAsync($"WATCH {string.Join(' ', keys)}").ConfigureAwait(false))[0].IsExecuted;

    /// <summary>Sends commands between <c>MULTI</c> and <c>EXEC</c>.</summary>
    /// <returns>A reply for each command. If a watched key has changed, all are refused.</returns>
    public async Task<RedisReply[]> ExecAsync(params string[] commands)
    {
        RedisReply reply = (await AskAsync(["MULTI", .. commands, "EXEC"], 1).ConfigureAwait(false))[0];
        if (reply.IsNull)
        {
            redis.Count(RedisCounts.Conflicts);
            reply = RedisReply.Error("TRYAGAIN a watched key has changed") with { Places = reply.Places };
        }

        return reply.IsExecuted ? reply.Items() : [.. commands.Select(_ => reply)];
    }

    /// <summary>Makes a command of its name and arguments.</summary>
    public static RespArgs ArgsOf(string[] parts)
    {
        var places = new ArgPlace[parts.Length];
        for (int i = 0, at = 0; i < parts.Length; at += parts[i++].Length) places[i] = new ArgPlace(at, parts[i].Length);
        return new RespArgs(Encoding.Latin1.GetBytes(string.Concat(parts)), places, 0, places.Length);
    }

    /// <summary>Splits a line, and replaces the name of a script by its text, or by its hash after the node has loaded it.</summary>
    /// <remarks><c>FUNCTION LOAD</c> gets the text of the sample library as its last argument, or that of a named application.</remarks>
    private RespArgs Encode(string line)
    {
        string[] parts = line.Split(' ');
        if (parts is ["FUNCTION", "LOAD", "REPLACE", var owner]) return ArgsOf([.. parts[..^1], TenantCode.LibraryOf(owner)]);
        if (parts is ["FUNCTION", "LOAD", ..]) return ArgsOf([.. parts, Encoding.ASCII.GetString(SampleScripts.Library.Text)]);
        if (CommandTable.Find(Encoding.ASCII.GetBytes(parts[0])) is not { Script: ScriptArgument.Text or ScriptArgument.Hash } row)
            return ArgsOf(parts);

        byte[] text = SampleScripts.Named(parts[1]).Text;
        parts[1] = Encoding.ASCII.GetString(row.Script == ScriptArgument.Text ? text : node.Host.Scripts.Load(Scope.Ordinary, text).Hash);
        return ArgsOf(parts);
    }

    /// <summary>Runs a pipeline in the process, and returns its last replies. The task continues outside of all processes.</summary>
    private Task<RedisReply[]> AskAsync(string[] commands, int count, bool mayWait = false, Func<Task<RedisReply[]>>? run = null)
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
            RedisReply[] replies = await (run?.Invoke() ?? session.RunAsync(commands.Select(Encode))).ConfigureAwait(false);
            node.Process.Killed -= Break;
            if (node.Process.IsAlive) Answer(replies[^count..]);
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
