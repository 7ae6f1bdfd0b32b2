using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using Gache.Store.Commands;

namespace Gache.Store.Idempotency;

/// <summary>The content of a numbered Idempotency-Key, <c>gache:SESSION:NUMBER:FLOOR</c>. It releases earlier answers.</summary>
/// <remarks>
/// It follows the command, whose format byte then has <see cref="Command.NumberedFlag"/>. The digest does not cover it, so the command
/// has the same kept answer with it and without it. Format, little-endian: session (10 bytes), number (4), floor (4).
/// </remarks>
internal readonly ref struct WriteNumber
{
    public const int SessionBytes = 10;
    public const int Bytes = SessionBytes + (2 * sizeof(uint));

    private readonly ReadOnlySpan<byte> bytes;

    /// <summary>Reads the number from the end of a numbered command.</summary>
    public WriteNumber(ReadOnlySpan<byte> command) => bytes = command[^Bytes..];

    /// <summary>True if the command is not numbered.</summary>
    public bool IsEmpty => bytes.IsEmpty;

    public ReadOnlySpan<byte> Session => bytes[..SessionBytes];

    public uint Number => BinaryPrimitives.ReadUInt32LittleEndian(bytes[SessionBytes..]);

    /// <summary>The client will not repeat any write of the session whose number is below this one.</summary>
    public uint Floor => BinaryPrimitives.ReadUInt32LittleEndian(bytes[(SessionBytes + sizeof(uint))..]);

    public bool IsValid => Floor > 0 && Floor <= Number;

    /// <summary>Returns the bytes that an Idempotency-Key adds behind its command: <see cref="Bytes"/> if it is numbered, else 0.</summary>
    public static int LengthFor(ReadOnlySpan<byte> idempotencyKey) => TryEncode(idempotencyKey, stackalloc byte[Bytes]) ? Bytes : 0;

    /// <summary>Writes the content of a numbered Idempotency-Key into the last bytes of a command, and sets the flag.</summary>
    public static void WriteTo(Span<byte> command, ReadOnlySpan<byte> idempotencyKey, Scope owner)
    {
        TryEncode(idempotencyKey, command[^Bytes..]);
        IdempotencyDigest.SeparateSession(owner, command[^Bytes..][..SessionBytes]);
        command[1] |= Command.NumberedFlag;
    }

    private static bool TryEncode(ReadOnlySpan<byte> text, Span<byte> to)
    {
        const int digits = 2 * SessionBytes;
        ReadOnlySpan<byte> prefix = "gache:"u8;
        if (!text.StartsWith(prefix)) return false;
        text = text[prefix.Length..];
        if (text.IndexOf((byte)':') != digits) return false;
        if (Convert.FromHexString(text[..digits], to[..SessionBytes], out _, out _) != OperationStatus.Done) return false;
        text = text[(digits + 1)..];
        int colon = text.IndexOf((byte)':');
        if (colon < 0 || !TryParse(text[..colon], out uint number) || !TryParse(text[(colon + 1)..], out uint floor)) return false;
        BinaryPrimitives.WriteUInt32LittleEndian(to[SessionBytes..], number);
        BinaryPrimitives.WriteUInt32LittleEndian(to[(SessionBytes + sizeof(uint))..], floor);
        return new WriteNumber(to).IsValid;
    }

    private static bool TryParse(ReadOnlySpan<byte> text, out uint number) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
