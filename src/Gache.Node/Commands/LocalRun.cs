using Gache.Cluster.Routing;
using Gache.Commands;
using Gache.Node.Requests;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;

namespace Gache.Node.Commands;

/// <summary>The fast path: gives the commands of a connection straight to this node's replica, if it serves all of them.</summary>
/// <remarks>
/// They are a <see cref="PlainRun"/> if they can be, and else one request. Steps that stay open need the <see cref="CommandRunner"/>.
/// Its owner can use the object again.
/// </remarks>
internal sealed class LocalRun(Router router, CommandRunner runner)
{
    /// <summary>Runs the commands if they are plain. Clear it after their replies were written.</summary>
    public PlainRun Plain { get; } = new(router);

    /// <summary>Returns the level at which this node can execute commands of its own shard; null if they must be forwarded.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="mayBeStale">True if a follower may answer.</param>
    public static ReadLevel? LevelOf(IShard own, bool mayBeStale) =>
        own.Status.Role == ReplicaRole.Leader ? ReadLevel.Linearizable : mayBeStale ? ReadLevel.Stale : null;

    /// <summary>Returns the level at which this node itself can execute the steps; null if they must be forwarded.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="steps">The steps.</param>
    /// <param name="mayBeStale">True if a follower may answer: the client allows it, and all steps only read.</param>
    public ReadLevel? LevelOf(IShard own, List<CommandStep> steps, bool mayBeStale)
    {
        if (LevelOf(own, mayBeStale) is not { } level) return null;
        foreach (CommandStep step in steps)
            if (router.RouteOf(step.Slot, isStaleRead: level == ReadLevel.Stale).Kind != RouteKind.Here) return null;

        return level;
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
        foreach (CommandStep step in steps)
            if (step.Call is not null || !PlainRun.MayTake(steps[0].Command.Row, step.Command.Row))
                return RunRequestAsync(own, steps, level);

        foreach (CommandStep step in steps)
        {
            if (Plain.TryAdd(step.Command, level, step.Options.MaxValueBytes)) continue;
            Plain.Forget();
            return RunRequestAsync(own, steps, level);
        }

        return RunPlainAsync(own, steps, level, copies, maxHeldBytes);
    }

    private async ValueTask RunPlainAsync(IShard own, List<CommandStep> steps, ReadLevel level, BudgetShare copies, int maxHeldBytes)
    {
        await Plain.RunAsync(own, steps[0].Permit, level, copies).ConfigureAwait(false);
        Plain.End(steps, maxHeldBytes);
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
