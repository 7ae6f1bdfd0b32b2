using Gache.Log.Segments;
using Gache.Primitives;
using Gache.Raft.Log;

namespace Gache.Log;

/// <summary>Encodes a batch as records for its place in a segment. Updates the log's tail with them, and stages their positions in the index.</summary>
internal sealed class BatchEncoder(LogTail tail, EntryIndex index, LogOptions options)
{
    private readonly RecordWriter writer = new();
    private Segment segment = null!; // set by Begin, which is called first

    public ReadOnlySpan<byte> Written => writer.Written;

    public LogPosition End => new(segment.Number, writer.Offset);

    public void Begin(Segment target, long offset)
    {
        segment = target;
        writer.Begin(target.RecordSeed, offset);
    }

    /// <summary>Writes the first batch head of a segment, and the state that the segment begins with.</summary>
    public void SegmentStart(LogPosition syncedUpTo)
    {
        writer.WriteBatchHead(syncedUpTo, tail.LastWrite);
        writer.WriteSegmentStart(tail.LastIndex, tail.LastTerm, tail.HardState, tail.Meta);
    }

    public void Head(LogPosition syncedUpTo, ulong lastWrite, bool isClosing = false) => writer.WriteBatchHead(syncedUpTo, lastWrite, isClosing);

    public void Batch(LogBatch batch, LogPosition syncedUpTo, Durable before)
    {
        batch.Durable = before;
        writer.WriteBatchHead(syncedUpTo, batch.Parts[^1].Write.Number);
        foreach (LogBatchPart part in batch.Parts)
        {
            if (part.IsFirst) Prefix(part.Write, batch);
            Entries(part);
            Invariant.Holds(part.Write.Number >= tail.LastWrite, $"write {part.Write.Number} after {tail.LastWrite}");
            tail.LastWrite = part.Write.Number;
            if (part.IsLast) batch.Durable = new Durable(part.Write.Number, tail.LastIndex, tail.LastTerm);
        }

        batch.Meta = tail.Meta;
        batch.End = End;
    }

    private void Prefix(LogWrite write, LogBatch batch)
    {
        if (write.HardState is { } hardState)
        {
            Invariant.Holds(hardState.Term >= tail.HardState.Term, $"term {hardState.Term} after {tail.HardState.Term}");
            writer.WriteHardState(hardState);
            tail.HardState = hardState;
        }

        if (write.Snapshot is not { } meta) return;
        bool replacesLog = tail.IsReplacedBy(meta);
        long before = writer.Offset;
        writer.WriteSnapshotMeta(meta, replacesLog);
        Invariant.Holds(
            writer.Offset - before <= RecordFormat.SizeWithBody(RecordFormat.EntryBodyWithoutPayload + options.MaxConfigurationBytes),
            $"a configuration above {options.MaxConfigurationBytes} bytes");
        if (replacesLog) index.StageReplacement();
        tail.SetMeta(meta, replacesLog);
        batch.ReplacesLog |= replacesLog;
    }

    private void Entries(LogBatchPart part)
    {
        if (part.Count == 0) return;
        ReadOnlySpan<Entry> entries = part.Write.Entries.Span.Slice(part.First, part.Count);
        if (part.First == 0 && entries[0].Index <= tail.LastIndex)
        {
            tail.TruncateFrom(entries[0].Index);
            writer.WriteTruncation(entries[0].Index);
            index.StageTruncation(entries[0].Index);
        }

        foreach (ref readonly Entry entry in entries)
        {
            Invariant.Holds(entry.Payload.Length <= options.MaxEntryBytes, $"an entry of {entry.Payload.Length} bytes");
            index.StageEntry(entry.Index, End, segment.BytesBefore + writer.Offset);
            tail.Append(entry.Index, entry.Term);
            writer.WriteEntry(entry);
        }
    }
}
