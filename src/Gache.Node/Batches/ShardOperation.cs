using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Store.Commands;

namespace Gache.Node.Batches;

/// <summary>One request to the leader of a slot, and its result: an encoded write, a key to read, or a call of a Redis command.</summary>
internal class ShardOperation(Permit permit, byte[]? write, ReadOnlyMemory<byte> key)
{
    private bool wasTried;
    private Declined? failure;
    private ShardResult result;

    /// <summary>The permit for the operation.</summary>
    public Permit Permit { get; protected set; } = permit;

    /// <summary>The encoded write; null for a read or a call. The replica that executes it owns the array.</summary>
    public byte[]? Write { get; private set; } = write;

    /// <summary>The call of a Redis command; null for all other operations.</summary>
    public CommandCall? Call { get; protected set; }

    /// <summary>The key, or empty for a command on several keys.</summary>
    public virtual ReadOnlyMemory<byte> Key => key;

    /// <summary>The slot of the keys.</summary>
    public int Slot
    {
        get => field >= 0 ? field : field = Write is null ? Store.Slots.Slot.Of(Key.Span) : Command.SlotOf(Write);
        protected set;
    } = -1;

    /// <summary>True for a part of a call that was split. The parts have no order among each other.</summary>
    public bool IsPart { get; init; }

    /// <summary>Binds the write to a term; the default for any. All operations for one leader have the same term and id.</summary>
    public TermTicket Ticket { get; set; }

    /// <summary>True if it keeps its order with all operations of its shard (P14). Otherwise it does so with those of its key.</summary>
    public virtual bool KeepsOrderInShard => false;

    /// <summary>True if the operation changes nothing.</summary>
    public bool IsRead => Call?.IsReadOnly ?? Write is null;

    /// <summary>The size of the request in bytes.</summary>
    public int Bytes => Call?.Bytes ?? Write?.Length ?? Key.Length;

    /// <summary>True if the result is decided.</summary>
    public bool IsDone { get; private set; }

    /// <summary>The answer of the leader. It counts only without a <see cref="Failure"/>.</summary>
    public ref readonly ShardResult Result => ref result;

    /// <summary>Why the operation was not executed, or is not known to be; null if it was.</summary>
    public Declined? Failure => failure ?? (Result.Answer.Refusal is { } why ? Declined.Of(why) : null);

    /// <summary>True if the operation has failed, but may have had an effect.</summary>
    public bool IsUnknown => Failure is { IsUnknown: true };

    /// <summary>True if the operation was refused because a right ended while it was under way.</summary>
    public bool HasLostRight => failure?.Problem == ProblemTable.AccessChanged || failure?.Problem == ProblemTable.LoginUnknown;

    /// <summary>Why no leader took the operation before its caller stopped it; null if it did not wait for one.</summary>
    public Declined? WaitsBecause { get; set; }

    /// <summary>True if the last try has found no memory. The batch ends, because its caller may hold some in earlier replies.</summary>
    public bool LacksMemory { get; set; }

    /// <summary>True if later operations may follow from this one. They are then refused with it when a right ends.</summary>
    protected virtual bool MayLeadToLaterOnes => false;

    /// <summary>The rights that the operation needs for its key.</summary>
    protected virtual Rights Needs => Write is null ? Rights.Read
        : (CommandKind)Write[0] == CommandKind.Add ? Rights.Read | Rights.Write // its answer is the sum
        : Rights.Write;

    /// <summary>Refuses operations whose right has ended: open ones, and reads, whose values the client may not get any more.</summary>
    /// <remarks>If the user has lost another right, they continue.</remarks>
    public static ValueTask AuthorizeAsync(IReadOnlyList<ShardOperation> operations)
    {
        Permit? last = null; // most operations have the same
        for (int i = 0, count = operations.Count; i < count; i++)
        {
            Permit permit = operations[i].Permit;
            if (permit != last && !(last = permit).SurelyHolds) return RefuseEndedAsync(operations);
        }

        return default;
    }

    private static async ValueTask RefuseEndedAsync(IReadOnlyList<ShardOperation> operations)
    {
        Permit? last = null;
        bool holds = true, hasRefused = false;
        for (int i = 0; i < operations.Count; i++)
        {
            ShardOperation one = operations[i];
            if (one.Permit != last) holds = await (last = one.Permit).HoldsAsync().ConfigureAwait(false);
            bool isWritten = one.IsDone && !one.IsRead;
            if (holds || (isWritten && !(one.Result.Kind == ShardResultKind.Replied && one.Needs.HasFlag(Rights.Read)))) continue;
            if (!hasRefused && one.RenewPermit() is { } renewed)
            {
                one.Permit = renewed;
                continue;
            }

            hasRefused = one.MayLeadToLaterOnes;
            one.Fail(isWritten ? new(ProblemTable.Timeout, "your permissions changed before the reply was sent") : EndedRights.Of(last!));
        }
    }

    /// <summary>Returns a permit in place of the ended one, if the user may still do the same; else null.</summary>
    protected virtual Permit? RenewPermit() => Grant.Renew(Permit, Needs, Key.Span);

    /// <summary>Gives each further try its own copy of the write. A replica may have the bytes in its log, even after a refusal.</summary>
    public void BeginTry() => (Write, wasTried) = (wasTried ? Write?.ToArray() : Write, true);

    /// <summary>Ends the operation with a result, in place of any earlier result or failure.</summary>
    public void End(in ShardResult end)
    {
        result = end;
        (failure, IsDone) = (null, true);
    }

    /// <summary>Ends the operation with an error of this node.</summary>
    public void Fail(Declined why) => (failure, IsDone) = (why, true);

    /// <summary>Forgets the result, so that the operation is executed again.</summary>
    public virtual void Reopen() => (result, failure, IsDone, WaitsBecause, LacksMemory) = (default, null, false, null, false);

    /// <summary>Gives the result another value, and leaves the rest.</summary>
    protected void ReplaceValue(ReadOnlyMemory<byte> value) => result.Value = value;
}
