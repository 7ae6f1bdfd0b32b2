using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Gache.Store.Idempotency;

namespace Gache.Store.Commands;

/// <summary>The options of a write, beside its key and value. A write without options is encoded without this part, and so costs nothing extra.</summary>
/// <remarks>
/// Format, little-endian: flags for the parts that follow (2 bytes), then the parts in this order:
/// the revisions of If-Match (count 2, then 8 each); the revisions of If-None-Match (count 2, then 8 each); the number to add and its bounds (8, 8, 8);
/// the time to live in milliseconds (8); the digest of a write with an Idempotency-Key: identity and fingerprint (16, 8: <see cref="IdempotencyDigest"/>).
/// The digest is the last part, so that it is directly before the value.
/// </remarks>
public sealed record WriteOptions
{
    /// <summary>The condition on the key's current revision, or null for none.</summary>
    public Condition? Condition { get; init; }

    /// <summary>The number to add and its bounds, or null if the command is not an addition.</summary>
    public CounterTerms? Counter { get; init; }

    /// <summary>The time to live, in milliseconds: 1 to <see cref="MaxTtlMilliseconds"/>, or 0 if the key never expires.</summary>
    public ulong TtlMilliseconds { get; init; }

    /// <summary>True if the time to live also runs during downtime. It needs <see cref="FeatureGates.RunningTtls"/>.</summary>
    public bool TtlRuns { get; init; }

    /// <summary>True if the key keeps its current expiry time.</summary>
    public bool KeepsTtl { get; init; }

    /// <summary>The longest time to live: 10 years.</summary>
    public const ulong MaxTtlMilliseconds = 3_650ul * 24 * 60 * 60 * 1_000;

    /// <summary>The Idempotency-Key: 1 to 64 bytes, or empty for none.</summary>
    public ReadOnlyMemory<byte> IdempotencyKey { get; init; }

    private WriteParts Parts =>
        (Condition is { MustExist: true } ? WriteParts.MustExist : 0)
        | (Condition is { MustNotExist: true } ? WriteParts.MustNotExist : 0)
        | (Condition is { AnyOf: not null } ? WriteParts.AnyOf : 0)
        | (Condition is { NoneOf: not null } ? WriteParts.NoneOf : 0)
        | (Counter is not null ? WriteParts.Counter : 0)
        | (TtlMilliseconds == 0 ? 0 : WriteParts.Ttl)
        | (TtlRuns ? WriteParts.TtlRuns : 0)
        | (KeepsTtl ? WriteParts.KeepTtl : 0)
        | (IdempotencyKey.IsEmpty ? 0 : WriteParts.Idempotency);

    /// <summary>The length of the encoded options, in bytes.</summary>
    internal int EncodedLength => sizeof(ushort) + LengthOf(Condition?.AnyOf) + LengthOf(Condition?.NoneOf) + (Counter is null ? 0 : CounterBytes)
        + (TtlMilliseconds == 0 ? 0 : sizeof(ulong)) + (IdempotencyKey.IsEmpty ? 0 : IdempotencyDigest.Bytes);

    /// <summary>
    /// Encodes the options into <paramref name="to"/>, which has exactly <see cref="EncodedLength"/> bytes. The digest of an Idempotency-Key is written later, by
    /// <see cref="CommandDraft.Seal"/>.
    /// </summary>
    internal void WriteTo(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(to, (ushort)Parts);
        to = to[sizeof(ushort)..];
        Write(ref to, Condition?.AnyOf);
        Write(ref to, Condition?.NoneOf);
        if (Counter is { } counter)
        {
            BinaryPrimitives.WriteInt64LittleEndian(to, counter.Delta);
            BinaryPrimitives.WriteInt64LittleEndian(to[sizeof(long)..], counter.Min);
            BinaryPrimitives.WriteInt64LittleEndian(to[(2 * sizeof(long))..], counter.Max);
            to = to[CounterBytes..];
        }

        if (TtlMilliseconds != 0) BinaryPrimitives.WriteUInt64LittleEndian(to, TtlMilliseconds);
    }

    internal const int CounterBytes = 3 * sizeof(long);

    private static int LengthOf(ReadOnlyMemory<ulong>? revisions) => revisions is { } some ? sizeof(ushort) + some.Length * sizeof(ulong) : 0;

    private static void Write(ref Span<byte> to, ReadOnlyMemory<ulong>? revisions)
    {
        if (revisions is not { } some) return;
        BinaryPrimitives.WriteUInt16LittleEndian(to, (ushort)some.Length);
        to = to[sizeof(ushort)..];
        MemoryMarshal.AsBytes(some.Span).CopyTo(to);
        to = to[(some.Length * sizeof(ulong))..];
    }
}

/// <summary>The parts of encoded <see cref="WriteOptions"/>.</summary>
[Flags]
internal enum WriteParts : ushort
{
    MustExist = 1,
    MustNotExist = 2,
    AnyOf = 4,
    NoneOf = 8,
    Counter = 16,
    Idempotency = 32,
    Ttl = 64,
    KeepTtl = 128,

