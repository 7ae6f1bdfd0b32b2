using System.Runtime.InteropServices;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Reads;

namespace Gache.Server.Resp;

/// <summary>A connection's side of a <see cref="PlainRun"/>: it checks the commands before, and counts them afterwards.</summary>
internal sealed class PlainCommands(RedisSession session)
{
    private readonly RedisServer server = session.Server;
    private List<RespArgs> calls = [];
    private int from;
    private RedisCommand? only; // the row of all commands, if they have the same name
    private ReadLevel level;

    /// <summary>The shard that executes the commands.</summary>
    public IShard Own { get; private set; } = null!;

    /// <summary>The permit for all commands.</summary>
    public Permit Permit { get; private set; } = null!;

    private ReadOnlySpan<RespArgs> Taken => CollectionsMarshal.AsSpan(calls)[from..];

    /// <summary>Adds the commands to a run. Returns false at the first that is not plain, or not allowed.</summary>
    /// <param name="run">An empty run.</param>
    /// <param name="arrived">The commands that have arrived. They must stay as they are until they are answered.</param>
    /// <param name="first">The first one to take.</param>
    /// <param name="grant">The client's rights.</param>
    public bool TryTake(PlainRun run, List<RespArgs> arrived, int first, Grant grant)
    {
        if (session is not { Queue: null, Database: 0, OnlyReceives: false, Watch.Count: 0 } || server.Shard is not { } own) return false;
        if (LocalRun.LevelOf(own, mayBeStale: session.ReadsStale) is not { } ofReads) return false;
        (calls, from, level, Own) = (arrived, first, ofReads, own);
        return TryAdd(run, grant);
    }

    /// <inheritdoc cref="PlainRun.RunAsync"/>
    public ValueTask RunAsync(PlainRun run, BudgetShare copies) => run.RunAsync(Own, Permit, level, copies);

    /// <summary>Prepares the replies for the case that the commands take too long.</summary>
    public void AddLateReplies(LateReplies late)
    {
        foreach (ref readonly RespArgs args in Taken)
        {
            RedisCommand command = RowOf(args);
            late.Add(command, args, mayChange: command.IsWrite);
        }
    }

    /// <summary>Writes the replies of a run that has gone well.</summary>
    /// <param name="run">The run.</param>
    /// <param name="reply">Takes the replies.</param>
    /// <param name="took">The time of the run, in microseconds.</param>
    public void Reply(PlainRun run, RespWriter reply, long took)
    {
        ReadOnlySpan<RespArgs> taken = Taken;
        reply.BeginMany();
        for (int i = 0; i < taken.Length; i++)
        {
            int errors = reply.Errors;
            run.WriteReply(i, reply);
            string? error = reply.Errors > errors ? reply.LastError : null;
            session.Ended(RowOf(taken[i]), taken[i], error, took);
            if (error is null && !run.HasWrites) server.Lookups.Count(run.HasFound(i));
        }

        reply.EndMany();
    }

    /// <summary>Adds a step for each command to a plan.</summary>
    public void MakeSteps(PipelinePlan plan, in CallOptions options)
    {
        foreach (ref readonly RespArgs args in Taken) plan.Add(new Invocation(RowOf(args), args), Permit, options, watched: null);
    }

    private RedisCommand RowOf(in RespArgs args) => only ?? RedisCommands.Find(args.Span(0))!;

    private bool TryAdd(PlainRun run, Grant grant)
    {
        RedisCommand? command = null;
        Permit? permit = null;
        ReadOnlySpan<byte> name = default;
        int maxValueBytes = server.Settings.MaxValueBytes;
        foreach (ref readonly RespArgs args in Taken)
        {
            if (command is null || !args.Span(0).SequenceEqual(name))
            {
                name = args.Span(0);
                RedisCommand? found = RedisCommands.Find(name);
                if (found is null || !PlainRun.MayTake(found)) return false;
                (only, command) = (command is null ? found : null, found);
            }

            var invocation = new Invocation(command, args);
            if (!command.Takes(args.Count) || RedisSession.Judge(grant, invocation, out _) is not { } given) return false;
            if (given != (permit ??= given) || !run.TryAdd(invocation, level, maxValueBytes)) return false;
        }

        Permit = permit!;
        return true;
    }
}
