namespace Gache.Store.Paging;

/// <summary>The place of a leaf or a value on disk.</summary>
/// <param name="Unit">The number of its segment and its first unit there, in <see cref="UnitBits"/> bits. It is never 0.</param>
/// <param name="Bytes">Its length.</param>
internal readonly record struct Place(long Unit, int Bytes)
{
    public const int UnitBytes = 512;
    public const int UnitBits = 34;
    public const int BitsInSegment = 18;

    public int Units => (Bytes + UnitBytes - 1) / UnitBytes;

    public int Segment => (int)(Unit >> BitsInSegment);

    public int FirstUnit => (int)(Unit & ((1 << BitsInSegment) - 1));

    public long Offset => (long)FirstUnit * UnitBytes;
}

/// <summary>Gives out places in scratch files. It adds files before they are needed, and closes those that have become empty.</summary>
internal sealed class ScratchPlaces(Pager pager)
{
    private const long MaxSegmentBytes = (1L << Place.BitsInSegment) * Place.UnitBytes;
    private const int MaxSegments = 1 << (Place.UnitBits - Place.BitsInSegment);

    private readonly List<ScratchSegment?> segments = [null];
    private int current;
    private long usedUnits;
    private long freeUnits; // in the segments that take places
    private Growth? growth;

    /// <summary>The size of all files, in bytes.</summary>
    public long FileBytes { get; private set; }

    /// <summary>The part of <see cref="FileBytes"/> that is in use.</summary>
    public long UsedBytes => usedUnits * Place.UnitBytes;

    /// <summary>True if the disk had no space for another file, until the next <see cref="Tidy"/>.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>The creation of a file that is under way; null if there is none.</summary>
    public PageJob? Growing => growth;

    private long SpareUnits => pager.Sizes.LeastFileBytes / 2 / Place.UnitBytes;

    public IScratchFile FileOf(Place place) => segments[place.Segment]!.File;

    /// <summary>Returns true if the content of a place should move, because its file is nearly empty.</summary>
    public bool IsRetiring(Place place) => segments[place.Segment]!.IsRetiring;

    /// <summary>Takes a place. Returns false if there is none now.</summary>
    public bool TryTake(int bytes, out Place place)
    {
        TakeGrown();
        place = new Place(0, bytes);
        for (int tried = 0; tried <= segments.Count; tried++)
        {
            int number = tried == 0 ? current : tried - 1;
            if (segments[number] is not { IsRetiring: false } segment || segment.TryTake(place.Units) is not (>= 0 and int first)) continue;
            place = new Place(((long)number << Place.BitsInSegment) + first, bytes);
            (current, usedUnits, freeUnits) = (number, usedUnits + place.Units, freeUnits - place.Units);
            if (freeUnits < SpareUnits && pager.Background is not null) Grow(0);
            return true;
        }

        Grow(place.Units);
        return growth is { IsDone: true } && TryTake(bytes, out place);
    }

    public void Free(Place place)
    {
        ScratchSegment segment = segments[place.Segment]!;
        segment.Free(place.FirstUnit, place.Units);
        (usedUnits, freeUnits) = (usedUnits - place.Units, freeUnits + (segment.IsRetiring ? 0 : place.Units));
    }

    /// <summary>Closes an empty file, and chooses those that should become empty.</summary>
    /// <param name="isNeeded">True if data may soon leave memory.</param>
    public void Tidy(bool isNeeded)
    {
        TakeGrown();
        IsDiskFull = false;
        long keptUnits = isNeeded ? (2 * SpareUnits) + (usedUnits / 4) : 0;
        freeUnits = (FileBytes / Place.UnitBytes) - usedUnits;
        bool hasClosed = false; // one at a time, because the disk's syncs wait while it frees a file
        for (int number = segments.Count - 1; number > 0; number--)
        {
            if (segments[number] is not { } segment) continue;
            long roomUnits = isNeeded ? segment.Units : segment.Units - segment.UsedUnits; // its places would move to the others
            segment.IsRetiring = segment.UsedUnits <= segment.Units / 4 && freeUnits - roomUnits >= keptUnits;
            if (segment.IsRetiring) freeUnits -= segment.Units - segment.UsedUnits;
            if (!segment.IsRetiring || segment.UsedUnits > 0 || hasClosed) continue;
            (segments[number], hasClosed) = (null, true);
            FileBytes -= (long)segment.Units * Place.UnitBytes;
            pager.Run(segment.File.Dispose);
        }
    }

    /// <summary>Closes all files.</summary>
    public void Clear()
    {
        growth?.Skip();
        growth?.Finish();
        growth?.File?.Dispose();
        foreach (ScratchSegment? segment in segments) segment?.File.Dispose();
        segments.RemoveRange(1, segments.Count - 1);
        (growth, current, usedUnits, freeUnits, FileBytes, IsDiskFull) = (null, 0, 0, 0, 0, false);
    }

    private void Grow(int leastUnits)
    {
        if (growth is not null || IsDiskFull || pager.Folder is not { } folder) return;
        long leastBytes = Math.Max(pager.Sizes.LeastFileBytes, (long)leastUnits * Place.UnitBytes);
        growth = new Growth(folder, Math.Clamp(FileBytes / 8 / Place.UnitBytes * Place.UnitBytes, leastBytes, MaxSegmentBytes), leastBytes);
        pager.Run(growth.Run);
    }

    private void TakeGrown()
    {
        if (growth is not { IsDone: true } grown) return;
        int number = segments.IndexOf(null, 1) is > 0 and int free ? free : segments.Count;
        (growth, IsDiskFull) = (null, grown.File is null || number == MaxSegments);
        if (IsDiskFull)
        {
            grown.File?.Dispose();
            return;
        }

        if (number == segments.Count) segments.Add(null);
        segments[number] = new ScratchSegment(grown.File!, (int)(grown.Bytes / Place.UnitBytes));
        (FileBytes, freeUnits) = (FileBytes + grown.Bytes, freeUnits + (grown.Bytes / Place.UnitBytes));
    }

    private sealed class Growth(IScratchFolder folder, long wantedBytes, long leastBytes) : PageJob
    {
        public IScratchFile? File { get; private set; }

        public long Bytes { get; private set; } = wantedBytes;

        private protected override void Work() =>
            File = folder.TryCreate(Bytes) ?? (Bytes > leastBytes ? folder.TryCreate(Bytes = leastBytes) : null);
    }
}
