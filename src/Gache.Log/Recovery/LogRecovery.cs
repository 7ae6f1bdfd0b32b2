using Gache.Log.Segments;
using Gache.Raft.Log;

namespace Gache.Log.Recovery;

/// <summary>Reads a log from its first segment to its last whole record, and tells an end that was never synced from damage (P4).</summary>
/// <param name="folder">The segments.</param>
/// <param name="whole">The newest snapshot that is known to be whole. Damage in entries that it has costs nothing. Null if no entry may be missing.</param>
internal sealed class LogRecovery(SegmentFolder folder, SnapshotMeta? whole = null)
{
    private const int WindowBytes = 1 << 20;
    private const int MaxPassed = 16; // damaged places in one log; a disk that returns garbage must not keep the start busy

    private RecoveredLog log = new();
    private int passed;
    private RecordReplay replay = null!; // set together with log

    /// <summary>Reads the log without changing it.</summary>
    /// <exception cref="LogDamagedException">Records that had been synced are missing.</exception>
    /// <exception cref="LogFormatException">A segment has an unknown format, or an entry needs an unknown feature level.</exception>
    /// <exception cref="LogForeignException">A segment belongs to another shard or node.</exception>
    public RecoveredLog Read()
    {
        List<ulong> numbers = folder.Numbers();
        for (int i = 1; i < numbers.Count; i++)
        {
            if (numbers[i] != numbers[i - 1] + 1)
            {
                throw new LogDamagedException(folder.PathOf(numbers[i - 1] + 1), 0,
                    $"the file is missing, although the later segment {numbers[i]} exists");
            }
        }

        try
        {
            return ReadFrom(numbers, 0, damage: null);
        }
        catch (LogDamagedException damage)
        {
            return ReadAround(numbers, damage);
        }
    }

    // Each segment begins with the state that all earlier ones led to. So if a snapshot has the earlier entries, the log can begin with any segment.
    private RecoveredLog ReadAround(List<ulong> numbers, LogDamagedException damage)
    {
        for (int first = 0; first < numbers.Count && (first == 0 || whole is not null); first++)
        {
            try
            {
                return ReadFrom(numbers, first, damage);
            }
            catch (LogDamagedException)
            {
                // the first damage says more than its consequences
            }
        }

        throw damage;
    }

    private RecoveredLog ReadFrom(List<ulong> numbers, int first, LogDamagedException? damage)
    {
        log = new RecoveredLog { Passed = damage };
        passed = 0;
        replay = new RecordReplay(log, whole, folder.Options);
        log.Superseded.AddRange(numbers[..first]);
        try
        {
            foreach (ulong number in numbers[first..]) log.Unused.Add(folder.Open(number));
            if (log.Unused.Count > 0) ReadSegments();
            if (log.UnknownLevels is [var unknown, ..]) throw LogFormatException.OfLevel(unknown.File, unknown.Level, folder.Options.KnownLevel);
            return log;
        }
        catch
        {
            foreach (Segment segment in log.Segments.Concat(log.Unused)) segment.Retire();
            throw;
        }
    }

    private void ReadSegments()
    {
        log.End = log.SyncedUpTo = new LogPosition(log.Unused[0].Number, SegmentHead.Size);
        while (log.Unused.Count > 0 && TryReadSegment(log.Unused[0]))
        {
            log.Segments.Add(log.Unused[0]);
            log.Unused.RemoveAt(0);
        }

        log.Index.Publish(log.Tail.LastIndex);
        JudgeTail();
        if (log.Segments.Count == 0 && log.Unused[0].Number > 1)
        {
            throw new LogDamagedException(log.Unused[0].File.Path, SegmentHead.Size,
                "the log's first segment does not begin with a state record");
        }

        if (replay.MayLackEntries) throw log.Passed!;
        if (log.Segments.Count > 0) GoOnFromSnapshot();
    }

