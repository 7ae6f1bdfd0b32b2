using Gache.Primitives;
using Gache.Raft.Log;

namespace Gache.Log.Segments;

/// <summary>Encodes records, one after another, for their place in a segment.</summary>
internal sealed class RecordWriter
{
    private const int KeptBufferBytes = 1 << 20;
    private const int BusyBufferBytes = 8 << 20; // kept between large batches, because each new one causes a full collection
    private const int SmallBatchBytes = 16 << 10;

    private readonly ByteWriter bytes = new(64 << 10);
    private uint segmentSeed;
    private long start;
    private int recordStart;
    private RecordType recordType;

    /// <summary>The offset in the segment at which the next record will stand.</summary>
    public long Offset => start + bytes.Length;

    /// <summary>All records since <see cref="Begin"/>.</summary>
    public ReadOnlySpan<byte> Written => bytes.Written;

    public void Begin(uint seed, long offset)
    {
        segmentSeed = seed;
        start = offset;
        bytes.ClearAndTrim(bytes.Length > SmallBatchBytes ? BusyBufferBytes : KeptBufferBytes);
    }

    public void WriteBatchHead(LogPosition syncedUpTo, ulong lastWrite, bool isClosing = false)
    {
        BeginRecord(isClosing ? RecordType.ClosingRecord : RecordType.BatchHead);
        bytes.WriteUInt64(syncedUpTo.Segment);
        bytes.WriteUInt64((ulong)syncedUpTo.Offset);
        bytes.WriteUInt64(lastWrite);
        EndRecord();
    }

    public void WriteSegmentStart(ulong lastIndex, ulong lastTerm, HardState hardState, SnapshotMeta? meta)
    {
        BeginRecord(RecordType.SegmentStart);
        bytes.WriteUInt64(lastIndex);
        bytes.WriteUInt64(lastTerm);
        bytes.WriteUInt64(hardState.Term);
        bytes.WriteUInt128(hardState.Vote.Value);
        bytes.WriteBoolean(meta is not null);
        if (meta is not null) WriteMeta(meta);
        EndRecord();
    }

    public void WriteEntry(in Entry entry)
    {
        bytes.GetSpan(entry.Payload.Length + 64); // with head and padding; one more byte would double the buffer of a large entry
        BeginRecord(RecordType.Entry);
        bytes.WriteUInt64(entry.Index);
        bytes.WriteUInt64(entry.Term);
        bytes.WriteByte((byte)entry.Kind);
        bytes.WriteBytes(entry.Payload.Span);
        EndRecord();
    }

    public void WriteHardState(HardState hardState)
    {
        BeginRecord(RecordType.HardState);
        bytes.WriteUInt64(hardState.Term);
        bytes.WriteUInt128(hardState.Vote.Value);
        EndRecord();
    }

    public void WriteSnapshotMeta(SnapshotMeta meta, bool replacesLog)
    {
        BeginRecord(RecordType.SnapshotMeta);
        bytes.WriteBoolean(replacesLog);
        WriteMeta(meta);
        EndRecord();
    }

    public void WriteTruncation(ulong firstRemoved)
    {
        BeginRecord(RecordType.Truncation);
        bytes.WriteUInt64(firstRemoved);
        EndRecord();
    }

    private void WriteMeta(SnapshotMeta meta)
    {
        bytes.WriteUInt64(meta.Index);
        bytes.WriteUInt64(meta.Term);
        meta.Configuration.EncodeTo(bytes);
    }

    private void BeginRecord(RecordType type)
    {
        recordStart = bytes.Length;
        recordType = type;
        bytes.WriteUInt64(0); // checksum, type and length: filled in at the end
    }

    private void EndRecord()
    {
        int body = bytes.Length - recordStart - RecordFormat.HeadSize;
        Invariant.Holds(body <= RecordFormat.MaxBodyLength, $"a record of {body} bytes");
        bytes.PatchUInt32(recordStart + sizeof(uint), RecordFormat.TypeAndLength(recordType, body));
        while (bytes.Length % RecordFormat.Alignment != 0) bytes.WriteByte(0);
        bytes.PatchUInt32(recordStart, RecordFormat.Checksum(segmentSeed, start + recordStart, bytes.Written[recordStart..]));
    }
}
