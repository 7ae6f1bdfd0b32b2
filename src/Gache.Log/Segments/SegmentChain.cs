using Gache.Log.Files;
using Gache.Log.Past;

namespace Gache.Log.Segments;

/// <summary>The segments of the log. Zeroes ahead, creates the next segment and deletes old ones, so that writes need not wait for that.</summary>
/// <remarks>The writer and one preparing thread use it at the same time. Readers borrow segments from it.</remarks>
internal sealed class SegmentChain(SegmentFolder folder, EntryIndex index, IEnumerable<Segment> segments) : IDisposable
{
    private const int SpareTries = 16; // tries per segment to create the next one on a full disk; they begin at its half, so half as many happen

    /// <summary>With batches of this size, zeros cost the disk more than they save. See DESIGN.md, "Zeros".</summary>
    private const int LargeBatchBytes = 64 << 10;

    private const int AveragedBatches = 16;

    private readonly Lock preparing = new(); // held while files are prepared or deleted; the writer takes it for the next segment
    private readonly Lock zeroing = new(); // held for one step of zeros; the writer takes it only when it is ahead of them
    private readonly Lock gate = new(); // guards the list, held for a few instructions
    private readonly List<Segment> chain = [.. segments];
    private Segment? spare;
    private volatile int usualBatchBytes; // a moving average
    private long spareAfter; // after the disk was too full for the next segment: try again beyond this offset
    private LogPosition written;
    private LogPosition synced;
    private ulong releasedBefore;
    private ulong judgedBefore; // the release and the segment for which deletableUpTo was last computed
    private ulong judgedSegment;
    private ulong deletableUpTo; // the number of the last segment that may be deleted

    /// <summary>The segment that the writer writes to.</summary>
    public Segment Last
    {
        get
        {
            lock (gate) return chain[^1];
        }
    }

    /// <summary>The position after the last written record.</summary>
    public LogPosition Written
    {
        get
        {
            lock (gate) return written;
        }

        set
        {
            lock (gate) written = value;
        }
    }

    /// <summary>The position up to which everything is synced, as last reported to <see cref="Release"/>.</summary>
    public LogPosition Synced
    {
        get
        {
            lock (gate) return synced;
        }
    }

    /// <summary>The numbers of the segments, in ascending order.</summary>
    public ulong[] Numbers
    {
        get
        {
            lock (gate) return [.. chain.Select(segment => segment.Number)];
        }
    }

    /// <summary>True if the next segment exists.</summary>
    public bool HasSpare
    {
        get
        {
            lock (gate) return spare is not null;
        }
    }

    /// <summary>True if <see cref="Prepare"/> has something to do.</summary>
    public bool NeedsPreparing
    {
        get
        {
            lock (gate) return WantsZeros(folder.Options.ZeroAhead / 2) || WantsSpare || chain[0].Number <= deletableUpTo;
        }
    }

    // The next segment is created when half of the current one is used. That is early enough, and a new node uses no more than one segment.
    private bool WantsSpare => spare is null && written.Offset > Math.Max(chain[^1].Size / 2, spareAfter);

    private bool HasSmallBatches => usualBatchBytes < LargeBatchBytes;

    /// <summary>Allows entries below <paramref name="before"/> to be deleted, because a synced snapshot has them. Everything up to the position is synced.</summary>
    public void Release(ulong before, LogPosition syncedUpTo)
    {
        lock (gate)
        {
            releasedBefore = Math.Max(releasedBefore, before);
            if (syncedUpTo > synced) synced = syncedUpTo;
            if (synced >= written) JudgeDeletable();
        }
    }

    /// <summary>Returns the size of the segments that have no entry from this index on. The last segment never counts.</summary>
    public long BytesBefore(ulong before)
    {
        lock (gate) return chain.SkipLast(1).TakeWhile(segment => index.FirstBehind(segment.Number) <= before).Sum(static one => one.Size);
    }

    /// <summary>Borrows a segment for reading. Returns null if it is gone.</summary>
    public Segment? BeginReading(ulong number)
    {
        lock (gate)
        {
            foreach (Segment segment in chain)
            {
                if (segment.Number == number) return segment.TryBeginReading() ? segment : null;
            }

            return null;
        }
    }

