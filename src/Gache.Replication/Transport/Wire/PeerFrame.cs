using Gache.Primitives;
using Gache.Store.Eviction;

namespace Gache.Replication.Transport.Wire;

/// <summary>The kinds of data with which received bytes can begin.</summary>
internal enum PeerFrameRead
{
    /// <summary>A part of a frame. The rest has not arrived yet.</summary>
    Incomplete,

    /// <summary>A frame with a message.</summary>
    Message,

    /// <summary>A frame that only says "still here".</summary>
    KeepAlive,

    /// <summary>No frame. Nothing after it can be trusted, so the connection must end.</summary>
    Bad,
}

/// <summary>Encodes one message between peers: length of the body (4 bytes), type (1), CRC-32C over both and the body (4), body.</summary>
/// <remarks>
/// Frames do not name sender and receiver. The connection's preamble does, so that no frame can claim another sender. Every length and count is
/// checked before memory is allocated for it.
/// </remarks>
internal static class PeerFrame
{
    /// <summary>The number of bytes before the body.</summary>
    public const int HeaderLength = 9;

    /// <summary>The largest frame with its header: 16 MiB.</summary>
    public const int MaxLength = 16 * 1024 * 1024;

    private const int CrcPosition = 5;

    private enum FrameType : byte
    {
        KeepAlive = 0,
        Core = 1,
        SnapshotChunk = 2,
        SnapshotChunkAnswer = 3,
        LostDataNotice = 4,
        SpeedTest = 5,
        KeysRead = 6,
        SlotsLinked = 7,
    }

    /// <summary>Returns the number of bytes that <see cref="Write"/> will write for this message.</summary>
    /// <exception cref="InvariantBrokenException">The message exceeds a limit. The receiver would close the connection.</exception>
    public static int SizeOf(PeerMessage message)
    {
        long size = HeaderLength + message switch
        {
            CoreMessage core => CoreMessageBody.SizeOf(core),
            SnapshotChunk chunk => SnapshotBody.SizeOf(chunk),
            SnapshotChunkAnswer => SnapshotBody.AnswerSize,
            LostDataNotice notice => LostDataNoticeBody.SizeOf(notice),
            SpeedTestMessage test => SpeedTestBody.SizeOf(test),
            KeysRead read => read.Hashes.Count * sizeof(uint),
            SlotsLinked linked => sizeof(uint) + linked.Command.Length,
            _ => throw new InvariantBrokenException($"{message.GetType()} has no frame"),
        };
        Invariant.Holds(size <= MaxLength, $"a frame of {size} bytes would exceed {MaxLength}");
        return (int)size;
    }

    /// <summary>Appends a message's frame.</summary>
    public static void Write(ByteWriter writer, PeerMessage message)
    {
        int start = writer.Length;
        switch (message)
        {
            case CoreMessage core:
                Begin(writer, FrameType.Core);
                CoreMessageBody.Write(writer, core);
                break;
            case SnapshotChunk chunk:
                Begin(writer, FrameType.SnapshotChunk);
                SnapshotBody.Write(writer, chunk);
                break;
            case SnapshotChunkAnswer answer:
                Begin(writer, FrameType.SnapshotChunkAnswer);
                SnapshotBody.Write(writer, answer);
                break;
            case LostDataNotice notice:
                Begin(writer, FrameType.LostDataNotice);
                LostDataNoticeBody.Write(writer, notice);
                break;
            case SpeedTestMessage test:
                Begin(writer, FrameType.SpeedTest);
                SpeedTestBody.Write(writer, test);
                break;
            case KeysRead read:
                Begin(writer, FrameType.KeysRead);
                foreach (uint hash in read.Hashes) writer.WriteUInt32(hash);
                break;
            case SlotsLinked linked:
                Begin(writer, FrameType.SlotsLinked);
                writer.WriteBlob(linked.Command.Span);
                break;
            default:
                throw new InvariantBrokenException($"{message.GetType()} has no frame");
        }

        End(writer, start);
    }

    /// <summary>Appends a frame that only says "still here".</summary>
    public static void WriteKeepAlive(ByteWriter writer)
    {
        int start = writer.Length;
        Begin(writer, FrameType.KeepAlive);
        End(writer, start);
    }

