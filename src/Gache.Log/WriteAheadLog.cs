using Gache.Log.Files;
using Gache.Log.Past;
using Gache.Log.Recovery;
using Gache.Log.Segments;
using Gache.Primitives;
using Gache.Raft.Log;

namespace Gache.Log;

/// <summary>The log of one replica on disk: one sequence of records in segments, written and synced in batches. DESIGN.md describes the format.</summary>
/// <remarks>
/// The owner calls <see cref="Submit"/> and <see cref="ReleaseBefore"/>, which never block. One writer calls <see cref="TryTake"/>,
/// <see cref="Write"/>, <see cref="Sync"/>, <see cref="WriteIdleHead"/> and <see cref="CloseCleanly"/>. One thread at a time may call
/// <see cref="PrepareAhead"/>. Any thread may read. After the first failure, all that write or prepare throw <see cref="LogFailedException"/> (P3).
/// </remarks>
public sealed class WriteAheadLog : IDisposable
{
    private readonly LogQueue queue;
    private readonly LogTail tail;
    private readonly EntryIndex index;
    private readonly SegmentChain chain;
    private readonly BatchEncoder encoder;
    private readonly EntryReader reader;
    private readonly SegmentFolder folder;
    private readonly Stack<LogBatch> pool = new();
    private LogPosition synced;
    private LogPosition provenTo; // the end of the last batch head that proves everything before it
    private Durable lastWritten;
    private SnapshotMeta? writtenMeta;
    private SnapshotMeta? syncedMeta;
    private ulong releaseBefore;
    private long bytesAtSnapshot;
    private long bytesWritten;
    private volatile Exception? failure;

    private WriteAheadLog(SegmentFolder folder, RecoveredLog recovered)
    {
        this.folder = folder;
        queue = new LogQueue(folder.Options);
        (tail, index) = (recovered.Tail, recovered.Index);
        chain = new SegmentChain(folder, index, recovered.Segments) { Written = recovered.End };
        encoder = new BatchEncoder(tail, index, folder.Options);
        reader = new EntryReader(index, chain);
        synced = recovered.End;
        lastWritten = new Durable(tail.LastWrite, tail.LastIndex, tail.LastTerm);
        writtenMeta = syncedMeta = tail.Meta;
        bytesWritten = chain.Last.BytesBefore + recovered.End.Offset;
        bytesAtSnapshot = index.BytesBefore((tail.Meta?.Index ?? 0) + 1, bytesWritten);
        chain.Release(0, synced);
    }

    /// <summary>How many bytes the log has grown since the last snapshot's entry, to within 64 KiB. A restart must apply them again.</summary>
    public long BytesSinceSnapshot => Math.Max(0, Volatile.Read(ref bytesWritten) - Volatile.Read(ref bytesAtSnapshot));

    /// <summary>True if <see cref="PrepareAhead"/> has something to do. Cheap enough to read after every sync.</summary>
    public bool NeedsPreparing => failure is null && chain.NeedsPreparing;

    /// <summary>The size of the largest entry, in bytes.</summary>
    public int MaxEntryBytes => folder.Options.MaxEntryBytes;

    /// <summary>True if the next segment exists, in which the log continues when the current one is full.</summary>
    public bool HasNextSegment => chain.HasSpare;

    /// <summary>True if there is no next segment, and less than an eighth of the current one is left.</summary>
    public bool IsNearlyFull => !chain.HasSpare && chain.Written.Offset > chain.Last.Size / 8 * 7;

    /// <summary>The number of entries that wait for the writer. A write without entries counts as one.</summary>
    public int EntriesWaiting => queue.EntriesWaiting;

    /// <summary>The index of the first entry that can be read, or one above <see cref="LastIndex"/> if there is none.</summary>
    public ulong FirstIndex => index.FirstIndex;

    /// <summary>The index of the last entry that is written, synced or not.</summary>
    public ulong LastIndex => index.LastIndex;

    /// <summary>The folder beside that of the log, in which released segments may stay.</summary>
    public PastFolder Past => folder.Past;

    /// <summary>Opens a log, or creates an empty one if the folder is missing or empty. Repairs an end that was never synced.</summary>
    /// <param name="files">The disk.</param>
    /// <param name="folder">The folder of the segments. Created if it is missing.</param>
    /// <param name="shard">The shard that the log belongs to.</param>
    /// <param name="node">The node that the log belongs to.</param>
    /// <param name="options">Sizes.</param>
    /// <param name="recovered">The content of the log. All of it is in stable storage, whatever happened before.</param>
    /// <param name="whole">The newest snapshot that is known to be whole. The log may be damaged where this snapshot has the entries. Null if no entry may be missing.</param>
    /// <exception cref="LogDamagedException">Records that had been synced are missing. The message gives the file, the offset and what to do. Nothing was changed.</exception>
    /// <exception cref="LogFormatException">The format or the feature level is unknown. Nothing was changed.</exception>
    /// <exception cref="LogForeignException">The log belongs to another shard or node. Nothing was changed.</exception>
    /// <exception cref="FileFailedException">The disk failed (P3).</exception>
    public static WriteAheadLog Open(
        IFileSystem files, string folder, ShardId shard, NodeId node, LogOptions options, out Recovered recovered, SnapshotMeta? whole = null)
    {
        options.Validate();
        var segments = new SegmentFolder(files, folder, shard, node, options);
        segments.Prepare();
        RecoveredLog log = new LogRecovery(segments, whole).Read();
        TailRewrite.Run(segments, log);
        if (log.Segments.Count == 0) Begin(segments, log);
        recovered = log.Result();
        return new WriteAheadLog(segments, log);
    }

