using Gache.Commands;
using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store.Items;
using Gache.Store.WriteLimits;

namespace Gache.Node.Requests;

/// <summary>How an operation ended. The numbers travel between nodes.</summary>
internal enum ShardResultKind : byte
{
    /// <summary>The operation was not executed, because the answer is full or took too long. The caller asks again.</summary>
    Deferred,

    /// <summary>A command was executed, or declined by apply.</summary>
    Written,

    /// <summary>A key was read.</summary>
    Read,

    /// <summary>The operation was refused.</summary>
    Refused,

    /// <summary>A call was executed, or refused for good. The value is its reply.</summary>
    Replied = 5,

    /// <summary>A call has changed nothing, and must be split because the shard does not serve all of its keys.</summary>
    MustSplit,

    /// <summary>A call has changed nothing, and takes too long for the leader's step. It must come again as a long request.</summary>
    MustRunLong = 8,

    /// <summary>The first try of a blocking command has not run, because older commands wait for the same items.</summary>
    MustQueue,

    /// <summary>A call has changed nothing, because it would remove items that are due to blocked commands. It comes again soon.</summary>
    MustYield,
}

/// <summary>The result of an operation.</summary>
/// <param name="Kind">How the operation ended.</param>
/// <param name="Answer">The answer of the replica. For a read it has the revision, and whether the key exists.</param>
/// <param name="Value">The value of a read, in memory of its own.</param>
/// <param name="ExpiresInMilliseconds">The time until a read key expires; null if it never does.</param>
/// <remarks>It is large, and each copy into the heap has a write barrier. So the way of every command changes it in place.</remarks>
internal record struct ShardResult(
    ShardResultKind Kind, WriteAnswer Answer = default, ReadOnlyMemory<byte> Value = default, ulong? ExpiresInMilliseconds = null)
{
    /// <summary>The result of a call that surely had no effect, although a leader may have seen it.</summary>
    public static readonly ShardResult NoEffect = Refused(
        new Refusal(RefusalCode.Superseded, "leadership changed, and the command had no effect. Try again"));

    /// <summary>See <see cref="ReadAnswer.Collection"/>.</summary>
    public CollectionSize? Collection { get; set; }

    /// <summary>True if a read has found a collection, and has no packed form of it.</summary>
    public readonly bool IsUnpacked => Collection is not null && Value.IsEmpty;

    /// <summary>True if the operation waits for load or a large command that refused it. Its next try gets the whole time.</summary>
    public bool HasNewTimeout { get; set; }

    /// <summary>The keys that the call of a tracking client has used; null if they are not known.</summary>
    public KeyReport? Report { get; set; }

    /// <summary>The kinds of the errors in the reply; null if all are ordinary.</summary>
    public ReplyKinds? Kinds { get; set; }

    /// <summary>True if a call has changed keys.</summary>
    public bool HasChanged { get; set; }

    /// <summary>True if a call has found that one of its watched keys has changed.</summary>
    public bool HasWatchedChanged { get; set; }

    /// <summary>The change of the connection's credit, which a leader reports to the client's node.</summary>
    public CreditChange CreditChange { get; set; }

    /// <summary>True if the operation was refused, but may have had an effect.</summary>
    public readonly bool IsUnknown => Answer.Refusal is { Code: RefusalCode.Timeout or RefusalCode.LeadershipLost };

    /// <summary>True if the operation was refused for lack of places or of memory.</summary>
    public readonly bool IsOverloaded => Answer.Refusal is { Code: RefusalCode.Overloaded };

    /// <summary>True if the operation was refused because the replica's queue is full.</summary>
    public readonly bool FoundQueueFull => Answer.Refusal is { Code: RefusalCode.Overloaded, Cause: LimitCause.QueueFull };

    /// <summary>True if the operation's keys must wait a moment, for eviction or for a move.</summary>
    public readonly bool MustSlowDown => Answer.Refusal is { Code: RefusalCode.Overloaded, Cause: LimitCause.AwaitsEviction };

    /// <summary>True if the operation was refused for lack of memory that all clients share.</summary>
    public readonly bool FoundNoMemory => Answer.Refusal is { Code: RefusalCode.Overloaded, Cause: LimitCause.Other };

    /// <summary>True if the shard has executed the operation, or has said that it runs a large command.</summary>
    public readonly bool ShowsProgress =>
        Kind is not (ShardResultKind.Deferred or ShardResultKind.Refused) || Answer.Refusal is { Code: RefusalCode.Busy };

    /// <summary>True if the leader has handed a call back, because the client's node must execute it in another way.</summary>
    public readonly bool IsHandedBack => Kind is ShardResultKind.MustSplit or ShardResultKind.MustRunLong or ShardResultKind.MustYield;

    /// <summary>True if the try of a blocking command has taken items, so that the command ends.</summary>
    public readonly bool HasTakenItems => Kind == ShardResultKind.Replied && HasChanged && !Replies.IsNull(Value.Span);

    /// <summary>The error that is the whole reply of a call; null for any other result.</summary>
    public readonly RespError? ReplyError => Kind == ShardResultKind.Replied ? ErrorAt(ReplyKinds.WholeReply, Value.Span) : null;

    /// <summary>Returns the error in a place of the reply, with its kind; null if no error is there.</summary>
    /// <param name="place">See <see cref="ReplyKinds"/>.</param>
    /// <param name="part">The part of the reply in that place.</param>
    public readonly RespError? ErrorAt(int place, ReadOnlySpan<byte> part) => Replies.ErrorOf(part) is not { } text ? null
        : Kinds?.ErrorAt(place, text) ?? new RespError(ErrorKind.Ordinary, text);

    /// <summary>Returns the result of a call that is refused for good.</summary>
    public static ShardResult Error(RespError error) =>
        new(ShardResultKind.Replied, Value: Replies.Error(error.Text)) { Kinds = ReplyKinds.Add(null, ReplyKinds.WholeReply, error) };

    /// <summary>Returns the result of a call that must yield to the wake-ups up to a number. Its answer has that number.</summary>
    public static ShardResult Yielding(long lastWakeup) => new(ShardResultKind.MustYield, new WriteAnswer(null, Number: lastWakeup));

    /// <summary>Returns the result of a call that may have had an effect.</summary>
    public static ShardResult Unknown(string detail) => Refused(new Refusal(RefusalCode.Timeout, detail));

    /// <summary>Returns the result of a command.</summary>
    public static ShardResult Of(WriteAnswer answer) =>
        new(answer.Refusal is null ? ShardResultKind.Written : ShardResultKind.Refused, answer);

    /// <summary>Returns the result of a refused operation.</summary>
    public static ShardResult Refused(Refusal refusal) => Of(new WriteAnswer(refusal));

    /// <summary>Returns the result of a read. It copies the value.</summary>
    public static ShardResult Of(in ReadAnswer read) => read.Refusal is { } refusal
        ? Refused(refusal)
        : new ShardResult(ShardResultKind.Read, new(null, read.Revision, read.IsFound), read.Value.ToArray(), read.ExpiresInMilliseconds)
        {
            Collection = read.Collection,
        };

    /// <summary>True if the operation was surely not executed, and may succeed at another node or in a moment.</summary>
    public readonly bool MayGoElsewhere => Kind == ShardResultKind.Deferred || HasNewTimeout
        || Answer.Refusal is { Code: RefusalCode.NotLeader or RefusalCode.NotServed or RefusalCode.NotServing or RefusalCode.ShuttingDown }
        || Answer.Refusal is { Code: RefusalCode.Superseded or RefusalCode.NoLeader };
}