    /// <summary>Reads the frame at the beginning of <paramref name="received"/>.</summary>
    /// <param name="received">The bytes that have arrived and are not consumed yet.</param>
    /// <param name="from">The sender, known from the connection's preamble.</param>
    /// <param name="to">The receiver.</param>
    /// <param name="length">The frame's length once its header has arrived; otherwise 0.</param>
    /// <param name="message">The message; null unless <see cref="PeerFrameRead.Message"/>.</param>
    /// <param name="fault">Why the bytes are no frame; null unless <see cref="PeerFrameRead.Bad"/>.</param>
    public static PeerFrameRead Read(
        ReadOnlySpan<byte> received, NodeId from, NodeId to, out int length, out PeerMessage? message, out string? fault)
    {
        length = 0;
        message = null;
        fault = null;
        if (received.Length < HeaderLength) return PeerFrameRead.Incomplete;

        var header = new ByteReader(received);
        uint bodyLength = header.ReadUInt32();
        byte type = header.ReadByte();
        uint crc = header.ReadUInt32();
        if (bodyLength > MaxLength - HeaderLength)
        {
            fault = $"a frame declares a length of {bodyLength} bytes, but the limit is {MaxLength - HeaderLength}";
            return PeerFrameRead.Bad;
        }

        if (type > (byte)FrameType.SlotsLinked)
        {
            fault = $"a frame has the unknown type {type}";
            return PeerFrameRead.Bad;
        }

        length = HeaderLength + (int)bodyLength;
        if (received.Length < length) return PeerFrameRead.Incomplete;

        ReadOnlySpan<byte> body = received[HeaderLength..length];
        if (Crc32C.Compute(body, Crc32C.Compute(received[..CrcPosition])) != crc)
        {
            fault = $"the checksum of a frame of {length} bytes does not match";
            return PeerFrameRead.Bad;
        }

        var reader = new ByteReader(body);
        bool isWhole = true;
        switch ((FrameType)type)
        {
            case FrameType.KeepAlive: break;
            case FrameType.Core: isWhole = CoreMessageBody.TryRead(ref reader, from, to, out message); break;
            case FrameType.SnapshotChunk: isWhole = SnapshotBody.TryRead(ref reader, from, to, out message); break;
            case FrameType.SnapshotChunkAnswer: isWhole = SnapshotBody.TryReadAnswer(ref reader, from, to, out message); break;
            case FrameType.LostDataNotice: isWhole = LostDataNoticeBody.TryRead(ref reader, from, to, out message); break;
            case FrameType.SpeedTest: isWhole = SpeedTestBody.TryRead(ref reader, to, out message); break;
            case FrameType.KeysRead: message = new KeysRead { To = to, Hashes = ReadHashes(ref reader) }; break;
            case FrameType.SlotsLinked: message = new SlotsLinked { To = to, Command = reader.ReadBlob().ToArray() }; break;
        }

        if (isWhole && reader.IsValid && reader.Remaining == 0) return message is null ? PeerFrameRead.KeepAlive : PeerFrameRead.Message;
        message = null;
        fault = $"the fields of a {(FrameType)type} frame of {length} bytes are not valid";
        return PeerFrameRead.Bad;
    }

    private static uint[] ReadHashes(ref ByteReader reader)
    {
        uint[] hashes = new uint[Math.Min(reader.Remaining / sizeof(uint), RecentReads.MaxUnreported)];
        foreach (ref uint hash in hashes.AsSpan()) hash = reader.ReadUInt32();
        return hashes;
    }

    private static void Begin(ByteWriter writer, FrameType type)
    {
        writer.WriteUInt32(0);
        writer.WriteByte((byte)type);
        writer.WriteUInt32(0);
    }

    private static void End(ByteWriter writer, int start)
    {
        writer.PatchUInt32(start, (uint)(writer.Length - start - HeaderLength));
        ReadOnlySpan<byte> frame = writer.Written[start..];
        uint crc = Crc32C.Compute(frame[HeaderLength..], Crc32C.Compute(frame[..CrcPosition]));
        writer.PatchUInt32(start + CrcPosition, crc);
    }
}
