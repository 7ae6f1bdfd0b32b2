using Gache.Cluster.Routing;
using Gache.Commands;
using Gache.Commands.Types;
using Gache.Node.Requests;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Slots;

namespace Gache.Node.Commands;

/// <summary>Commands that are all <c>GET</c>s, or all plain writes. They go to this node's replica as those of HTTP do.</summary>
/// <remarks>
/// Writes need no rehearsal, and large values are not copied. If all goes well, the commands need no <see cref="CommandStep"/> either,
/// which would cost more than a read does. Its owner can use the object again.
/// </remarks>
internal sealed class PlainRun(Router router)
{
    private const int KeptCommands = 64;

    private readonly KeyReads reads = new();
    private Write[] writes = [];
    private int writeCount;
    private bool isUsed; // since it was cleared

    /// <summary>The number of commands.</summary>
    public int Count => reads.Count + writeCount;

    /// <summary>True if the commands write.</summary>
    public bool HasWrites => writeCount > 0;

    /// <summary>Returns true if commands with these rows may be plain, and in one run. That also depends on their arguments.</summary>
    public static bool MayTake(CommandRow first, CommandRow row) =>
        (row.Plain is not null || row.Has(CommandTraits.PlainRead)) && row.IsWrite == first.IsWrite;

    /// <summary>Adds a command of database 0 that watches no key. Returns false if it is not plain, or not for this node.</summary>
    /// <param name="command">The command. Its row must be one that <see cref="MayTake"/> accepts.</param>
    /// <param name="level">The promise of reads. A follower, which reads stale values, takes no writes.</param>
    /// <param name="maxValueBytes">The largest value of a write.</param>
    public bool TryAdd(in Invocation command, ReadLevel level, int maxValueBytes)
    {
        isUsed = true;
        ReadOnlyMemory<byte> key = command.Args[1];
        if (command.Row.Plain is not { } plain)
        {
            int slot = Slot.Of(key.Span);
            if (router.RouteOf(slot, isStaleRead: level == ReadLevel.Stale).Kind != RouteKind.Here) return false;
            reads.Add(key, slot);
            return true;
        }

        if (level == ReadLevel.Stale) return false;
        if (router.Cluster is not null && router.RouteOf(Slot.Of(key.Span)).Kind != RouteKind.Here) return false;
        if (plain.Encode(command.Args, new PlainOptions(maxValueBytes)) is not { } encoded) return false;
        if (writeCount == writes.Length) Array.Resize(ref writes, Math.Max(16, 2 * writeCount));
        ref Write write = ref writes[writeCount++];
        (write.Command, write.Reply) = (encoded, plain.Reply);
        return true;
    }

    /// <summary>Executes the commands. Then call <see cref="End"/>, unless <see cref="HasGoneWell"/>.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="permit">The permit for all commands.</param>
    /// <param name="level">The promise of reads.</param>
    /// <param name="copies">Grows with the values that the replica copies.</param>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public ValueTask RunAsync(IShard own, Permit permit, ReadLevel level, BudgetShare copies)
    {
        if (HasWrites) return WriteAsync(own, permit);
        reads.Room = copies;
        return own.ReadAsync(permit, reads, level);
    }

    /// <summary>Returns true if the replica has refused nothing, and all values are small strings.</summary>
    /// <param name="maxBytes">The most bytes of all values together.</param>
    public bool HasGoneWell(int maxBytes)
    {
        foreach (ref Write write in writes.AsSpan(0, writeCount))
            if (write.Answer.Refusal is not null) return false;

        for (int i = 0; i < reads.Count; i++)
        {
            ref readonly ReadAnswer read = ref reads[i];
            if (read.Refusal is not null || read.MustDispose || read.Collection is not null) return false;
            if ((maxBytes -= read.Value.Length) < 0) return false;
        }

        return true;
    }

    /// <summary>Returns true if a <c>GET</c> has found its key.</summary>
    public bool HasFound(int command) => reads[command].IsFound;

    /// <summary>Writes the reply to a command, if all <see cref="HasGoneWell"/>.</summary>
    public void WriteReply(int command, RespWriter reply)
    {
        if (!HasWrites)
        {
            StringCommands.ReplyToGet(reply, reads[command].IsFound, reads[command].Value.Span);
            return;
        }

        ref WriteAnswer answer = ref writes[command].Answer;
        writes[command].Reply(reply, new ApplyResult(answer.Status, answer.Revision, answer.Existed, answer.Number));
    }

    /// <summary>Gives the answers to steps, and forgets the commands. Steps that stay open were not executed (P14).</summary>
    /// <param name="steps">An open step for each command.</param>
    /// <param name="maxHeldBytes">Reads stay open once the values before them have more bytes than this.</param>
    public void End(List<CommandStep> steps, int maxHeldBytes)
    {
        if (HasWrites) EndWrites(steps);
        else EndReads(steps, maxHeldBytes);
        Forget(); // or it would keep the copies that the steps release, while the client reads slowly (P10)
    }

    /// <summary>Forgets the commands. Values that were read stay valid.</summary>
    public void Forget()
    {
        reads.Begin();
        writes.AsSpan(0, writeCount).Clear();
        writeCount = 0;
    }

    /// <summary>Forgets the commands, and frees the memory of the values. Call this after their replies were written.</summary>
    public void Clear()
    {
        if (!isUsed) return;
        isUsed = false;
        Forget();
        reads.Clear();
        if (writes.Length > KeptCommands) writes = [];
    }

    /// <summary>Ends a read, without a copy of its value. Returns false if another node can answer it; then it stays open.</summary>
    private static bool TryEnd(CommandStep step, in ReadAnswer read)
    {
        if (read.Refusal is not { } refusal) step.End(read);
        else if (StepEnd.Refused(refusal) is { MayGoElsewhere: false } end) step.End(end);
        return step.IsDone;
    }

    private async ValueTask WriteAsync(IShard own, Permit permit)
    {
#pragma warning disable CA2012 // Each is awaited once, below.
        using (own.Gather(onlyWrites: true))
            for (int i = 0; i < writeCount; i++) writes[i].Running = own.WriteThroughFailoverAsync(permit, writes[i].Command);
#pragma warning restore CA2012

        // Answers usually come in the order of the log. Then only the last write makes this method wait.
        for (int i = writeCount - 1; i >= 0; i--)
        {
            WriteAnswer answer = await writes[i].Running.ConfigureAwait(false);
            writes[i].Answer = answer;
        }
    }

    private void EndReads(List<CommandStep> steps, int maxHeldBytes)
    {
        int ended = 0;
        for (long held = 0; ended < steps.Count && held <= maxHeldBytes; held += steps[ended++].Result.Value.Length)
        {
            bool lacksMemory = ended > 0 && reads[ended].Refusal is { } refusal && refusal == reads.NoRoom; // they are read again later
            if (lacksMemory || !TryEnd(steps[ended], reads[ended])) break;
        }

        for (int i = ended; i < steps.Count; i++) reads[i].Dispose();
    }

    private void EndWrites(List<CommandStep> steps)
    {
        var ends = new StepEnd[steps.Count];
        for (int i = 0; i < ends.Length; i++)
        {
            steps[i].MakeCall(); // a step without one counts as a read
            ends[i] = StepEnd.Of(writes[i].Answer);
        }

        BatchRun.Settle(steps, ends, mayGoElsewhere: true);
    }

    private struct Write
    {
        public byte[] Command;
        public ReplyToPlain Reply;
        public ValueTask<WriteAnswer> Running;
        public WriteAnswer Answer;
    }
}
