using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Idempotency;

namespace Gache.Store.Transactions;

/// <summary>The kinds of comparisons.</summary>
internal enum TxnComparison : byte
{
    Revision,
    Exists,
    Missing,
}

/// <summary>A comparison, with the place of its key in the transaction's bytes.</summary>
internal readonly record struct TxnCompareAt(TxnComparison Asks, int Slot, int KeyAt, int KeyLength, ulong Revision);

/// <summary>An operation, with the places of its key and value in the transaction's bytes.</summary>
internal readonly record struct TxnOperationAt(
    TxnOperationKind Kind, bool KeepsTtl, int Slot, int KeyAt, int KeyLength, int ValueAt, int ValueLength, ulong Ttl,
    CounterTerms Counter);

/// <summary>A transaction, read in place from the body of a command. For the format see <see cref="TxnCommand"/>.</summary>
internal readonly ref struct TxnView
{
    public const byte KeyedFlag = 1;
    public const byte NeedsSpaceFlag = 2;

    /// <summary>The transaction has an operation that came with feature level 2.</summary>
    public const byte SecondLevelFlag = 4;

    /// <summary>The keys are in several slots.</summary>
    public const byte SpansSlotsFlag = 8;

    /// <summary>The position of an Idempotency-Key's digest in the whole command.</summary>
    public const int DigestOffset = Command.HeadBytes + HeadBytes;

    private const int HeadBytes = 1 + sizeof(ushort);

    private readonly ReadOnlySpan<byte> body;

    private TxnView(ReadOnlySpan<byte> body, int slot, ReadOnlySpan<byte> digest, TxnCompareAt[] compare, TxnOperationAt[] then, TxnOperationAt[] otherwise)
    {
        this.body = body;
        (Slot, Compare, Then, Else) = (slot, compare, then, otherwise);
        Digest = digest;
    }

    /// <summary>The slot of the first key. It keeps the answer for repeats.</summary>
    public int Slot { get; }

    public bool SpansSlots => (body[0] & SpansSlotsFlag) != 0;

    /// <summary>The slot of each key, in the comparisons and in both branches.</summary>
    public IEnumerable<int> AllSlots => Compare.Select(static one => one.Slot).Concat(Then.Concat(Else).Select(static one => one.Slot));

    /// <summary>The digest of the Idempotency-Key, or empty if there is none.</summary>
    public ReadOnlySpan<byte> Digest { get; }

    public TxnCompareAt[] Compare { get; }

    public TxnOperationAt[] Then { get; }

    public TxnOperationAt[] Else { get; }

    public ReadOnlySpan<byte> KeyOf(in TxnCompareAt one) => body.Slice(one.KeyAt, one.KeyLength);

    public ReadOnlySpan<byte> KeyOf(in TxnOperationAt one) => body.Slice(one.KeyAt, one.KeyLength);

    public ReadOnlySpan<byte> ValueOf(in TxnOperationAt one) => body.Slice(one.ValueAt, one.ValueLength);

    /// <summary>Reads only the slot and the digest.</summary>
    public static bool TryReadDigest(ReadOnlySpan<byte> body, out int slot, out ReadOnlySpan<byte> digest)
    {
        slot = 0;
        digest = default;
        if (body.Length < HeadBytes) return false;
        slot = BinaryPrimitives.ReadUInt16LittleEndian(body[1..]);
        if ((body[0] & KeyedFlag) == 0) return true;
        if (body.Length < HeadBytes + IdempotencyDigest.Bytes) return false;
        digest = body.Slice(HeadBytes, IdempotencyDigest.Bytes);
        return true;
    }

    /// <summary>Reads only the first key of a valid transaction.</summary>
    public static ReadOnlySpan<byte> FirstKeyOf(ReadOnlySpan<byte> body)
    {
        TryReadDigest(body, out int slot, out ReadOnlySpan<byte> digest);
        var reader = new ByteReader(body[(HeadBytes + digest.Length)..]);
        if (reader.ReadBytes(3) is [0, ..])
            return TryRead(body, slot, ref reader, out TxnOperationAt one) ? body.Slice(one.KeyAt, one.KeyLength) : default;
        return TryRead(body, slot, ref reader, out TxnCompareAt compare) ? body.Slice(compare.KeyAt, compare.KeyLength) : default;
    }

    /// <summary>Reads a whole transaction.</summary>
    /// <returns>False if the bytes are truncated, exceed a limit, or name a key of another slot without the flag for that.</returns>
    public static bool TryParse(ReadOnlySpan<byte> body, out TxnView txn)
    {
        txn = default;
        if (body.Length > TxnCommand.MaxCommandBytes || !TryReadDigest(body, out int slot, out ReadOnlySpan<byte> digest)) return false;
        if ((body[0] & ~(KeyedFlag | NeedsSpaceFlag | SecondLevelFlag | SpansSlotsFlag)) != 0 || slot >= Slots.Slot.Count) return false;
        var reader = new ByteReader(body[(HeadBytes + digest.Length)..]);
        int compares = reader.ReadByte();
        int thens = reader.ReadByte();
        int elses = reader.ReadByte();
        if (compares > TxnCommand.MaxOperations || thens + elses > TxnCommand.MaxOperations || compares + thens + elses == 0) return false;
        var compare = new TxnCompareAt[compares];
        for (int i = 0; i < compares; i++)
        {
            if (!TryRead(body, slot, ref reader, out compare[i])) return false;
        }

        var then = new TxnOperationAt[thens];
        var otherwise = new TxnOperationAt[elses];
        for (int i = 0; i < thens + elses; i++)
        {
            if (!TryRead(body, slot, ref reader, out TxnOperationAt one) || (one.Kind == TxnOperationKind.Touch && (body[0] & SecondLevelFlag) == 0)) return false;
            if (i < thens) then[i] = one;
            else otherwise[i - thens] = one;
        }

        txn = new TxnView(body, slot, digest, compare, then, otherwise);
        return reader.IsValid && reader.Remaining == 0;
    }

    private static bool TryRead(ReadOnlySpan<byte> body, int slot, ref ByteReader reader, out TxnCompareAt one)
    {
        byte asks = reader.ReadByte();
        int keyLength = reader.ReadUInt16();
        ulong revision = reader.ReadUInt64();
        int keyAt = body.Length - reader.Remaining;
        bool isKey = TryReadKey(body, ref reader, keyLength, ref slot);
        one = new TxnCompareAt((TxnComparison)asks, slot, keyAt, keyLength, revision);
        return isKey && asks <= (byte)TxnComparison.Missing;
    }

    private static bool TryRead(ReadOnlySpan<byte> body, int slot, ref ByteReader reader, out TxnOperationAt one)
    {
        one = default;
        var kind = (TxnOperationKind)reader.ReadByte();
        bool keepsTtl = reader.ReadBoolean();
        int keyLength = reader.ReadUInt16();
        uint valueLength = reader.ReadUInt32();
        ulong ttl = reader.ReadUInt64();
        CounterTerms counter = kind == TxnOperationKind.Add
            ? new CounterTerms((long)reader.ReadUInt64(), (long)reader.ReadUInt64(), (long)reader.ReadUInt64())
            : default;
        int keyAt = body.Length - reader.Remaining;
        if (!TryReadKey(body, ref reader, keyLength, ref slot) || valueLength > StoreLimits.MaxValueBytes) return false;
        reader.ReadBytes((int)valueLength);
        bool isKnown = kind is >= TxnOperationKind.Set and <= TxnOperationKind.Touch && (kind != TxnOperationKind.Touch || ttl > 0);
        bool mayLive = kind is TxnOperationKind.Set or TxnOperationKind.Add or TxnOperationKind.Touch;
        bool isGood = isKnown && (valueLength == 0 || kind == TxnOperationKind.Set) && (ttl == 0 || (mayLive && !keepsTtl && ttl <= WriteOptions.MaxTtlMilliseconds)) && (!keepsTtl || kind == TxnOperationKind.Set);
        one = new TxnOperationAt(kind, keepsTtl, slot, keyAt, keyLength, keyAt + keyLength, (int)valueLength, ttl, counter);
        return isGood && reader.IsValid;
    }

    /// <summary>Reads a key. Takes the transaction's slot in <paramref name="slot"/>, and returns the key's slot there.</summary>
    private static bool TryReadKey(ReadOnlySpan<byte> body, ref ByteReader reader, int length, ref int slot)
    {
        ReadOnlySpan<byte> key = reader.ReadBytes(length);
        if (key.Length is 0 or > StoreLimits.MaxPrefixedKeyBytes) return false;
        int first = slot;
        slot = Slots.Slot.Of(key);
        return slot == first || (body[0] & SpansSlotsFlag) != 0;
    }
}