    private void GoOnFromSnapshot()
    {
        ulong logged = log.Tail.Meta?.Index ?? 0;
        if (log.Index.FirstIndex <= logged + 1 && !replay.IsBehindGap) return;
        if (whole is null || log.Index.FirstIndex > whole.Index + 1)
        {
            throw new LogDamagedException(
                log.Segments[0].File.Path, SegmentHead.Size,
                $"a log segment is missing before this file: the snapshot ends at entry {logged}, "
                + $"but the log starts at entry {log.Index.FirstIndex}");
        }

        // The snapshot is committed. So the leader that wrote the first remaining entry had the snapshot's last entry before it, if the terms allow that.
        bool isRightBehind = log.Index.FirstIndex == whole.Index + 1 && log.Tail.Terms.All is [var next, ..] && next.Term >= whole.Term;
        bool replacesLog = !isRightBehind && log.Tail.IsReplacedBy(whole);
        log.Tail.SetMeta(whole, replacesLog);
        if (!replacesLog) return;
        log.Index.StageReplacement();
        log.Index.Publish(log.Tail.LastIndex);
        log.ForgetEntries();
    }

    // Returns false if the segment does not continue where the log ended so far.
    private bool TryReadSegment(Segment segment)
    {
        using var reader = new RecordReader(segment, WindowBytes);
        long offset = SegmentHead.Size;
        if (!TryReadStart(segment, reader, ref offset) && !TryBeginWithoutStart(segment, reader)) return false;
        while (true)
        {
            while (reader.TryRead(offset, out ReadOnlySpan<byte> record))
            {
                replay.Step(segment, offset, record);
                offset += record.Length;
            }

            if (!TryPassDamage(segment, reader, ref offset)) break;
        }

        log.End = new LogPosition(segment.Number, offset);
        return true;
    }

    // A segment's start only repeats the state that earlier segments led to. For the first segment, a whole snapshot says the same.
    private bool TryBeginWithoutStart(Segment segment, RecordReader reader)
    {
        bool isFirst = log.Segments.Count == 0;
        if (isFirst && segment.Number > 1 && whole is null) return false;
        (long start, long unreadable) = (SegmentHead.Size + RecordFormat.BatchHeadSize, FirstUnreadable(reader));
        bool isDamaged = IsProven(segment, start, out _) || (unreadable <= start && IsWholeWrite(segment, reader, unreadable));
        if (!isDamaged) return false; // the start was torn, and nothing came after it
        if (isFirst) log.Tail.Begin(0, 0, default, null);
        if (isFirst && segment.Number > 1) replay.Skip(DamagedRecord.Lost.Records);
        segment.BytesBefore = isFirst ? 0 : log.Segments[^1].BytesBefore + log.End.Offset;
        return true;
    }

    // An unreadable record that is no torn write may still be one that the log does not need.
    private bool TryPassDamage(Segment segment, RecordReader reader, ref long offset)
    {
        if (!IsProven(segment, offset, out long? nextHead) && !IsWholeWrite(segment, reader, offset)) return false;
        if (DamagedRecord.Skip(segment, reader, offset, nextHead) is not { } next) return false;
        replay.Skip(next.Lost);
        offset = next.Offset;
        return true;
    }

    private bool IsWholeWrite(Segment segment, RecordReader reader, long offset) =>
        log.Passed is not null && passed <= MaxPassed && !TornWrite.MayBeAt(segment, reader, offset);

    private bool IsProven(Segment segment, long offset, out long? nextHead)
    {
        nextHead = null;
        if (log.Passed is null || ++passed > MaxPassed) return false;
        var proven = default(LogPosition);
        LaterHeads.Scan(segment, offset, ref proven, out nextHead);
        foreach (Segment later in log.Unused.Where(later => later.Number > segment.Number)) LaterHeads.Scan(later, SegmentHead.Size, ref proven, out _);
        return proven > new LogPosition(segment.Number, offset);
    }

