using Gache.Store.Transactions;

namespace Gache.Store;

/// <summary>The result of applying a command.</summary>
public enum ApplyStatus : byte
{
    /// <summary>The command was carried out.</summary>
    Done = 1,

    /// <summary>Nothing changed: this shard does not serve the key's slot, or does not serve it any more.</summary>
    NotServed = 2,

    /// <summary>Nothing changed: the slot's phase or epoch is not the one that the command needs.</summary>
    Outdated = 3,

    /// <summary>Nothing changed: the command's condition does not hold for the key's current revision.</summary>
    ConditionFailed = 4,

    /// <summary>Nothing changed: the command adds to a value that is not a decimal 64-bit number.</summary>
    NotANumber = 5,

    /// <summary>Nothing changed: the sum would be outside the bounds.</summary>
    OutOfRange = 6,

    /// <summary>Nothing changed: the command's Idempotency-Key was used for a different command.</summary>
    IdempotencyKeyReused = 7,

    /// <summary>Nothing changed: the key does not exist.</summary>
    KeyNotFound = 8,

    /// <summary>Nothing changed: the values that the transaction reads are too large for one answer.</summary>
    AnswerTooLarge = 9,

    /// <summary>Nothing changed: a key of the transaction belongs to another shard. <see cref="ApplyResult.Number"/> is its slot.</summary>
    SlotElsewhere = 10,

    /// <summary>Nothing changed: a key of the transaction is between two shards. <see cref="ApplyResult.Number"/> is its slot.</summary>
    SlotMoving = 11,
}

/// <summary>The answer to an applied command. It is the same on every replica.</summary>
/// <param name="Status">Says whether the command was carried out, or why not.</param>
/// <param name="Revision">
/// The revision that the command made, or the shard's current revision if it changed nothing. After a touch, or if a condition or an addition failed: the key's revision,
/// or 0 if there is no such key. For a failed transaction: 0.
/// </param>
/// <param name="Existed">True if the key existed before. For a failed transaction: true if an operation of its first branch failed.</param>
/// <param name="Number">
/// An addition: the sum. A failed transaction: the position of the operation that failed. A deleted range: the number of deleted keys. A Leave or Adopt command: the
/// number of slots that changed. An addition without an Idempotency-Key that found no number: the <see cref="ValueKind"/> of the value.
/// </param>
/// <param name="Body">A transaction: its encoded <see cref="TxnAnswer"/>. A deleted range: the encoded position where it ended. Otherwise null.</param>
public readonly record struct ApplyResult(ApplyStatus Status, ulong Revision, bool Existed, long Number = 0, byte[]? Body = null);
