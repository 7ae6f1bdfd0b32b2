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
    private Range taken;
    private RedisCommand? only; // the row of all commands, if they have the same name
    private ReadLevel level;

    /// <summary>The shard that executes the commands.</summary>
    public IShard Own { get; private set; } = null!;

    /// <summary>The permit for all commands.</summary>
    public Permit Permit { get; private set; } = null!;

    private ReadOnlySpan<RespArgs> Taken => CollectionsMarshal.AsSpan(calls)[taken];

    /// <summary>Takes the commands up to the next one that is not on keys. Returns false unless all of them may be plain.</summary>
    /// <param name="arrived">The commands that have arrived. They must stay as they are until they are answered.</param>
    /// <param name="from">The first one to take.</param>
    public bool TryTake(List<RespArgs> arrived, int from)
    {
        ReadOnlySpan<RespArgs> all = CollectionsMarshal.AsSpan(arrived);
        ReadOnlySpan<byte> name = all[from].Span(0);
        if (RedisCommands.Find(name) is not { } first || !PlainRun.MayTake(first, first)) return false;
        int end = from + 1;
        for (only = first; end < all.Length; end++)
        {
            if (all[end].Span(0).SequenceEqual(name)) continue;
            RedisCommand? other = RedisCommands.Find(all[end].Span(0));
            if (other is { IsOnKeys: false }) break;
            if (other is null || !PlainRun.MayTake(first, other)) return false;
            only = null;
        }

        (calls, taken) = (arrived, from..end);
        return session is { Queue: null, Database: 0, OnlyReceives: false, Watch.Count: 0, IsEnding: false };
    }

    /// <summary>Adds the taken commands to an empty run. Returns false at the first that is not plain, or not allowed.</summary>
    /// <param name="run">The run.</param>
    /// <param name="grant">The client's rights.</param>
    public bool TryAddTo(PlainRun run, Grant grant)
    {
        if (server.Shard is not { } own || LocalRun.LevelOf(own, mayBeStale: session.ReadsStale) is not { } ofReads) return false;
        Permit? permit = null;
        int maxValueBytes = server.Settings.MaxValueBytes;
        foreach (ref readonly RespArgs args in Taken)
        {
            var command = new Invocation(RowOf(args), args);
            if (!command.Row.Takes(args.Count) || RedisSession.Judge(grant, command, out _) is not { } given) return false;
            if (given != (permit ??= given) || !run.TryAdd(command, ofReads, maxValueBytes)) return false;
        }

        (Own, Permit, level) = (own, permit!, ofReads);
        return true;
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
        ReadOnlySpan<RespArgs> all = Taken;
        reply.BeginMany();
        for (int i = 0; i < all.Length; i++)
        {
            int errors = reply.Errors;
            run.WriteReply(i, reply);
            string? error = reply.Errors > errors ? reply.LastError : null;
            session.Ended(RowOf(all[i]), all[i], error, took);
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
}
