using System.Text;
using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Past;
using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Replication.Snapshots;
using Gache.Store.Time;

namespace Gache.Replication.Past;

/// <summary>Reads the snapshot and the entries that lead to a moment from a member's files, for a <c>PastReplay</c>.</summary>
/// <param name="log">The member's log. It may be in use.</param>
/// <param name="snapshots">The member's snapshots.</param>
/// <param name="moment">The moment.</param>
/// <param name="lastIndex">The last entry that is known to be committed, and is synced in this log.</param>
public sealed class PastReader(WriteAheadLog log, SnapshotFolder snapshots, PastMoment moment, ulong lastIndex)
{
    private const int SnapshotPercent = 30;
    private const int PieceBytes = 1 << 20;

    private readonly ByteWriter buffer = new();

    /// <summary>Returns the pieces. Each waits for the disk, and is valid until the next one is read.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Read()
    {
        using IEnumerator<ReadOnlyMemory<byte>> pieces = (moment.After is { } after ? ReadAfter(after) : ReadOrThrow()).GetEnumerator();
        PastRefusedException? refusal;
        while (TryMoveNext(pieces, out refusal)) yield return pieces.Current;
        if (refusal is null) yield break;
        PastPiece.Begin(buffer, PastPieceKind.Refusal, 0);
        buffer.WriteByte((byte)refusal.Fault);
        buffer.WriteUInt64(refusal.EarliestDate);
        buffer.WriteBytes(Encoding.UTF8.GetBytes(refusal.Message));
        yield return PastPiece.End(buffer);
    }

    private static bool TryMoveNext(IEnumerator<ReadOnlyMemory<byte>> pieces, out PastRefusedException? refusal)
    {
        refusal = null;
        try
        {
            return pieces.MoveNext();
        }
        catch (PastRefusedException refused)
        {
            refusal = refused;
        }
        catch (LogDamagedException damage)
        {
            refusal = new(PastFault.Unavailable, $"{damage.File} cannot be read at offset {damage.Offset}");
        }
        catch (Exception failure) when (failure is FileFailedException or SnapshotFileDamagedException or LogFormatException)
        {
            refusal = new(PastFault.Unavailable, failure.Message);
        }

        return false;
    }

    private IEnumerable<ReadOnlyMemory<byte>> ReadOrThrow()
    {
        KeptLog kept = log.ListKept();
        PastStart start = ChooseStart(kept);
        foreach (ReadOnlyMemory<byte> piece in ReadSnapshot(start.File)) yield return piece;

        // A later entry may show that a clock went back. So the search for a date reads the log to its end.
        var cut = new PastCut(snapshots.Shard, start, moment);
        (ulong index, ulong last) = (start.Index, moment.IsIndex ? Math.Min(lastIndex, moment.Value + 1) : lastIndex);
        foreach (IReadOnlyList<Entry> entries in kept.Read(start.Index, last))
        {
            index += (ulong)entries.Count;
            ulong percent = SnapshotPercent + ((100 - SnapshotPercent) * (index - start.Index) / (last - start.Index));
            PastPiece.Begin(buffer, PastPieceKind.Entries, (int)percent);
            foreach (Entry entry in entries)
                if (cut.Includes(entry)) Write(entry);

            yield return PastPiece.End(buffer);
        }

        (ulong date, ulong storeTime) = cut.Finish();
        yield return PastPiece.EncodeEnd(buffer, date, storeTime, cut.IsFound || moment.IsIndex);
    }

    /// <summary>Returns only entries, between an empty start and an end without a date.</summary>
    private IEnumerable<ReadOnlyMemory<byte>> ReadAfter(ulong after)
    {
        yield return PastPiece.Encode(buffer, PastPieceKind.Start, 0, []);
        foreach (IReadOnlyList<Entry> entries in ReadEntries(after, Math.Min(moment.Value, lastIndex)))
        {
            PastPiece.Begin(buffer, PastPieceKind.Entries, 0);
            foreach (Entry entry in entries) Write(entry);
            yield return PastPiece.End(buffer);
        }

        yield return PastPiece.EncodeEnd(buffer, 0, 0, isProven: false);
    }

    /// <summary>The log's index finds recent entries at once. Older ones need a search through their segment.</summary>
    private IEnumerable<IReadOnlyList<Entry>> ReadEntries(ulong after, ulong last)
    {
        for (List<Entry> recent = []; after < last && log.TryRead(after + 1, last, PieceBytes, recent); recent.Clear())
        {
            after = recent[^1].Index;
            yield return recent;
        }

        if (after >= last) yield break;
        KeptLog kept = log.ListKept();
        if (kept.Segments[0].FirstIndex > after + 1)
        {
            throw new PastRefusedException(PastFault.OutOfReach,
                $"the node has no log after {PastMoment.NamePlace(snapshots.Shard, after)}");
        }

        foreach (IReadOnlyList<Entry> old in kept.Read(after, last)) yield return old;
    }

    private void Write(in Entry entry)
    {
        buffer.WriteUInt64(entry.Term);
        buffer.WriteBlob(entry.Kind == EntryKind.Command ? entry.Payload.Span : default);
    }

    private IEnumerable<ReadOnlyMemory<byte>> ReadSnapshot(SnapshotFile? file)
    {
        using SnapshotReader? reader = file is null ? null : snapshots.Read(file);
        PastPiece.Begin(buffer, PastPieceKind.Start, 0);
        if (reader is not null) SnapshotLoading.ReadHead(reader).WriteTo(buffer);
        yield return PastPiece.End(buffer);
        for (long read = 0; reader is not null && reader.TryReadChunk(out ReadOnlyMemory<byte> chunk); read += chunk.Length)
            yield return PastPiece.Encode(buffer, PastPieceKind.Chunk, (int)(SnapshotPercent * read / reader.Length), chunk.Span);
    }

    /// <summary>Returns the latest start before the moment. A date says nothing about a start that follows a setback.</summary>
    private PastStart ChooseStart(KeptLog kept)
    {
        if (moment.IsIndex && moment.Value > lastIndex)
        {
            throw new PastRefusedException(PastFault.OutOfReach,
                $"the node's log ends at {PastMoment.NamePlace(snapshots.Shard, lastIndex)}");
        }

        List<PastStart> starts = PastStart.FindAll(kept, snapshots, lastIndex);
        if (starts is not [var oldest, ..]) throw new PastRefusedException(PastFault.Unavailable, "the node has no readable snapshot");
        (ulong index, ulong date) = oldest.Calendar.IsSet ? (oldest.Index, oldest.Date) : FindFirstDate(kept, starts);
        if (!moment.Includes(index, date))
            throw PastRefusedException.TooEarly(date, wasDated: oldest.Calendar.IsSet && moment.Includes(0, oldest.Calendar.FirstDate));

        return starts.Last(start =>
            moment.Includes(start.Index, start.Date) && (moment.IsIndex || start.Calendar.Setbacks == oldest.Calendar.Setbacks));
    }

    private (ulong Index, ulong Date) FindFirstDate(KeptLog kept, List<PastStart> starts)
    {
        ulong after = starts.Last(static start => !start.Calendar.IsSet).Index;
        foreach (Entry entry in kept.Read(after, lastIndex).SelectMany(static piece => piece))
        {
            if (entry.Kind == EntryKind.Command && default(StoreCalendar).After(entry.Payload.Span, 0) is { IsSet: true } calendar)
                return (entry.Index, calendar.FirstDate);
        }

        throw PastRefusedException.BelowLevel();
    }
}
