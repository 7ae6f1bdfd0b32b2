using System.Collections.Concurrent;

namespace Gache.Store.Paging;

/// <summary>Has other threads read places into buffers, where they stay until the store takes them or others need the memory.</summary>
internal sealed unsafe class PageReads(Pager pager, ScratchPlaces places)
{
    private readonly Dictionary<long, PageRead> byUnit = [];
    private readonly LinkedList<PageRead> begun = new();
    private readonly LinkedList<PageRead> queued = new(); // they wait for memory
    private readonly ConcurrentQueue<PageRead> urgent = new();
    private readonly ConcurrentQueue<PageRead> others = new();
    private readonly ReadBuffers buffers = new();
    private Action? readNext;
    private long step;

    /// <summary>The memory of the buffers, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of reads that have gone to the disk or its cache.</summary>
    public long Count { get; private set; }

    /// <summary>Returns the read of a place, and begins it if need be.</summary>
    /// <param name="place">The place.</param>
    /// <param name="isGuess">True if nobody waits for it yet.</param>
    /// <param name="isFirst">
    /// True for the first read that some work waits for. It goes before the others, so a client that needs one read does not wait for one
    /// that needs thousands. Any other read is left out if the buffers are full, and the result is null.
    /// </param>
    public PageJob? Begin(Place place, bool isGuess, bool isFirst)
    {
        if (!byUnit.TryGetValue(place.Unit, out PageRead? read))
        {
            bool hasRoom = queued.Count == 0 && TryMakeRoom(place.Bytes, isGuess, isFirst);
            if (!hasRoom && !isFirst) return null;
            byUnit[place.Unit] = read = new PageRead(places.FileOf(place), place, buffers) { IsUrgent = isFirst };
            if (hasRoom) Start(read);
            else queued.AddLast(read.Node);
        }
        else if (isFirst && read is { IsUrgent: false, IsDone: false })
        {
            read.IsUrgent = true;
            Queue(read);
        }

        if (!isGuess) read.DoneInStep = long.MaxValue;
        return read;
    }

    /// <summary>Copies the bytes of a place, if that needs no wait.</summary>
    /// <exception cref="ScratchFailedException">The read has failed.</exception>
    public bool TryTake(Place place, Span<byte> into)
    {
        if (!byUnit.TryGetValue(place.Unit, out PageRead? read))
        {
            bool isCached = places.FileOf(place).TryReadCached(place.Offset, into);
            if (isCached) Count++;
            return isCached;
        }

        if (!read.IsDone) return false;
        if (read.Failure is { } failure) throw pager.Fail(failure.Message, failure);
        read.Bytes.CopyTo(into);
        Drop(read);
        return true;
    }

    /// <summary>Copies the bytes of a place, and waits for them.</summary>
    /// <exception cref="ScratchFailedException">The read has failed.</exception>
    public void Wait(Place place, Span<byte> into)
    {
        if (byUnit.TryGetValue(place.Unit, out PageRead? read) && read.Node.List == begun)
        {
            read.Finish();
            TryTake(place, into);
            return;
        }

        Forget(place);
        Count++;
        try
        {
            places.FileOf(place).Read(place.Offset, into);
        }
        catch (IOException failure)
        {
            throw pager.Fail(failure.Message, failure);
        }
    }

    public void Forget(Place place)
    {
        if (byUnit.Count > 0 && byUnit.TryGetValue(place.Unit, out PageRead? read)) Drop(read);
    }

    /// <summary>Begins the reads that have waited for memory. Whoever awaits a read has a whole step to take it.</summary>
    public void EndStep()
    {
        step++;
        while (queued.First?.Value is { } next && TryMakeRoom(next.Place.Bytes, isGuess: false, isFirst: true))
        {
            queued.RemoveFirst();
            Start(next);
        }

        if (queued.Count > 0 && !begun.First!.Value.Await(pager.Wake)) pager.Wake();
    }

    /// <summary>Frees the buffers that nobody has taken for a while, and the spare ones beyond a size.</summary>
    public void DropUnused(long keptBytes)
    {
        for (LinkedListNode<PageRead>? node = begun.First; node?.Value is { IsDone: true } read;)
        {
            node = node.Next;
            if (read.IsOld) Drop(read);
            read.IsOld = true;
        }

        buffers.Trim(keptBytes);
    }

    public void Clear()
    {
        foreach (PageRead read in (PageRead[])[.. byUnit.Values]) Drop(read);
        buffers.Clear();
    }

    private bool TryMakeRoom(int bytes, bool isGuess, bool isFirst)
    {
        if (isGuess && bytes > pager.Sizes.ReadBytes / 4) return false;
        long maxBytes = isFirst ? pager.Sizes.ReadBytes : pager.Sizes.ReadBytes / 8 * 7;
        while (Bytes + ReadBuffers.SizeOf(bytes) > maxBytes && begun.First?.Value is { } oldest)
        {
            if (!oldest.IsDone || (isGuess && !oldest.IsOld)) return false;
            if (oldest.DoneInStep == long.MaxValue) NoteDone();
            if (oldest.DoneInStep + 1 >= step) return false;
            Drop(oldest);
        }

        return true;
    }

    private void NoteDone()
    {
        foreach (PageRead read in begun)
            if (read is { IsDone: true, DoneInStep: long.MaxValue }) read.DoneInStep = step;
    }

    private void Start(PageRead read)
    {
        begun.AddLast(read.Node);
        (Bytes, Count) = (Bytes + ReadBuffers.SizeOf(read.Place.Bytes), Count + 1);
        if (read.IsDone || read.TryReadCached()) read.Skip();
        else Queue(read);
    }

    private void Queue(PageRead read)
    {
        (read.IsUrgent ? urgent : others).Enqueue(read);
        pager.Run(readNext ??= () =>
        {
            if (urgent.TryDequeue(out PageRead? next) || others.TryDequeue(out next)) next.Run();
        });
    }

    private void Drop(PageRead read)
    {
        if (read.Node.List == begun) Bytes -= ReadBuffers.SizeOf(read.Place.Bytes);
        read.Node.List!.Remove(read.Node);
        byUnit.Remove(read.Place.Unit);
        read.Skip();
        read.Release();
    }

    private sealed class PageRead : PageJob
    {
        private readonly IScratchFile file;
        private readonly ReadBuffers buffers;
        private byte* buffer;
        private int holders = 2; // the job, and the store's owner

        public PageRead(IScratchFile file, Place place, ReadBuffers buffers) =>
            (this.file, Place, this.buffers, Node) = (file, place, buffers, new LinkedListNode<PageRead>(this));

        public Place Place { get; }

        public LinkedListNode<PageRead> Node { get; }

        /// <summary>The step that first saw the read done; the greatest value before that, and the least for a guess.</summary>
        public long DoneInStep { get; set; } = long.MinValue;

        public bool IsUrgent { get; set; }

        public bool IsOld { get; set; }

        /// <summary>The buffer. The store's owner asks for it first.</summary>
        public Span<byte> Bytes => new(buffer = buffer is null ? buffers.Take(Place.Bytes) : buffer, Place.Bytes);

        public bool TryReadCached() => file.TryReadCached(Place.Offset, Bytes);

        public void Release()
        {
            if (Interlocked.Decrement(ref holders) == 0 && buffer is not null) buffers.Return(buffer, Place.Bytes);
        }

        private protected override void Work() => file.Read(Place.Offset, Bytes);

        private protected override void Ending() => Release();
    }
}