    /// <summary>Adds a write to the queue.</summary>
    /// <exception cref="LogFailedException">The log failed before.</exception>
    public void Submit(LogWrite write)
    {
        ThrowIfFailed();
        queue.Add(write);
    }

    /// <summary>Takes everything submitted so far, up to the limits of a batch. Returns false if there is nothing.</summary>
    /// <exception cref="LogFailedException">The log failed before.</exception>
    public bool TryTake(out LogBatch batch)
    {
        ThrowIfFailed();
        batch = pool.Count > 0 ? pool.Pop() : new LogBatch();
        if (queue.TryTake(batch)) return true;
        pool.Push(batch);
        return false;
    }

    /// <summary>Writes a batch into one segment with one system call. Its entries can be read from now on, but nothing in it is durable yet.</summary>
    /// <exception cref="LogFailedException">The write failed, now or before.</exception>
    public void Write(LogBatch batch)
    {
        ThrowIfFailed();
        try
        {
            Segment segment = BeginRecords(batch.Bytes + RecordFormat.BatchHeadSize, out long start);
            encoder.Batch(batch, synced, lastWritten);
            WriteRecords(segment, start);
            index.Publish(tail.LastIndex);
            lastWritten = batch.Durable;
            if (batch.Meta is { } meta && !ReferenceEquals(meta, writtenMeta))
                Volatile.Write(ref bytesAtSnapshot, index.BytesBefore(meta.Index + 1, bytesWritten));
            writtenMeta = batch.Meta;
        }
        catch (Exception e) when (Fail(e))
        {
            throw LogFailedException.Because(e);
        }
    }

    /// <summary>Syncs a written batch and everything before it.</summary>
    /// <returns>The durable state. If no write ends in this batch, because the write is larger than a batch: what was durable before.</returns>
    /// <exception cref="LogFailedException">The sync failed, now or before.</exception>
    public Durable Sync(LogBatch batch)
    {
        ThrowIfFailed();
        try
        {
            Invariant.Holds(batch.End.Segment != 0, "a batch is synced before it is written");
            if (synced < batch.End) SyncUpTo(batch.End);
        }
        catch (Exception e) when (Fail(e))
        {
            throw LogFailedException.Because(e);
        }

        ThrowIfFailed(); // the preparing thread may have met a failure that the system did not report to this sync
        Volatile.Write(ref syncedMeta, batch.Meta);
        ulong held = (batch.Meta?.Index ?? 0) + 1;
        chain.Release(batch.ReplacesLog ? held : Math.Min(Volatile.Read(ref releaseBefore), held), synced);
        Durable durable = batch.Durable;
        batch.Clear();
        pool.Push(batch);
        return durable;
    }

    /// <summary>Reads entries from disk.</summary>
    /// <param name="first">The index of the first entry to read.</param>
    /// <param name="last">The index of the last entry to read. Fewer entries are returned if the log ends before it.</param>
    /// <param name="maxBytes">Reading stops before the sum of <see cref="Entry.Weight"/> exceeds this, but always returns the first entry.</param>
    /// <param name="into">Receives the entries. Each has its own copy of the payload.</param>
    /// <returns>False if the first entry is not on disk, or not any more. Writes that still wait in the queue are not seen.</returns>
    /// <exception cref="LogDamagedException">The bytes on disk are not what was written.</exception>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public bool TryRead(ulong first, ulong last, int maxBytes, List<Entry> into) => reader.TryRead(first, last, maxBytes, into);

    /// <summary>Lists the segments, with those of the past. It may wait for the disk.</summary>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public KeptLog ListKept() => chain.List();

    /// <summary>Starts a check that reads everything synced again, to find out whether it is still readable.</summary>
    public LogCheck Check() => new(folder, chain, index);

    /// <summary>Returns the path of a segment file that the log needs but somebody deleted, or null if all are there.</summary>
    public string? FindMissing()
    {
        ulong[] missing = [.. chain.Numbers.Where(number => !folder.Exists(folder.PathOf(number)))];
        return missing.Intersect(chain.Numbers).Select(folder.PathOf).FirstOrDefault(); // a segment that was released meanwhile left the chain before its file was deleted
    }

