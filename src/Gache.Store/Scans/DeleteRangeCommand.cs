using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Store.Scans;

/// <summary>
/// Deletes the next keys that have a prefix: one slice, at one index. So even the deletion of many keys needs only small entries. Each is exact for the state at its own
/// index.
/// </summary>
/// <param name="Prefix">
/// The prefix of the keys: up to <see cref="StoreLimits.MaxPrefixedKeyBytes"/> bytes. From feature level 3 on,
/// reserved keys stay unless the prefix is reserved itself.
/// </param>
/// <param name="From">The position to continue from.</param>
/// <param name="LastSlot">The last slot to delete from.</param>
/// <param name="MaxKeys">The maximum number of keys to delete: 1 to <see cref="MaxKeysOfSlice"/>. Expired keys count too.</param>
/// <param name="MaxSlots">The maximum number of slots with keys to visit: 1 to <see cref="ScanQuery.MaxSlotsOfPage"/>.</param>
public sealed record DeleteRangeCommand(ReadOnlyMemory<byte> Prefix, ScanPosition From, int LastSlot, int MaxKeys, int MaxSlots)
{
    /// <summary>The maximum number of keys in a slice: about a millisecond of work.</summary>
    public const int MaxKeysOfSlice = 1_000;

    /// <summary>Encodes the command. Its time is 0 until <see cref="Command.StampTime"/> sets it.</summary>
    public byte[] Encode()
    {
        var writer = new ByteWriter(128);
        Command.WriteHead(writer, CommandKind.DeleteRange);
        From.WriteTo(writer);
        writer.WriteUInt16((ushort)LastSlot);
        writer.WriteUInt16((ushort)MaxKeys);
        writer.WriteUInt16((ushort)MaxSlots);
        writer.WriteBytes(Prefix.Span);
        return writer.Written.ToArray();
    }

    /// <summary>Reads the body of an encoded command. Returns null if it is invalid.</summary>
    internal static DeleteRangeCommand? Parse(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        if (!ScanPosition.TryReadFrom(ref reader, out ScanPosition from)) return null;
        int lastSlot = reader.ReadUInt16();
        int maxKeys = reader.ReadUInt16();
        int maxSlots = reader.ReadUInt16();
        byte[] prefix = reader.ReadBytes(reader.Remaining).ToArray();
        bool isGood = reader.IsValid && !from.IsEnd && lastSlot >= from.Slot && lastSlot < Slot.Count
            && maxKeys is > 0 and <= MaxKeysOfSlice && maxSlots is > 0 and <= ScanQuery.MaxSlotsOfPage
            && prefix.Length <= StoreLimits.MaxPrefixedKeyBytes;
        return isGood ? new DeleteRangeCommand(prefix, from, lastSlot, maxKeys, maxSlots) : null;
    }

    /// <summary>Reads from the answer to a command where its slice ended.</summary>
    /// <returns>Null if the bytes are not a valid answer.</returns>
    public static (ScanEnd End, ScanPosition Next)? ParseAnswer(ReadOnlySpan<byte> answer)
    {
        var reader = new ByteReader(answer);
        var end = (ScanEnd)reader.ReadByte();
        bool isGood = ScanPosition.TryReadFrom(ref reader, out ScanPosition next) && reader.Remaining == 0 && end <= ScanEnd.NotServed;
        return isGood ? (end, next) : null;
    }

    internal static byte[] EncodeAnswer(ScanEnd end, ScanPosition next)
    {
        var writer = new ByteWriter(64);
        writer.WriteByte((byte)end);
        next.WriteTo(writer);
        return writer.Written.ToArray();
    }
}
