using Gache.Commands;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store.Items;

namespace Gache.Node.Steps;

/// <summary>One request to the leader of a slot: an encoded command, a key to read, or a call of a Redis command.</summary>
/// <param name="Permit">The permit for the step.</param>
/// <param name="Command">The command, or null for a read. The replica that carries it out owns the array.</param>
/// <param name="Key">The key, or empty for a command on several keys.</param>
internal readonly record struct Step(Permit Permit, byte[]? Command, ReadOnlyMemory<byte> Key)
{
    /// <summary>True for a read that must see the same state as the read before it, which is in the same slot.</summary>
    public bool IsJoined { get; init; }

    /// <summary>True for a read whose caller needs only the revision and the expiry.</summary>
    public bool SkipsValue { get; init; }

    /// <summary>The call of a Redis command; null for all other steps.</summary>
    public CommandCall? Call { get; init; }

    /// <summary>True for a part of a call that was split. The parts have no order among each other.</summary>
    public bool IsPart { get; init; }

    /// <summary>The only term in which the command may be proposed; 0 for any. All steps for one leader have the same.</summary>
    public ulong Term { get; init; }

    /// <summary>True if the step changes nothing.</summary>
    public bool IsRead => Call?.IsReadOnly ?? Command is null;

    /// <summary>The slot of its keys.</summary>
    public int Slot => Command is null ? Store.Slots.Slot.Of(Key.Span) : Store.Commands.Command.SlotOf(Command);

    /// <summary>The size of the step in bytes.</summary>
    public int Bytes => Call?.Bytes ?? Command?.Length ?? Key.Length;
}

/// <summary>How a step ended.</summary>
internal enum StepEndKind : byte
{
    /// <summary>The step was not carried out, because the answer is full or took too long. The caller asks again.</summary>
    Deferred,

    /// <summary>A command was carried out, or declined by apply.</summary>
    Written,

    /// <summary>A key was read.</summary>
    Read,

    /// <summary>The step was refused.</summary>
    Refused,

    /// <summary>The values of joined reads exceed <see cref="ManyLimits.MaxJoinedBytes"/>.</summary>
    TooLarge,

    /// <summary>A call was executed, or refused for good. The value is its reply.</summary>
    Replied,

    /// <summary>A call has changed nothing, and must be split because the shard does not serve all of its keys.</summary>
    MustSplit,

    /// <summary>A leader of an earlier version finds a transaction on strings too long. The client's node must compute it.</summary>
    MustCompute,

    /// <summary>A call has changed nothing, and takes too long for the leader's step. It must come again as a long request.</summary>
    MustRunLong,

    /// <summary>The first try of a blocking command has not run, because older commands wait for the same items.</summary>
    MustQueue,
}

/// <summary>The result of a step.</summary>
/// <param name="Kind">How the step ended.</param>
/// <param name="Answer">The answer of the replica. For a read it has the revision, and whether the key exists.</param>
/// <param name="Value">The value of a read, in memory of its own.</param>
/// <param name="ExpiresInMilliseconds">The time until a read key expires; null if it does not expire, or if the node that read it is too old to tell.</param>
internal readonly record struct StepEnd(StepEndKind Kind, WriteAnswer Answer = default, ReadOnlyMemory<byte> Value = default, ulong? ExpiresInMilliseconds = null)
{
    /// <summary>See <see cref="ReadAnswer.Collection"/>.</summary>
    public CollectionSize? Collection { get; init; }

    /// <summary>True if a read has found a collection, and has no packed form of it.</summary>
    public bool IsUnpacked => Collection is not null && Value.IsEmpty;

    /// <summary>True if a call has changed keys.</summary>
    public bool HasChanged { get; init; }

    /// <summary>True if a call has found that one of its watched keys has changed.</summary>
    public bool HasWatchedChanged { get; init; }

    /// <summary>True if the step was refused, but may have had an effect.</summary>
    public bool IsUnknown => Answer.Refusal is { Code: RefusalCode.Timeout or RefusalCode.LeadershipLost };

    /// <summary>True if the leader has handed a call back, because the client's node must execute it in another way.</summary>
    public bool IsHandedBack => Kind is StepEndKind.MustSplit or StepEndKind.MustCompute or StepEndKind.MustRunLong;

    /// <summary>True if the shard's level or its leader's version is too old to execute a call.</summary>
    public bool NeedsCompat => Kind == StepEndKind.MustCompute || Answer.Refusal is { Code: RefusalCode.MemberTooOld };

    /// <summary>Returns the result of a call that is refused for good.</summary>
    public static StepEnd Error(string text) => new(StepEndKind.Replied, Value: Replies.Error(text));

    /// <summary>Returns the result of a call that may have had an effect.</summary>
    public static StepEnd Unknown(string detail) => Refused(new Refusal(RefusalCode.Timeout, detail));

    /// <summary>Returns the result of a command.</summary>
    public static StepEnd Of(WriteAnswer answer) => new(answer.Refusal is null ? StepEndKind.Written : StepEndKind.Refused, answer);

    /// <summary>Returns the result of a refused step.</summary>
    public static StepEnd Refused(Refusal refusal) => Of(new WriteAnswer(refusal));

    /// <summary>Returns the result of a read. It copies the value.</summary>
    public static StepEnd Of(in ReadAnswer read) => read.Refusal is { } refusal
        ? Refused(refusal)
        : new StepEnd(StepEndKind.Read, new(null, read.Revision, read.IsFound), read.Value.ToArray(), read.ExpiresInMilliseconds)
        {
            Collection = read.Collection,
        };

    /// <summary>True if the step was surely not carried out, and may succeed at another node or in a moment.</summary>
    public bool MayGoElsewhere => Kind == StepEndKind.Deferred
        || Answer.Refusal is { Code: RefusalCode.NotLeader or RefusalCode.NotServed or RefusalCode.NotServing or RefusalCode.ShuttingDown }
        || Answer.Refusal is { Code: RefusalCode.Superseded or RefusalCode.NoLeader };
}
