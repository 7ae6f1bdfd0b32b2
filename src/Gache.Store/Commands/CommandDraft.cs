using System.Buffers.Binary;
using Gache.Store.Idempotency;

namespace Gache.Store.Commands;

/// <summary>An encoded command on a key, without its key and value. The caller reads these from a socket directly into their places.</summary>
/// <remarks>Until then the places hold undefined bytes. The format is that of <see cref="Command"/>.</remarks>
public readonly struct CommandDraft
{
    private readonly int keyOffset;
    private readonly int keyLength;
    private readonly int valueOffset;
    private readonly int valueLength;
    private readonly ReadOnlyMemory<byte> idempotencyKey;

    /// <summary>Creates a command with room for a key and a value.</summary>
    /// <param name="kind">The kind: set, put, delete, add or touch.</param>
    /// <param name="keyLength">The key's length: 1 to <see cref="StoreLimits.MaxLongKeyBytes"/> bytes.</param>
    /// <param name="valueLength">The value's length: 0 to <see cref="StoreLimits.MaxValueBytes"/> bytes. It must be 0 for all kinds except set and put.</param>
    /// <param name="options">The options of the write, or null for none.</param>
    /// <exception cref="ArgumentOutOfRangeException">A length is outside the limits of <see cref="StoreLimits"/>.</exception>
    public CommandDraft(CommandKind kind, int keyLength, int valueLength, WriteOptions? options = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(keyLength, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(keyLength, StoreLimits.MaxLongKeyBytes);
        ArgumentOutOfRangeException.ThrowIfNegative(valueLength);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(valueLength, kind.HasValue() ? StoreLimits.MaxValueBytes : 0);

        int optionsLength = options?.EncodedLength ?? 0;
        (this.keyLength, this.valueLength) = (keyLength, valueLength);
        keyOffset = options is null ? Command.KeyOffset : Command.KeyOffsetWithOptions;
        valueOffset = keyOffset + keyLength + optionsLength;
        int numberLength = options is null ? 0 : WriteNumber.LengthFor(options.IdempotencyKey.Span);
        Bytes = GC.AllocateUninitializedArray<byte>(valueOffset + valueLength + numberLength);
        Bytes[0] = (byte)kind;
        Bytes[1] = options is null ? Command.Format : Command.FormatWithOptions;
        Command.StampTime(Bytes, 0);
        BinaryPrimitives.WriteUInt16LittleEndian(Bytes.AsSpan(Command.HeadBytes), (ushort)keyLength);
        if (options is null) return;
        BinaryPrimitives.WriteUInt16LittleEndian(Bytes.AsSpan(Command.KeyOffset), (ushort)optionsLength);
        options.WriteTo(Bytes.AsSpan(keyOffset + keyLength, optionsLength));
        idempotencyKey = options.IdempotencyKey;
    }

    /// <summary>The whole command, in an array of exactly its length.</summary>
    public byte[] Bytes { get; }

    /// <summary>The place for the key.</summary>
    public Span<byte> Key => Bytes.AsSpan(keyOffset, keyLength);

    /// <summary>The place for the value.</summary>
    public Memory<byte> Value => Bytes.AsMemory(valueOffset, valueLength);

    /// <summary>
    /// Completes the command after key and value are written. Call this once, before the command is proposed. A write with an Idempotency-Key gets its digest
    /// (<see cref="IdempotencyDigest"/>); other commands stay as they are.
    /// </summary>
    public void Seal()
    {
        if (idempotencyKey.IsEmpty) return;
        Span<byte> digest = Bytes.AsSpan(valueOffset - IdempotencyDigest.Bytes, IdempotencyDigest.Bytes);
        Scope owner = Scope.OfKey(Key);
        IdempotencyDigest.WriteIdentity(Key, idempotencyKey.Span, digest);
        IdempotencyDigest.WriteOwner(owner, digest);
        int end = valueOffset + valueLength;
        IdempotencyDigest.WriteFingerprint(Bytes.AsSpan(0, end), digest[IdempotencyDigest.IdentityBytes..]);
        if (end < Bytes.Length) WriteNumber.WriteTo(Bytes, idempotencyKey.Span, owner);
    }
}
