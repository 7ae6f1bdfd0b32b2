using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Idempotency;

namespace Gache.Store.Transactions;

/// <summary>The kinds of operations in a transaction.</summary>
public enum TxnOperationKind : byte
{
    /// <summary>Sets a key.</summary>
    Set = 1,

    /// <summary>Removes a key.</summary>
    Delete = 2,

    /// <summary>Adds to the number that a key holds.</summary>
    Add = 3,

    /// <summary>Reads a key, with the changes that earlier operations of the transaction made.</summary>
    Get = 4,

    /// <summary>Changes only the time at which a key expires.</summary>
    Touch = 5,
}

/// <summary>One operation of a transaction.</summary>
/// <param name="Kind">The kind of the operation.</param>
/// <param name="Key">1 to <see cref="StoreLimits.MaxPrefixedKeyBytes"/>.</param>
/// <param name="Value">Set: the value. Otherwise empty.</param>
/// <param name="Counter">Add: the number to add, with its bounds. Otherwise the default.</param>
/// <param name="TtlMilliseconds">
/// Set, Touch, and an Add that creates the key: the time to live, in milliseconds. 0 means that the key never expires; a Touch must not have 0.
/// </param>
/// <param name="KeepsTtl">Set: true if the key keeps its current expiry time.</param>
public sealed record TxnOperation(
    TxnOperationKind Kind, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value = default, CounterTerms Counter = default, ulong TtlMilliseconds = 0, bool KeepsTtl = false);

/// <summary>One comparison of a transaction. The first branch runs only if all comparisons hold.</summary>
/// <param name="Key">1 to <see cref="StoreLimits.MaxPrefixedKeyBytes"/>.</param>
/// <param name="Revision">The revision that the key must have, or null to check only whether the key exists.</param>
/// <param name="Exists">If there is no revision: true if the key must exist, false if it must not.</param>
public sealed record TxnCompare(ReadOnlyMemory<byte> Key, ulong? Revision, bool Exists = true);

