using Gache.Cluster.Routing;
using Gache.Commands;
using Gache.Node.Routing;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;

namespace Gache.Node.Commands;

/// <summary>The fast path: gives the commands of a connection straight to this node's replica, if it serves all of them.</summary>
/// <remarks>
/// A pipeline of only <c>GET</c>s becomes plain reads, whose large values are not copied. One of only plain writes needs no rehearsal.
/// Any other is one request. Steps that stay open need the <see cref="CommandRunner"/>. Its owner can use the object again.
/// </remarks>
internal sealed class LocalRun(Router router, CommandRunner runner)
{
    private const int KeptSteps = 64;

    private readonly KeyReads reads = new();
    private ValueTask<WriteAnswer>[] writes = [];

    /// <summary>Returns the level at which this node itself can execute the steps; null if they must be forwarded.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="steps">The steps.</param>
    /// <param name="mayBeStale">True if a follower may answer: the client allows it, and all steps only read.</param>
    public ReadLevel? LevelOf(IShard own, List<CommandStep> steps, bool mayBeStale)
    {
        bool isLeader = own.Status.Role == ReplicaRole.Leader;
        if (!isLeader && !mayBeStale) return null;
        foreach (CommandStep step in steps)
            if (router.RouteOf(step.Slot, isStaleRead: !isLeader).Kind != RouteKind.Here) return null;

        return isLeader ? ReadLevel.Linearizable : ReadLevel.Stale;
    }

    /// <summary>Executes open steps. If one stays open, all later ones stay open or have not overtaken it (P14).</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="steps">At most <see cref="ManyLimits.LinesAtOnce"/> steps.</param>
    /// <param name="level">The promise of reads.</param>
    /// <param name="copies">Grows with the values that the replica copies for plain reads.</param>
    /// <param name="maxHeldBytes">Reads stay open once the values before them have more bytes than this.</param>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public ValueTask RunAsync(IShard own, List<CommandStep> steps, ReadLevel level, BudgetShare copies, int maxHeldBytes)
    {
        if (steps.TrueForAll(static step => step.Call is null && step.Command.Row.Name == "GET"))
            return steps is [var one] ? ReadAsync(own, one, level) : ReadAsync(own, steps, level, copies, maxHeldBytes);

        bool arePlain = steps.TrueForAll(static step => step.Call is null && step.Command.Row.Plain is not null)
            && steps.TrueForAll(static step => step.TryEncode());
        return arePlain ? WriteAsync(own, steps) : RunRequestAsync(own, steps, level);
    }

    /// <summary>Frees the memory of the last values. Call this after their replies were written.</summary>
    public void Clear()
    {
        reads.Clear();
        if (writes.Length > KeptSteps) writes = [];
    }

    private static async ValueTask ReadAsync(IShard own, CommandStep step, ReadLevel level) =>
        TryEnd(step, await own.ReadAsync(step.Permit, step.Key, level).ConfigureAwait(false));

    private async ValueTask ReadAsync(IShard own, List<CommandStep> steps, ReadLevel level, BudgetShare copies, int maxHeldBytes)
    {
        reads.Begin(copies);
        foreach (CommandStep step in steps) reads.Add(step.Key, step.Slot);
        await own.ReadAsync(steps[0].Permit, reads, level).ConfigureAwait(false);
        int ended = 0;
        for (long held = 0; ended < steps.Count && held <= maxHeldBytes; held += steps[ended++].Result.Value.Length)
        {
            bool lacksMemory = ended > 0 && reads[ended].Refusal is { } refusal && refusal == reads.NoRoom; // they are read again later
            if (lacksMemory || !TryEnd(steps[ended], reads[ended])) break;
        }

        for (int i = ended; i < steps.Count; i++) reads[i].Dispose();
        reads.Begin(); // or it would keep the copies that the steps release, while the client reads slowly (P10)
    }

    /// <summary>Ends a read, without a copy of its value. Returns false if another node can answer it; then it stays open.</summary>
    private static bool TryEnd(CommandStep step, in ReadAnswer read)
    {
        if (read.Refusal is not { } refusal) step.End(read);
        else if (StepEnd.Refused(refusal) is { MayGoElsewhere: false } end) step.End(end);
        return step.IsDone;
    }

    private async ValueTask WriteAsync(IShard own, List<CommandStep> steps)
    {
        if (writes.Length < steps.Count) writes = new ValueTask<WriteAnswer>[Math.Max(16, steps.Count)];
#pragma warning disable CA2012 // Each is awaited once, below.
        using (own.Gather(onlyWrites: true))
            for (int i = 0; i < steps.Count; i++) writes[i] = own.WriteThroughFailoverAsync(steps[i].Permit, steps[i].Give().Command!);
#pragma warning restore CA2012

        // Answers usually come in the order of the log. Then only the last write makes this method wait.
        StepEnd[]? ends = null;
        for (int i = steps.Count - 1; i >= 0; i--)
        {
            var end = StepEnd.Of(await writes[i].ConfigureAwait(false));
            if (end.Kind == StepEndKind.Written) steps[i].End(end);
            else (ends ??= new StepEnd[steps.Count])[i] = end;
        }

        if (ends is null) return;
        for (int i = 0; i < ends.Length; i++)
            if (steps[i].IsDone) ends[i] = steps[i].Result;

        BatchRun.Settle(steps, ends, mayGoElsewhere: true);
    }

    private async ValueTask RunRequestAsync(IShard own, List<CommandStep> steps, ReadLevel level)
    {
        using var replies = new BudgetShare(runner.Replies);
        var calls = new CommandCall[steps.Count];
        for (int i = 0; i < calls.Length; i++)
        {
            steps[i].MakeCall();
            calls[i] = steps[i].Call!;
        }

        ShardRequest request = runner.RequestOf(calls, replies, level, isLong: false, default);
        await request.RunAsync(own, steps[0].Permit).ConfigureAwait(false);
        StepEnd[] ends = request.End();
        for (int i = 0; i < ends.Length; i++)
        {
            // A request goes on after a call only if that call has ended for good. So the first one that has not is the last to look at.
            bool needsRunner = ends[i].IsHandedBack || ends[i].Answer.Refusal is { Code: RefusalCode.MemberTooOld };
            if (needsRunner || (ends[i].MayGoElsewhere && !ends.Skip(i).Any(static end => end.IsUnknown))) return;
            steps[i].End(ends[i]);
        }
    }
}
