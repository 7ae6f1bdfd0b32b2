using Gache.Log.Segments;
using Gache.Raft.Log;

namespace Gache.Log.Recovery;

/// <summary>Applies the records of a log, one after another, to the recovered log.</summary>
/// <param name="log">The recovered log.</param>
/// <param name="whole">The newest snapshot that is known to be whole. Entries that it has may be missing. Null if no entry may be missing.</param>
/// <param name="options">Says which commands this program knows.</param>
internal sealed class RecordReplay(RecoveredLog log, SnapshotMeta? whole, LogOptions options)
{
    private DamagedRecord.Lost lost;
    private bool lackedHardState; // the value of MayLackHardState before the last gap

    /// <summary>True if the last entries may be among the records that cannot be read, and no whole snapshot has them.</summary>
    public bool MayLackEntries => IsBehindGap && !(lost != DamagedRecord.Lost.Records && whole?.Index > log.Tail.LastIndex);

    /// <summary>True if records were skipped, and no later entry has shown yet which ones.</summary>
    public bool IsBehindGap => lost != DamagedRecord.Lost.Nothing;

    /// <summary>Notes that records could not be read.</summary>
    public void Skip(DamagedRecord.Lost what)
    {
        log.Index.StageBreak();
        if (what == DamagedRecord.Lost.Nothing) return;
        lost = IsBehindGap ? DamagedRecord.Lost.Records : what;
        (lackedHardState, log.MayLackHardState) = (log.MayLackHardState, true);
    }

    /// <summary>Applies a record whose checksum is right.</summary>
    /// <exception cref="LogDamagedException">The record cannot follow the one before it, so something between them is missing.</exception>
    public void Step(Segment segment, long offset, ReadOnlySpan<byte> record)
    {
        LogTail tail = log.Tail;
        switch (RecordBody.TypeOf(record))
        {
            case RecordType.Entry when RecordBody.TryReadEntry(record, out ulong index, out ulong term, out EntryKind kind, out ReadOnlySpan<byte> payload):
                if (IsBehindGap) CloseGap(segment, offset, index, term);
                if (!tail.CanAppend(index)) throw Misplaced(segment, offset, $"entry {index} follows entry {tail.LastIndex}");
                log.Index.StageEntry(index, new LogPosition(segment.Number, offset), segment.BytesBefore + offset);
                tail.Append(index, term);
                if (kind == EntryKind.Configuration) log.Configurations.Add(new Entry(index, term, kind, payload.ToArray()));
                else if (kind == EntryKind.Command && options.LevelOf(payload) is var level && level > options.KnownLevel) log.UnknownLevels.Add((index, level, segment.File.Path));
                break;

            case RecordType.HardState when RecordBody.TryReadHardState(record, out HardState hardState):
                tail.HardState = hardState;
                log.MayLackHardState = false;
                break;

            case RecordType.Truncation when RecordBody.TryReadTruncation(record, out ulong firstRemoved):
                if (!tail.CanTruncateFrom(firstRemoved))
                    throw Misplaced(segment, offset, $"cannot truncate from entry {firstRemoved}: the log ends at {tail.LastIndex}");
                Truncate(firstRemoved);
                break;

            case RecordType.SnapshotMeta when RecordBody.TryReadSnapshotMeta(record, out SnapshotMeta meta, out bool replacesLog):
                if (meta.Index < tail.Meta?.Index)
                    throw Misplaced(segment, offset, $"snapshots are out of order: entry {meta.Index} follows entry {tail.Meta.Index}");
                tail.SetMeta(meta, replacesLog);
                if (!replacesLog) break;
                lost = DamagedRecord.Lost.Nothing; // the snapshot replaces whatever was lost
                log.Index.StageReplacement();
                log.ForgetEntries();
                break;

            case RecordType.BatchHead or RecordType.ClosingRecord when RecordBody.TryReadBatchHead(record, out LogPosition claimed, out ulong lastWrite):
                if (claimed > new LogPosition(segment.Number, offset))
                    throw Misplaced(segment, offset, "a batch header has an impossible fsync position, which lies after the header itself");
                if (claimed > log.SyncedUpTo) log.SyncedUpTo = claimed;
                tail.LastWrite = Math.Max(tail.LastWrite, lastWrite);
                break;

            case RecordType.SegmentStart when log.Passed is not null && RecordBody.TryReadSegmentStart(record, out SegmentStart start) && GoesOnWith(start):
                break; // the batch head before it could not be read

            default:
                throw Misplaced(segment, offset, $"a record of type {(byte)RecordBody.TypeOf(record)} is not valid at this offset");
        }
    }

    /// <summary>Returns true if a segment's start matches the state so far. If records could not be read, takes over the state of the start.</summary>
    public bool GoesOnWith(in SegmentStart start)
    {
        LogTail tail = log.Tail;
        if (!log.MayLackHardState) return (start.LastIndex, start.LastTerm, start.HardState, start.Meta?.Index) == (tail.LastIndex, tail.LastTerm, tail.HardState, tail.Meta?.Index);
        if (start.LastIndex != tail.LastIndex || (start.LastTerm != tail.LastTerm && tail.LastTerm != 0) || start.HardState.Term < tail.HardState.Term || start.Meta?.Index < tail.Meta?.Index) return false;
        tail.HardState = start.HardState;
        if (start.Meta is { } meta) tail.SetMeta(meta, replacesLog: false);
        (lost, log.MayLackHardState) = (DamagedRecord.Lost.Nothing, false);
        return true;
    }

    // Uses the next entry to find out what was lost.
    private void CloseGap(Segment segment, long offset, ulong index, ulong term)
    {
        LogTail tail = log.Tail;
        ulong expected = tail.LastIndex + 1;
        if (index < expected && tail.CanTruncateFrom(index)) Truncate(index); // the truncation record is lost, but the entry implies it

        // The lost records may have replaced entries that stand here. They did not if the last of these has the term of the next entry: that term's leader had both, and
        // so everything before them. Nor did they if only one small record is lost, or if a snapshot has the last entry.
        bool isOneLog = tail.LastTerm == term || lost == DamagedRecord.Lost.SmallRecord || !tail.CanTruncateFrom(tail.LastIndex);
        if (index > tail.LastIndex + 1 || (index == tail.LastIndex + 1 && !isOneLog))
        {
            if (whole is null || whole.Index < index - 1)
            {
                throw Misplaced(segment, offset,
                    $"the records before entry {index} cannot be read, and no intact snapshot covers all earlier entries");
            }

            if (lost != DamagedRecord.Lost.Records && index == expected + 1) log.MayLackHardState = lackedHardState; // the lost record was that entry and no hard state
            tail.GoOnFrom(index);
            log.Index.StageReplacement();
            log.ForgetEntries();
        }

        lost = DamagedRecord.Lost.Nothing;
    }

    private void Truncate(ulong firstRemoved)
    {
        log.Tail.TruncateFrom(firstRemoved);
        log.Index.StageTruncation(firstRemoved);
        log.ForgetEntries(firstRemoved);
    }

    private static LogDamagedException Misplaced(Segment segment, long offset, string what) => new(segment.File.Path, offset, what);
}
