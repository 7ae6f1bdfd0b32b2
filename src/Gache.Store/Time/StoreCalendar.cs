using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Snapshots;

namespace Gache.Store.Time;

/// <summary>Gives each command a date, by its store time. All dates are those of the leaders' clocks, in milliseconds since 1970.</summary>
/// <remarks>A <see cref="CommandKind.Calendar"/> command sets it. The body of that command is the date at its store time.</remarks>
/// <param name="FirstDate">The date of the first such command; 0 if there was none.</param>
/// <param name="Offset">The date minus the store time.</param>
/// <param name="Setbacks">How often a command had a clearly earlier date than the one before it.</param>
/// <param name="RepeatedUntil">The date from which a clock was last set back. Dates before it may have come twice.</param>
public readonly record struct StoreCalendar(ulong FirstDate, long Offset, uint Setbacks, ulong RepeatedUntil)
{
    private const ulong LeastSetbackMilliseconds = 100;

    /// <summary>A clock that was wrong by more than any zone must not put all dates in doubt for as long.</summary>
    public const ulong MostRepeatedMilliseconds = 26 * 3_600_000;

    /// <summary>True if commands have dates.</summary>
    public bool IsSet => FirstDate != 0;

    /// <summary>The calendar's part of the state's checksum. It is 0 until the calendar is set, as in released versions.</summary>
    internal UInt128 Checksum => new(FirstDate ^ ((ulong)Setbacks << 48), (ulong)Offset ^ (RepeatedUntil << 20));

    /// <summary>Encodes the command that says which date a store time has.</summary>
    public static byte[] EncodeCommand(ulong storeTime, ulong date)
    {
        var writer = new ByteWriter();
        Command.WriteHead(writer, CommandKind.Calendar);
        writer.WriteUInt64(date);
        byte[] command = writer.Written.ToArray();
        Command.StampTime(command, storeTime);
        return command;
    }

    /// <summary>Returns the date of a store time; 0 if the calendar is not set.</summary>
    public ulong DateOf(ulong storeTime) => IsSet ? (ulong)((long)storeTime + Offset) : 0;

    /// <summary>Returns the calendar after any command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="timeBefore">The store time of the commands before it.</param>
    public StoreCalendar After(ReadOnlySpan<byte> command, ulong timeBefore)
    {
        if ((CommandKind)command[0] != CommandKind.Calendar) return this;
        ulong date = BinaryPrimitives.ReadUInt64LittleEndian(command[Command.HeadBytes..]);
        bool isSetback = date + LeastSetbackMilliseconds < DateOf(timeBefore);
        bool repeats = isSetback && DateOf(timeBefore) - date <= MostRepeatedMilliseconds;
        return new StoreCalendar(
            IsSet ? FirstDate : date,
            (long)date - (long)Command.TimeOf(command),
            isSetback ? Setbacks + 1 : Setbacks,
            repeats ? DateOf(timeBefore) : RepeatedUntil);
    }

    internal static StoreCalendar ReadFrom(ref ByteReader reader)
    {
        var calendar = new StoreCalendar(reader.ReadUInt64(), (long)reader.ReadUInt64(), reader.ReadUInt32(), reader.ReadUInt64());
        return reader.IsValid ? calendar : throw new SnapshotDamagedException("the snapshot's calendar cannot be read");
    }

    internal void WriteTo(ByteWriter writer)
    {
        writer.WriteUInt64(FirstDate);
        writer.WriteUInt64((ulong)Offset);
        writer.WriteUInt32(Setbacks);
        writer.WriteUInt64(RepeatedUntil);
    }
}