    /// <summary>Tells the log that entries below <paramref name="before"/> are not needed any more. A segment is deleted when a synced snapshot has all its entries.</summary>
    public void ReleaseBefore(ulong before)
    {
        if (before <= Volatile.Read(ref releaseBefore)) return;
        Volatile.Write(ref releaseBefore, before);
        chain.Release(Math.Min(before, (Volatile.Read(ref syncedMeta)?.Index ?? 0) + 1), default);
    }

    /// <summary>Returns the disk space that <see cref="ReleaseBefore"/> frees with this index, or will soon free, in bytes.</summary>
    public long BytesBefore(ulong before) => chain.BytesBefore(before);

    /// <summary>Does work that a write would otherwise wait for: zeroing, creating the next segment, deleting old ones. One thread at a time may call it.</summary>
    /// <exception cref="LogFailedException">The disk failed, now or before.</exception>
    public void PrepareAhead()
    {
        ThrowIfFailed();
        try
        {
            chain.Prepare();
        }
        catch (FileFailedException e) when (e.Operation is not (FileOperation.Write or FileOperation.Sync) && FindMissing() is not null)
        {
            // Somebody deleted the files. The writer continues in its open file until the owner hears of it from FindMissing.
        }
        catch (Exception e) when (Fail(e))
        {
            throw LogFailedException.Because(e);
        }
    }

    /// <summary>Writes and syncs an empty batch head that proves the last batch, if none proves it yet (P4).</summary>
    /// <exception cref="LogFailedException">The disk failed, now or before.</exception>
    public void WriteIdleHead()
    {
        ThrowIfFailed();
        if (provenTo == synced || synced < chain.Written) return;
        WriteHead(isClosing: false);
    }

    /// <summary>Writes and syncs the closing record and closes the files. Writes that still wait in the queue are lost.</summary>
    /// <exception cref="LogFailedException">The disk failed, now or before.</exception>
    public void CloseCleanly()
    {
        ThrowIfFailed();
        WriteHead(isClosing: true);
        Dispose();
    }

    /// <summary>Closes the files as they are, without a closing record.</summary>
    public void Dispose()
    {
        failure ??= new ObjectDisposedException(nameof(WriteAheadLog), "the log was closed");
        chain.Dispose();
    }

    // Creates the first segment. Its state is that of a node that knows nothing.
    private static void Begin(SegmentFolder folder, RecoveredLog log)
    {
        Segment first = folder.Create(1);
        var start = new LogPosition(1, SegmentHead.Size);
        var encoder = new BatchEncoder(log.Tail, log.Index, folder.Options);
        encoder.Begin(first, start.Offset);
        encoder.SegmentStart(start);
        first.File.Write(start.Offset, encoder.Written);
        first.File.Sync();
        log.Segments.Add(first);
        log.End = encoder.End;
    }

    private void WriteHead(bool isClosing)
    {
        try
        {
            if (synced < chain.Written) SyncUpTo(chain.Written);
            Segment segment = BeginRecords(RecordFormat.BatchHeadSize, out long start);
            encoder.Head(synced, tail.LastWrite, isClosing);
            WriteRecords(segment, start);
            SyncUpTo(encoder.End);
            provenTo = synced; // a batch head needs no other head to prove it
        }
        catch (Exception e) when (Fail(e))
        {
            throw LogFailedException.Because(e);
        }
    }

    // If the records do not fit into the current segment, syncs it and begins the next one. So no write spans two files.
    private Segment BeginRecords(int bytes, out long start)
    {
        Segment segment = chain.Last;
        LogPosition end = chain.Written;
        if (end.Offset + bytes <= segment.Size)
        {
            encoder.Begin(segment, start = end.Offset);
            return segment;
        }

        if (synced < end) SyncUpTo(end);
        segment = chain.Next();
        encoder.Begin(segment, start = SegmentHead.Size);
        encoder.SegmentStart(synced);
        return segment;
    }

    private void WriteRecords(Segment segment, long start)
    {
        long end = encoder.End.Offset;
        Invariant.Holds(end <= segment.Size, $"a batch up to {end} in a segment of {segment.Size} bytes");
        chain.Claim(start, end);
        segment.File.Write(start, encoder.Written);
        chain.Written = encoder.End;
        Volatile.Write(ref bytesWritten, segment.BytesBefore + end);
    }

    private void SyncUpTo(LogPosition end)
    {
        chain.Last.File.Sync();
        synced = end;
    }

    // Keeps the first failure. Returns true if this one came from the disk.
    private bool Fail(Exception e)
    {
        failure ??= e;
        return e is FileFailedException;
    }

    private void ThrowIfFailed()
    {
        if (failure is { } cause) throw LogFailedException.Because(cause);
    }
}
