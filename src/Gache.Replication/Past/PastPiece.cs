using System.Buffers.Binary;
using System.Text;
using Gache.Primitives;

namespace Gache.Replication.Past;

/// <summary>The kinds of pieces in which a member sends its past, in their order.</summary>
internal enum PastPieceKind : byte
{
    /// <summary>The member can give the moment. The body is the head of a snapshot's state, or empty for the empty store.</summary>
    Start = 1,

    /// <summary>A chunk of that snapshot.</summary>
    Chunk = 2,

    /// <summary>Any number of entries: each has its term (8 bytes) and its command as a blob, which is empty if it has none.</summary>
    Entries = 3,

    /// <summary>The date (8) and store time (8) of the moment, and whether the log goes on after it (1).</summary>
    /// <remarks>The checksum of the state (16) may follow.</remarks>
    End = 4,

    /// <summary>Stands in place of any other: a <see cref="PastFault"/> (1), the earliest date (8), and a text.</summary>
    Refusal = 5,
}

/// <summary>The frame of a piece: length (4 bytes) and CRC-32C (4) of the rest, kind (1), percent of the work done (1), and body.</summary>
internal static class PastPiece
{
    public const int HeadBytes = 2 * sizeof(uint);

    private const int BodyOffset = HeadBytes + 2;
    private const int MaxBytes = 32 << 20;
    private const int KeptBufferBytes = 2 << 20;

    /// <summary>Empties the buffer, and begins a piece in it.</summary>
    public static void Begin(ByteWriter buffer, PastPieceKind kind, int percent)
    {
        buffer.ClearAndTrim(KeptBufferBytes);
        buffer.WriteUInt64(0);
        buffer.WriteByte((byte)kind);
        buffer.WriteByte((byte)percent);
    }

    /// <summary>Returns the whole piece, after its body was written.</summary>
    public static ReadOnlyMemory<byte> End(ByteWriter buffer)
    {
        buffer.PatchUInt32(0, (uint)(buffer.Length - HeadBytes));
        buffer.PatchUInt32(sizeof(uint), Crc32C.Compute(buffer.Written[HeadBytes..]));
        return buffer.WrittenMemory;
    }

    /// <summary>Returns a whole piece in the buffer.</summary>
    public static ReadOnlyMemory<byte> Encode(ByteWriter buffer, PastPieceKind kind, int percent, ReadOnlySpan<byte> body)
    {
        Begin(buffer, kind, percent);
        buffer.WriteBytes(body);
        return End(buffer);
    }

    /// <summary>Returns a <see cref="PastPieceKind.End"/> in the buffer.</summary>
    public static ReadOnlyMemory<byte> EncodeEnd(ByteWriter buffer, ulong date, ulong storeTime, bool isProven, UInt128? checksum = null)
    {
        Begin(buffer, PastPieceKind.End, 100);
        buffer.WriteUInt64(date);
        buffer.WriteUInt64(storeTime);
        buffer.WriteBoolean(isProven);
        if (checksum is { } known) buffer.WriteUInt128(known);
        return End(buffer);
    }

    /// <summary>Returns the kind and the body of a piece.</summary>
    /// <exception cref="PastRefusedException">The piece is a refusal, or of an unknown kind.</exception>
    public static (PastPieceKind Kind, ReadOnlyMemory<byte> Body) Open(ReadOnlyMemory<byte> piece) =>
        (KindOf(piece.Span), piece[BodyOffset..]);

    /// <summary>Returns the kind of a piece, or fails as <see cref="Open"/> does.</summary>
    public static PastPieceKind KindOf(ReadOnlySpan<byte> piece)
    {
        var kind = (PastPieceKind)piece[HeadBytes];
        if (kind is >= PastPieceKind.Start and <= PastPieceKind.End) return kind;
        if (kind != PastPieceKind.Refusal)
            throw new PastRefusedException(PastFault.Unavailable, "the node runs a newer version of gache than this program");
        var body = new ByteReader(piece[BodyOffset..]);
        (PastFault fault, ulong earliest) = ((PastFault)body.ReadByte(), body.ReadUInt64());
        throw new PastRefusedException(fault, Encoding.UTF8.GetString(body.ReadBytes(body.Remaining)), earliest);
    }

    /// <summary>Reads and checks the next piece.</summary>
    /// <exception cref="IOException">The stream failed or ended, or the piece is damaged.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(Stream stream, CancellationToken cancel)
    {
        byte[] piece = new byte[HeadBytes];
        await stream.ReadExactlyAsync(piece, cancel).ConfigureAwait(false);
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(piece);
        if (length is 0 or > MaxBytes) throw new IOException("a chunk of the history has an impossible length");
        Array.Resize(ref piece, HeadBytes + (int)length);
        await stream.ReadExactlyAsync(piece.AsMemory(HeadBytes), cancel).ConfigureAwait(false);
        bool isWhole = Crc32C.Compute(piece.AsSpan(HeadBytes)) == BinaryPrimitives.ReadUInt32LittleEndian(piece.AsSpan(sizeof(uint)));
        return isWhole ? piece : throw new IOException("a chunk of the history does not match its checksum");
    }
}