    /// <summary>The write waits for its condition. If the condition does not hold, the write is tried again, so this answer is not kept for repeats.</summary>
    Try = 256,
    TtlRuns = 512,
}

/// <summary>Encoded <see cref="WriteOptions"/>, read in place from the bytes of a command.</summary>
internal readonly ref struct WriteOptionsView
{
    private const WriteParts Known = WriteParts.MustExist | WriteParts.MustNotExist | WriteParts.AnyOf | WriteParts.NoneOf | WriteParts.Counter | WriteParts.Idempotency | WriteParts.Ttl
        | WriteParts.KeepTtl | WriteParts.Try | WriteParts.TtlRuns;

    public ConditionView Condition { get; private init; }

    public CounterTerms? Counter { get; private init; }

    /// <summary>The time to live, in milliseconds, or 0 if the key never expires.</summary>
    public ulong Ttl { get; private init; }

    public bool TtlRuns { get; private init; }

    public bool KeepsTtl { get; private init; }

    /// <summary>True if the write is tried again when its condition does not hold.</summary>
    public bool IsTry { get; private init; }

    /// <summary>The digest of a write with an Idempotency-Key, or empty if it has none.</summary>
    public ReadOnlySpan<byte> Idempotency { get; private init; }

    /// <summary>Returns true if bytes begin with options that have an <see cref="Idempotency"/>. It reads only their flags.</summary>
    public static bool HasDigest(ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.TryReadUInt16LittleEndian(bytes, out ushort parts) && ((WriteParts)parts & WriteParts.Idempotency) != 0;

    /// <summary>Reads encoded options.</summary>
    /// <returns>
    /// False if the options are truncated or have a part that this version does not know. The replica then ends, because it would diverge from the others.
    /// </returns>
    public static bool TryParse(ReadOnlySpan<byte> bytes, out WriteOptionsView options)
    {
        options = default;
        if (bytes.Length < sizeof(ushort)) return false;
        var parts = (WriteParts)BinaryPrimitives.ReadUInt16LittleEndian(bytes);
        bytes = bytes[sizeof(ushort)..];
        if ((parts & ~Known) != 0) return false;
        ReadOnlySpan<byte> noneOf = default;
        if (!TryTakeRevisions((parts & WriteParts.AnyOf) != 0, ref bytes, out ReadOnlySpan<byte> anyOf)
            || !TryTakeRevisions((parts & WriteParts.NoneOf) != 0, ref bytes, out noneOf)) return false;
        CounterTerms? counter = null;
        if ((parts & WriteParts.Counter) != 0 && !TryTakeCounter(ref bytes, out counter)) return false;
        ulong ttl = 0;
        if ((parts & WriteParts.Ttl) != 0)
        {
            if (bytes.Length < sizeof(ulong)) return false;
            ttl = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
            bytes = bytes[sizeof(ulong)..];
            if (ttl is 0 or > WriteOptions.MaxTtlMilliseconds || (parts & WriteParts.KeepTtl) != 0) return false;
        }

        ReadOnlySpan<byte> digest = default;
        if ((parts & WriteParts.Idempotency) != 0)
        {
            if (bytes.Length != IdempotencyDigest.Bytes) return false;
            digest = bytes;
        }
        else if (!bytes.IsEmpty)
        {
            return false;
        }

        options = new WriteOptionsView
        {
            Condition = new ConditionView(
                (parts & WriteParts.MustExist) != 0, (parts & WriteParts.MustNotExist) != 0, (parts & WriteParts.AnyOf) != 0, anyOf, noneOf),
            Counter = counter,
            Ttl = ttl,
            TtlRuns = (parts & WriteParts.TtlRuns) != 0,
            KeepsTtl = (parts & WriteParts.KeepTtl) != 0,
            IsTry = (parts & WriteParts.Try) != 0,
            Idempotency = digest,
        };
        return true;
    }

    private static bool TryTakeCounter(ref ReadOnlySpan<byte> bytes, out CounterTerms? counter)
    {
        counter = null;
        if (bytes.Length < WriteOptions.CounterBytes) return false;
        counter = new CounterTerms(
            BinaryPrimitives.ReadInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[sizeof(long)..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[(2 * sizeof(long))..]));
        bytes = bytes[WriteOptions.CounterBytes..];
        return true;
    }

    private static bool TryTakeRevisions(bool areThere, scoped ref ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> revisions)
    {
        revisions = default;
        if (!areThere) return true;
        if (bytes.Length < sizeof(ushort)) return false;
        int length = BinaryPrimitives.ReadUInt16LittleEndian(bytes) * sizeof(ulong);
        if (bytes.Length < sizeof(ushort) + length) return false;
        revisions = bytes.Slice(sizeof(ushort), length);
        bytes = bytes[(sizeof(ushort) + length)..];
        return true;
    }
}