    // The batch head and the segment start count only together. If the start was torn, nothing came after it.
    private bool TryReadStart(Segment segment, RecordReader reader, ref long offset)
    {
        if (!reader.TryRead(offset, out ReadOnlySpan<byte> head) || RecordBody.TypeOf(head) != RecordType.BatchHead) return false;
        if (!RecordBody.TryReadBatchHead(head, out LogPosition syncedUpTo, out ulong lastWrite)) return false;
        bool isFirst = log.Segments.Count == 0;
        if (!isFirst && syncedUpTo < log.End)
        {
            throw new LogDamagedException(log.Segments[^1].File.Path, syncedUpTo.Offset,
                "the next segment says that this segment ends here, but more records follow");
        }

        if (!isFirst && syncedUpTo != log.End) return false;
        int headSize = head.Length;
        if (!reader.TryRead(offset + headSize, out ReadOnlySpan<byte> record) || RecordBody.TypeOf(record) != RecordType.SegmentStart) return false;
        if (!RecordBody.TryReadSegmentStart(record, out SegmentStart start)) return false;
        LogTail tail = log.Tail;
        if (isFirst) tail.Begin(start.LastIndex, start.LastTerm, start.HardState, start.Meta);
        else if (!replay.GoesOnWith(start))
        {
            throw new LogDamagedException(segment.File.Path, offset,
                "this segment's initial state does not match the previous segment's final state");
        }

        segment.BytesBefore = isFirst ? 0 : log.Segments[^1].BytesBefore + log.End.Offset;
        if (!isFirst && syncedUpTo > log.SyncedUpTo) log.SyncedUpTo = syncedUpTo;
        tail.LastWrite = Math.Max(tail.LastWrite, lastWrite);
        offset += headSize + record.Length;
        return true;
    }

    // Decides whether the bytes after the log's end were never synced or are damage. Any whole batch head after them may prove a sync.
    private void JudgeTail()
    {
        LogPosition proven = log.SyncedUpTo;
        foreach (Segment segment in log.Segments.TakeLast(1).Concat(log.Unused))
        {
            long from = segment.Number == log.End.Segment ? log.End.Offset : SegmentHead.Size;
            long end = LaterHeads.Scan(segment, from, ref proven, out _);
            if (end > from) log.Cut ??= new CutTail(segment.File.Path, from, end - from);
        }

        if (proven > log.End) throw Damaged(proven);
        log.SyncedUpTo = proven;
        if (log.Cut is null) return;
        Segment last = log.Segments.Concat(log.Unused).First(segment => segment.File.Path == log.Cut.File);
        using var reader = new RecordReader(last, WindowBytes);
        long offset = log.Segments.Contains(last) ? log.End.Offset : FirstUnreadable(reader);
        bool isOnlyHead = offset == log.Cut.Offset && log.Cut.Bytes <= RecordFormat.BatchHeadSize && BeginsBatch(reader, offset);
        if (!isOnlyHead && !TornWrite.MayBeAt(last, reader, offset))
        {
            throw new LogDamagedException(last.File.Path, offset,
                "the record at this offset has a wrong checksum. It was written completely, so it may have been acknowledged");
        }
    }

    /// <summary>Returns true if an unreadable record is a batch head: by its type, or because the log was closed before it.</summary>
    private static bool BeginsBatch(RecordReader reader, long offset) =>
        RecordBody.TypeOf(reader.Bytes(offset, RecordFormat.HeadSize)) is RecordType.BatchHead or RecordType.ClosingRecord
        || (reader.TryRead(offset - RecordFormat.BatchHeadSize, out ReadOnlySpan<byte> before)
            && RecordBody.TypeOf(before) == RecordType.ClosingRecord);

    private static long FirstUnreadable(RecordReader reader)
    {
        long offset = SegmentHead.Size;
        while (reader.TryRead(offset, out ReadOnlySpan<byte> record)) offset += record.Length;
        return offset;
    }

    private LogDamagedException Damaged(LogPosition proven)
    {
        Segment place = log.Segments.Count > 0 ? log.Segments[^1] : log.Unused[0];
        long offset = log.End.Offset;

        // This segment may be whole to its end, and the damage may be at the beginning of the next one.
        if (proven.Segment > place.Number && log.Cut?.File != place.File.Path && log.Unused.Count > 0 && !BeginsWhole(log.Unused[0]))
            (place, offset) = (log.Unused[0], SegmentHead.Size);
        return new LogDamagedException(
            place.File.Path, offset,
            "there is no complete record at this offset, "
            + $"but a later record says that the log was fsynced up to segment {proven.Segment}, offset {proven.Offset}");
    }

    private static bool BeginsWhole(Segment segment)
    {
        using var reader = new RecordReader(segment, WindowBytes);
        return reader.TryRead(SegmentHead.Size, out ReadOnlySpan<byte> head) && reader.TryRead(SegmentHead.Size + head.Length, out _);
    }
}
