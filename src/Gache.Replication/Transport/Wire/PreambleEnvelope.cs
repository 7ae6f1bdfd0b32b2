using Gache.Primitives;

namespace Gache.Replication.Transport.Wire;

/// <summary>The envelope of a preamble and its answer, which is the same in every version: magic (4 bytes), length of the body (2), CRC-32C of the body (4).</summary>
internal static class PreambleEnvelope
{
    /// <summary>"gRD1" marks a dialler.</summary>
    public const uint DiallerMagic = 0x31445267;

    /// <summary>"gRA1" marks an acceptor.</summary>
    public const uint AcceptorMagic = 0x31415267;

    /// <summary>"gCD1" marks a dialler that makes calls, as at a cluster port.</summary>
    public const uint CallerMagic = 0x31444367;

    /// <summary>The number of bytes before the body.</summary>
    public const int HeaderLength = 10;

    /// <summary>The longest body in bytes.</summary>
    public const int MaxBodyLength = 2048;

    /// <summary>The byte with which a dialler confirms that the answer came in time and is accepted. Without it, the connection is not established.</summary>
    public const byte Confirmation = 0x06;

    /// <summary>The reason if the other end has gone, as a probe of the port does, or a node that stops while it dials.</summary>
    public const string ClosedEarly = "the peer closed the connection before it identified itself";

    /// <summary>Returns a body in its envelope.</summary>
    public static byte[] Seal(uint magic, Action<ByteWriter> writeBody)
    {
        var writer = new ByteWriter();
        writer.WriteUInt32(magic);
        writer.WriteUInt16(0);
        writer.WriteUInt32(0);
        writeBody(writer);
        int length = writer.Length - HeaderLength;
        Invariant.Holds(length <= MaxBodyLength, $"a preamble of {length} bytes; are the advertised addresses right?");
        uint crc = Crc32C.Compute(writer.Written[HeaderLength..]);
        byte[] sealedBytes = writer.Written.ToArray();
        var head = new ByteWriter(HeaderLength);
        head.WriteUInt32(magic);
        head.WriteUInt16((ushort)length);
        head.WriteUInt32(crc);
        head.Written.CopyTo(sealedBytes);
        return sealedBytes;
    }

    /// <summary>Reads a header. Returns false if it does not have this magic.</summary>
    public static bool TryReadHeader(ReadOnlySpan<byte> header, uint magic, out int bodyLength, out uint crc)
    {
        var reader = new ByteReader(header);
        bool isOurs = reader.ReadUInt32() == magic;
        bodyLength = reader.ReadUInt16();
        crc = reader.ReadUInt32();
        return isOurs && reader.IsValid && bodyLength <= MaxBodyLength;
    }
}
