using System.Buffers.Binary;
using Gache.Primitives;

namespace Gache.Cluster.Calls.Wire;

/// <summary>The type of a frame.</summary>
internal enum FrameType : byte
{
    /// <summary>From the dialler: a request.</summary>
    Request = 1,

    /// <summary>From the acceptor: the request with this id was carried out, and this is its answer.</summary>
    Answer = 2,

    /// <summary>From the acceptor: the request with this id was not carried out. The body says why.</summary>
    Refusal = 3,

    /// <summary>From the acceptor: it will stop soon. Send no more requests on this connection.</summary>
    Goodbye = 4,

    /// <summary>From the dialler: nobody waits for the answer to the request with this id any more. Sent only for calls that may wait long.</summary>
    Cancel = 5,
}

/// <summary>
/// The head of a frame: the body's length (4 bytes), type (1), kind (1), request id (8), timeout in milliseconds (4), and CRC-32C (4).
/// </summary>
/// <remarks>
/// The checksum covers the body and then the head. So a body can be summed when the caller passes it, before its request id is known. If the bytes
/// change while they wait, the receiver finds out. Request ids rise on a connection, so a repeated frame is refused.
/// </remarks>
internal readonly record struct FrameHead(FrameType Type, CallKind Kind, ulong RequestId, uint TimeoutMilliseconds, int BodyLength, uint Crc)
{
    /// <summary>The bytes of a head.</summary>
    public const int Length = SummedLength + sizeof(uint);

    /// <summary>Stands in place of the timeout, which a refusal does not have. It says that the receiver had no memory, and may have some later.</summary>
    public const uint NoRoom = 1;

    private const int SummedLength = 4 + 1 + 1 + 8 + 4;

    /// <summary>True for a refusal whose reason is <see cref="NoRoom"/>.</summary>
    public bool IsForNoRoom => Type == FrameType.Refusal && TimeoutMilliseconds == NoRoom;

    /// <summary>Returns the checksum of a body, as <see cref="Write"/> needs it.</summary>
    public static uint SumOf(ReadOnlySpan<byte> body) => Crc32C.Compute(body);

    /// <summary>Writes the head. Ignores <see cref="Crc"/>, and computes it from the head and the checksum of the body.</summary>
    public void Write(Span<byte> target, uint bodySum)
    {
        Invariant.Holds((uint)BodyLength <= Kind.MaxBodyBytes(), $"a body of {BodyLength} bytes is too large for {Kind}");
        BinaryPrimitives.WriteInt32LittleEndian(target, BodyLength);
        target[4] = (byte)Type;
        target[5] = (byte)Kind;
        BinaryPrimitives.WriteUInt64LittleEndian(target[6..], RequestId);
        BinaryPrimitives.WriteUInt32LittleEndian(target[14..], TimeoutMilliseconds);
        BinaryPrimitives.WriteUInt32LittleEndian(target[SummedLength..], Crc32C.Compute(target[..SummedLength], bodySum));
    }

    /// <summary>Reads a head. Returns null, or why the head cannot be valid, whatever its body is.</summary>
    public static string? TryRead(ReadOnlySpan<byte> bytes, out FrameHead head)
    {
        var reader = new ByteReader(bytes);
        uint bodyLength = reader.ReadUInt32();
        byte type = reader.ReadByte();
        head = new FrameHead((FrameType)type, (CallKind)reader.ReadByte(), reader.ReadUInt64(), reader.ReadUInt32(), (int)bodyLength, reader.ReadUInt32());
        if (bodyLength > head.Kind.MaxBodyBytes())
            return "a frame's declared length is over the limit of 15 MiB (1 GiB for a long request)";
        if (type is < (byte)FrameType.Request or > (byte)FrameType.Cancel) return "a frame has an unknown type";
        return null;
    }

    /// <summary>Returns true if the checksum is right for this head and a body with this checksum.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> headBytes, uint bodySum) =>
        Crc32C.Compute(headBytes[..SummedLength], bodySum) == BinaryPrimitives.ReadUInt32LittleEndian(headBytes[SummedLength..]);
}