    /// <summary>Zeroes ahead, creates the next segment and deletes released ones. Works in small steps, so that a writer that must wait waits only briefly.</summary>
    public void Prepare()
    {
        while (TryZeroStep())
        {
        }

        lock (preparing)
        {
            DeleteReleased(); // first: the next segment may need the space
            bool wantsSpare;
            lock (gate) wantsSpare = WantsSpare;
            if (wantsSpare) TryMakeSpare();
        }
    }

    /// <summary>Takes a part of the last segment for a batch, so that no zeros are written there afterwards.</summary>
    public void Claim(long start, long end)
    {
        usualBatchBytes += (int)(end - start - usualBatchBytes) / AveragedBatches;
        Segment last = Last;
        if (last.ZeroedTo >= end) return;
        lock (zeroing) last.ZeroedTo = Math.Max(last.ZeroedTo, end);
    }

    /// <summary>Moves on to the next segment. The caller has synced the last one.</summary>
    public Segment Next()
    {
        lock (preparing)
        {
            if (spare is null) MakeSpare();
            lock (gate)
            {
                Segment next = spare!;
                spare = null;
                next.BytesBefore = chain[^1].BytesBefore + written.Offset;
                chain.Add(next);
                written = new LogPosition(next.Number, SegmentHead.Size);
                return next;
            }
        }
    }

    /// <summary>Lists all segments, while none is on its way into the past.</summary>
    public KeptLog List()
    {
        lock (preparing) return new KeptLog(folder, [.. Numbers.Select(Describe)], Synced);
    }

    public void Dispose()
    {
        lock (preparing)
        {
            foreach (Segment segment in chain) segment.Retire();
            spare?.Retire();
        }
    }

    private KeptSegment Describe(ulong number) =>
        new(folder.PathOf(number), number, index.FirstBehind(number - 1), index.FirstBehind(number), IsRetired: false);

    private bool WantsZeros(int bytesAhead)
    {
        lock (gate) return HasSmallBatches && chain[^1].ZeroedTo < Math.Min(chain[^1].Size, written.Offset + bytesAhead);
    }

    private bool TryZeroStep()
    {
        lock (preparing)
        {
            if (!WantsZeros(folder.Options.ZeroAhead)) return false;
            Segment last = Last;
            // The system reports a failed write-back once to each open file. A sync on the writer's own file could take the error that the writer must see.
            using IFile file = folder.OpenAnother(last);
            lock (zeroing)
            {
                long to = Math.Min(last.ZeroedTo + ZeroFill.StepBytes, last.Size);
                ZeroFill.Write(file, last.ZeroedTo, to);
                last.ZeroedTo = to;
            }

            file.Sync();
            return true;
        }
    }

    private void MakeSpare()
    {
        Segment made = folder.Create(Last.Number + 1, zeroesAhead: HasSmallBatches);
        lock (gate) (spare, spareAfter) = (made, 0);
    }

    /// <summary>Tries to create the next segment. On a full disk it can wait: the current segment still has space, and deletions may free more.</summary>
    private void TryMakeSpare()
    {
        try
        {
            MakeSpare();
        }
        catch (FileFailedException e) when (e is { Operation: FileOperation.Create, IsDiskFull: true })
        {
            lock (gate) spareAfter = written.Offset + (chain[^1].Size / SpareTries);
        }
    }

    // Runs only while everything written is synced. Otherwise the index may contain a truncation that a crash undoes, and the truncated entries are
    // needed again. The start of the next segment is synced if any later position is.
    private void JudgeDeletable()
    {
        if ((releasedBefore, synced.Segment) == (judgedBefore, judgedSegment)) return;
        (judgedBefore, judgedSegment) = (releasedBefore, synced.Segment);
        foreach (Segment segment in chain)
        {
            if (segment.Number >= synced.Segment || index.FirstBehind(segment.Number) > releasedBefore) return;
            deletableUpTo = segment.Number;
        }
    }

    private void DeleteReleased()
    {
        while (true)
        {
            Segment oldest;
            KeptSegment described;
            lock (gate)
            {
                oldest = chain[0];
                if (oldest.Number > deletableUpTo) return;
                described = Describe(oldest.Number);
                chain.RemoveAt(0);
                index.ForgetUpTo(oldest.Number);
            }

            oldest.Retire();
            folder.Retire(described);
        }
    }
}
