using System.Collections.Immutable;
using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Past;
using Gache.Store.Commands;
using Gache.Store.Snapshots;
using Gache.Store.Time;

namespace Gache.Archive;

/// <summary>A leader's clock went back at an entry, so the dates in between have come twice.</summary>
/// <param name="Index">The entry.</param>
/// <param name="From">The date before it, in milliseconds since 1970.</param>
/// <param name="To">Its own, earlier date.</param>
internal readonly record struct Setback(ulong Index, ulong From, ulong To);

/// <summary>The end of a shard's copied log, with all that is needed to check and to date the entries after it.</summary>
/// <param name="Index">The last entry.</param>
/// <param name="Fingerprint">A checksum of that entry; 0 if a snapshot has taken its place.</param>
/// <param name="StoreTime">The store time after it, in milliseconds.</param>
/// <param name="Calendar">The calendar after it.</param>
/// <param name="Setbacks">The setbacks so far. With them a replay need not read the log beyond its moment.</param>
internal sealed record LogEnd(ulong Index, uint Fingerprint, ulong StoreTime, StoreCalendar Calendar, ImmutableArray<Setback> Setbacks)
{
    private const int MaxSetbacks = 64;

    /// <summary>The date of the last entry; 0 if it has none.</summary>
    public ulong Date => Calendar.DateOf(StoreTime);

    /// <summary>Returns the end of a snapshot, from the body of its <see cref="PastPieceKind.Start"/>.</summary>
    /// <exception cref="ArchiveException">This version does not know the snapshot.</exception>
    public static LogEnd OfStart(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        try
        {
            SnapshotHead head = body.IsEmpty ? default : SnapshotHead.ReadFrom(ref reader);
            return head.FeatureLevel <= FeatureLevels.Latest
                ? new LogEnd(head.AppliedIndex, 0, head.StoreTimeMilliseconds, head.Calendar, [])
                : throw ArchiveException.TooNew("a snapshot");
        }
        catch (SnapshotDamagedException)
        {
            throw ArchiveException.TooNew("a snapshot"); // its checksum was right
        }
    }

    public static uint FingerprintOf(ulong term, ReadOnlySpan<byte> command) => Math.Max(1, Crc32C.Compute(command, (uint)term));

    public static LogEnd ReadFrom(ref ByteReader reader)
    {
        var end = new LogEnd(
            reader.ReadUInt64(), reader.ReadUInt32(), reader.ReadUInt64(),
            new StoreCalendar(reader.ReadUInt64(), (long)reader.ReadUInt64(), 0, 0), []);
        var setbacks = new Setback[reader.ReadByte()];
        foreach (ref Setback one in setbacks.AsSpan()) one = new Setback(reader.ReadUInt64(), reader.ReadUInt64(), reader.ReadUInt64());
        return end with { Setbacks = [.. setbacks] };
    }

    /// <summary>Returns the end after the body of a piece of <see cref="PastPieceKind.Entries"/>.</summary>
    /// <exception cref="ArchiveException">This version does not know one of the entries.</exception>
    public LogEnd After(ReadOnlySpan<byte> entries)
    {
        (ulong index, uint fingerprint, ulong time, StoreCalendar calendar, ImmutableArray<Setback> setbacks) = this;
        for (var reader = new ByteReader(entries); reader is { IsValid: true, Remaining: > 0 };)
        {
            index++;
            ulong term = reader.ReadUInt64();
            ReadOnlySpan<byte> command = reader.ReadBlob();
            if (reader.Remaining == 0) fingerprint = FingerprintOf(term, command);
            if (command.IsEmpty) continue;
            if (!Command.IsKnown(command) || FeatureLevels.SwitchedTo(command) > FeatureLevels.Latest)
                throw ArchiveException.TooNew($"entry {index}");
            (ulong dateBefore, uint setbacksBefore) = (calendar.DateOf(time), calendar.Setbacks);
            calendar = calendar.After(command, time);
            time = Math.Max(time, Command.TimeOf(command));
            if (calendar.Setbacks != setbacksBefore) setbacks = Add(setbacks, new Setback(index, dateBefore, calendar.DateOf(time)));
        }

        return new LogEnd(index, fingerprint, time, calendar, setbacks);
    }

    public void WriteTo(ByteWriter writer)
    {
        writer.WriteUInt64(Index);
        writer.WriteUInt32(Fingerprint);
        writer.WriteUInt64(StoreTime);
        writer.WriteUInt64(Calendar.FirstDate);
        writer.WriteUInt64((ulong)Calendar.Offset);
        writer.WriteByte((byte)Setbacks.Length);
        foreach (Setback setback in Setbacks)
        {
            writer.WriteUInt64(setback.Index);
            writer.WriteUInt64(setback.From);
            writer.WriteUInt64(setback.To);
        }
    }

    /// <summary>Joins setbacks that overlap, since their steps add up. The oldest two also become one if there are too many.</summary>
    private static ImmutableArray<Setback> Add(ImmutableArray<Setback> all, Setback next)
    {
        if (all is [.., var last] && next.To < last.To) return Add(all[..^1], Join(last, next));
        return all.Length < MaxSetbacks ? [.. all, next] : [Join(all[0], all[1]), .. all[2..], next];

        static Setback Join(Setback early, Setback late) => new(late.Index, Math.Max(early.From, late.From), Math.Min(early.To, late.To));
    }
}
