using Gache.Primitives;

namespace Gache.Replication.Transport.Wire;

/// <summary>Encodes a <see cref="SpeedTestMessage"/>: kind (1 byte), number, bytes and time (8 each), a probe's padding.</summary>
internal static class SpeedTestBody
{
    private const int FixedLength = 1 + (3 * 8);

    public static long SizeOf(SpeedTestMessage test) => FixedLength + PaddingOf(test);

    public static void Write(ByteWriter writer, SpeedTestMessage test)
    {
        writer.WriteByte((byte)test.Kind);
        writer.WriteUInt64(test.Number);
        writer.WriteUInt64((ulong)test.Bytes);
        writer.WriteUInt64((ulong)test.Time.Ticks);
        int padding = (int)PaddingOf(test);
        writer.GetSpan(padding)[..padding].Clear();
        writer.Advance(padding);
    }

    public static bool TryRead(ref ByteReader reader, NodeId to, out PeerMessage? message)
    {
        var test = new SpeedTestMessage
        {
            To = to,
            Kind = (SpeedTestKind)reader.ReadByte(),
            Number = reader.ReadUInt64(),
            Bytes = (long)reader.ReadUInt64(),
            Time = new TimeSpan((long)reader.ReadUInt64()),
        };
        message = test;
        bool isKnown = test.Kind is >= SpeedTestKind.Request and <= SpeedTestKind.Result;
        if (!isKnown || test.Bytes < 0 || test.Time < TimeSpan.Zero || PaddingOf(test) > SpeedTestMessage.MaxProbeBytes) return false;
        reader.ReadBytes((int)PaddingOf(test));
        return reader.IsValid;
    }

    private static long PaddingOf(SpeedTestMessage test) => test.Kind == SpeedTestKind.Probe ? test.Bytes : 0;
}