/// <summary>A transaction: compares keys of one shard and then changes them, all at one index. Does all operations, or none.</summary>
/// <remarks>
/// Format, little-endian, after the head of the command:
/// flags (1 byte: has an Idempotency-Key, needs space, needs the second feature level, spans slots), the first key's slot (2),
/// the digest of the Idempotency-Key if there is one (24), and the number of
/// comparisons, of operations in "then" and of operations in "else" (1 each);
/// for each comparison: its kind (1), key length (2), revision (8), key;
/// for each operation: its kind (1), whether the key keeps its expiry time (1), key length (2), value length (4), time to live (8), for an addition its terms (24), key,
/// value.
/// </remarks>
/// <param name="Compare">The comparisons that must hold for <paramref name="Then"/>.</param>
/// <param name="Then">The operations that run if all comparisons hold.</param>
/// <param name="Else">The operations that run if a comparison does not hold.</param>
/// <param name="IdempotencyKey">The Idempotency-Key: 1 to 64 bytes, or empty for none. It is valid for the first key's slot and scope.</param>
public sealed record TxnCommand(
    IReadOnlyList<TxnCompare> Compare, IReadOnlyList<TxnOperation> Then, IReadOnlyList<TxnOperation> Else, ReadOnlyMemory<byte> IdempotencyKey = default)
{
    /// <summary>The maximum number of operations in both branches together, and the maximum number of comparisons.</summary>
    public const int MaxOperations = 128;

    /// <summary>
    /// The largest transaction that a client may send, in bytes. It is also the limit for an answer in an <see cref="IdempotencyRecord"/>, and so part of the format.
    /// </summary>
    public const int MaxBytes = 4 * 1024 * 1024;

    /// <summary>
    /// The largest answer, in bytes. Apply decides by it, so it is part of the format. As JSON an answer can take six times as many bytes, and one message between two
    /// nodes must still hold it.
    /// </summary>
    public const int MaxAnswerBytes = 2 * 1024 * 1024;

    /// <summary>The largest encoded command, in bytes. Beside keys and values it can need a little more than the client's JSON.</summary>
    internal const int MaxCommandBytes = MaxBytes + 16 * 1024;

    /// <summary>The slot of all keys, or null if the keys are in several slots or there are none.</summary>
    public int? Slot
    {
        get
        {
            int? slot = null;
            foreach (ReadOnlyMemory<byte> key in Keys)
            {
                int own = Slots.Slot.Of(key.Span);
                if (slot is { } other && other != own) return null;
                slot = own;
            }

            return slot;
        }
    }

    /// <summary>The slot of each key: first of the comparisons, then of both branches. The first one chooses the shard.</summary>
    public IEnumerable<int> AllSlots => Keys.Select(static key => Slots.Slot.Of(key.Span));

    /// <summary>True if the transaction reads keys. Its answer can then be long.</summary>
    public bool Reads => Then.Concat(Else).Any(one => one.Kind == TxnOperationKind.Get);

    private IEnumerable<ReadOnlyMemory<byte>> Keys => Compare.Select(one => one.Key).Concat(Then.Concat(Else).Select(one => one.Key));

    /// <summary>Returns true if an encoded command is a transaction on several slots.</summary>
    public static bool SpansSlots(ReadOnlySpan<byte> command) =>
        (CommandKind)command[0] == CommandKind.Txn && (command[Command.HeadBytes] & TxnView.SpansSlotsFlag) != 0;

    /// <summary>Returns the same transaction on the keys that its names have in a database.</summary>
    public TxnCommand In(int database)
    {
        return database == 0 ? this : this with
        {
            Compare = [.. Compare.Select(one => one with { Key = Databases.KeyOf(database, one.Key) })],
            Then = [.. Then.Select(Stored)],
            Else = [.. Else.Select(Stored)],
        };

        TxnOperation Stored(TxnOperation one) => one with { Key = Databases.KeyOf(database, one.Key) };
    }

    /// <summary>Encodes the transaction. Its time is 0 until <see cref="Command.StampTime"/> sets it.</summary>
    /// <exception cref="InvalidOperationException">The transaction exceeds a limit, or has no key.</exception>
    public byte[] Encode()
    {
        int slot = AllSlots.First();
        if (Compare.Count > MaxOperations || Then.Count + Else.Count > MaxOperations)
            throw new InvalidOperationException(
                $"a transaction can have at most {MaxOperations} operations and {MaxOperations} comparisons");
        var writer = new ByteWriter(1_024);
        Command.WriteHead(writer, CommandKind.Txn);
        bool touches = Then.Concat(Else).Any(one => one.Kind == TxnOperationKind.Touch);
        bool needsSpace = touches || Then.Concat(Else).Any(one => one.Kind is TxnOperationKind.Set or TxnOperationKind.Add);
        int flags = (IdempotencyKey.IsEmpty ? 0 : TxnView.KeyedFlag) | (needsSpace ? TxnView.NeedsSpaceFlag : 0)
            | (touches ? TxnView.SecondLevelFlag : 0) | (Slot is null ? TxnView.SpansSlotsFlag : 0);
        writer.WriteByte((byte)flags);
        writer.WriteUInt16((ushort)slot);
        if (!IdempotencyKey.IsEmpty) writer.WriteBytes(stackalloc byte[IdempotencyDigest.Bytes]);
        writer.WriteByte((byte)Compare.Count);
        writer.WriteByte((byte)Then.Count);
        writer.WriteByte((byte)Else.Count);
        foreach (TxnCompare one in Compare) Write(writer, one);
        foreach (TxnOperation one in Then.Concat(Else)) Write(writer, one);
        if (writer.Length > MaxCommandBytes) throw new InvalidOperationException($"a transaction has at most {MaxBytes} bytes");

        byte[] command = new byte[writer.Length + WriteNumber.LengthFor(IdempotencyKey.Span)];
        writer.Written.CopyTo(command);
        if (IdempotencyKey.IsEmpty) return command;
        Span<byte> digest = command.AsSpan(TxnView.DigestOffset, IdempotencyDigest.Bytes);
        Scope owner = Scope.OfKey(Keys.First().Span);
        IdempotencyDigest.WriteIdentity(slot, IdempotencyKey.Span, digest);
        IdempotencyDigest.WriteOwner(owner, digest);
        IdempotencyDigest.WriteFingerprint(command.AsSpan(0, writer.Length), digest[IdempotencyDigest.IdentityBytes..]);
        if (writer.Length < command.Length) WriteNumber.WriteTo(command, IdempotencyKey.Span, owner);
        return command;
    }

    private static void Write(ByteWriter writer, TxnCompare one)
    {
        writer.WriteByte((byte)(one.Revision is not null ? TxnComparison.Revision : one.Exists ? TxnComparison.Exists : TxnComparison.Missing));
        writer.WriteUInt16((ushort)one.Key.Length);
        writer.WriteUInt64(one.Revision ?? 0);
        writer.WriteBytes(one.Key.Span);
    }

    private static void Write(ByteWriter writer, TxnOperation one)
    {
        writer.WriteByte((byte)one.Kind);
        writer.WriteBoolean(one.KeepsTtl);
        writer.WriteUInt16((ushort)one.Key.Length);
        writer.WriteUInt32((uint)one.Value.Length);
        writer.WriteUInt64(one.TtlMilliseconds);
        if (one.Kind == TxnOperationKind.Add)
        {
            writer.WriteUInt64((ulong)one.Counter.Delta);
            writer.WriteUInt64((ulong)one.Counter.Min);
            writer.WriteUInt64((ulong)one.Counter.Max);
        }

        writer.WriteBytes(one.Key.Span);
        writer.WriteBytes(one.Value.Span);
    }
}
