namespace Gache.Store.Moves;

/// <summary>Decides when the writers of a moving slot must wait, so that its export ends.</summary>
/// <remarks>
/// A change adds three records of debt, and each exported record pays for one. A change causes at most two exported records: itself,
/// and its removal. So the export gains on writers that wait while the debt is high. Times are store times in milliseconds.
/// </remarks>
internal sealed class WriteThrottle
{
    private const int DebtOfChange = 3;

    /// <summary>Writers may owe as many records as so many chunks have.</summary>
    private const int ChunksOfCredit = 8;

    /// <summary>Writers never wait longer at a time, so that no command reaches its timeout.</summary>
    private const ulong MaxClosedMilliseconds = 900;

    /// <summary>They then pass for this time, in which each waiting client tries again.</summary>
    private const ulong OpenMilliseconds = 40;

    /// <summary>An export that reads nothing for this time waits for its target. Waiting writers would not help it.</summary>
    private const ulong StalledMilliseconds = 800;

    private long debt;
    private int chunkRecords = 1_024;
    private bool hasProgressed = true; // since the last check
    private ulong progressedAt;
    private ulong? closedAt;
    private ulong openUntil;

    /// <summary>The number of records that a full chunk has had lately.</summary>
    public int ChunkRecords => chunkRecords;

    /// <summary>Counts a record that a client has added or changed.</summary>
    public void NoteChange() => debt += DebtOfChange;

    /// <summary>Counts exported records.</summary>
    /// <param name="records">Their number.</param>
    /// <param name="recordsOfFullChunk">The number of such records that fill a chunk.</param>
    public void NoteExported(int records, int recordsOfFullChunk) =>
        (debt, chunkRecords, hasProgressed) = (Math.Max(0, debt - records), recordsOfFullChunk, true);

    /// <summary>Returns true if writers must wait now.</summary>
    /// <param name="now">The present.</param>
    /// <param name="hasOverflowed">True if so many records wait for the export that writers must wait even without a debt.</param>
    public bool IsClosed(ulong now, bool hasOverflowed)
    {
        if (hasProgressed) (progressedAt, hasProgressed) = (now, false);
        bool isStalled = now >= progressedAt + StalledMilliseconds;
        if (isStalled) debt = 0;
        if (now >= closedAt + MaxClosedMilliseconds) openUntil = now + OpenMilliseconds;
        bool isBehind = hasOverflowed || debt > (long)ChunksOfCredit * chunkRecords;
        closedAt = isBehind && !isStalled && now >= openUntil ? closedAt ?? now : null;
        return closedAt is not null;
    }
}
