using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Server.Http.Many;

namespace Gache.Server.Redis;

/// <summary>Carries out steps at this node's own replica.</summary>
internal static class StepsHere
{
    /// <summary>Reads keys. If a read stays open, all later reads stay open, too, so that no read shows an older state than one before it.</summary>
    /// <returns>The bytes of the values that wait for their replies. If they exceed <paramref name="mostHeld"/>, the remaining reads must
    /// wait.</returns>
    public static async ValueTask<long> ReadAsync(
        IShard own, KeyReads reads, List<RedisStep> steps, ReadLevel level, long held, int mostHeld, BudgetShare copies)
    {
        reads.Begin(copies);
        foreach (RedisStep step in steps) reads.Add(step.Key, step.Slot, step.SkipsValue);
        await own.ReadAsync(steps[0].Permit, reads, level).ConfigureAwait(false);
        int ended = 0;
        for (long before = held; ended < steps.Count; held += steps[ended++].Trim())
        {
            if (!steps[ended].IsJoined) before = held;
            if (held <= mostHeld && TryEnd(steps[ended], reads[ended])) continue;
            if (held - before <= mostHeld) ReopenFrom(steps, ended); // otherwise their command is refused for its size
            break;
        }

        for (int i = ended; i < steps.Count; i++) reads[i].Dispose();
        reads.Begin(); // or it would keep the copies that the steps release, while the client reads slowly (P10)
        return held;
    }

    /// <summary>Forgets the results of a read, of the reads that are joined with it, and of all later ones.</summary>
    public static void ReopenFrom(List<RedisStep> steps, int first)
    {
        while (first > 0 && steps[first].IsJoined) first--;
        for (int i = first; i < steps.Count; i++) steps[i].Reopen();
    }

    /// <summary>Begins writes. Their answers come in the order of the log.</summary>
    /// <param name="own">The shard.</param>
    /// <param name="writes">Gets the tasks, each at the index of its step.</param>
    /// <param name="steps">The steps.</param>
    public static void BeginWrites(IShard own, ValueTask<WriteAnswer>[] writes, List<RedisStep> steps)
    {
#pragma warning disable CA2012 // Each is awaited once, by the caller.
        using (own.Gather(onlyWrites: true))
            for (int i = 0; i < steps.Count; i++) writes[i] = own.WriteAsync(steps[i].Permit, steps[i].Give().Command!);
#pragma warning restore CA2012
    }

    /// <summary>Ends the writes that were refused. Those that another node may carry out stay open.</summary>
    /// <param name="steps">The writes. All others among them have ended.</param>
    /// <param name="ends">The refusals, each at the index of its write.</param>
    /// <returns>False if a write stays open.</returns>
    public static bool TrySettle(List<RedisStep> steps, StepEnd[] ends)
    {
        for (int i = 0; i < ends.Length; i++)
            if (steps[i].IsDone) ends[i] = steps[i].Result;

        BatchRun.Settle(steps, ends, mayGoElsewhere: true);
        return steps.TrueForAll(static step => step.IsDone);
    }

    /// <summary>Ends a read, without a copy of its value. Returns false if another node can answer it; then it stays open.</summary>
    public static bool TryEnd(RedisStep step, in ReadAnswer read)
    {
        if (read.Refusal is not { } refusal)
        {
            step.End(read);
            return true;
        }

        var end = StepEnd.Refused(refusal);
        if (end.MayGoElsewhere) return false;
        step.End(end);
        return true;
    }
}
