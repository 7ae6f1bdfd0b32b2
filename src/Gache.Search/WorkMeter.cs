namespace Gache.Search;

/// <summary>A point at which a search may stop until its next slice. Long loops are iterators of these.</summary>
internal readonly record struct Pause;

/// <summary>Adds up the work and the memory of one search. A unit of work takes about 0.1 microseconds.</summary>
/// <param name="report">Is called after each batch of units, and may throw to end the search.</param>
internal sealed class WorkMeter(Action<WorkMeter>? report = null)
{
    private const int BatchUnits = 1000;
    private const int BytesPerUnit = 256;

    private long reported;

    public long Spent { get; private set; }

    /// <summary>Gets or sets the value of <see cref="Spent"/> at which the present slice ends.</summary>
    public long DueAt { get; set; } = long.MaxValue;

    public bool IsDue => Spent >= DueAt;

    public long HeldBytes { get; private set; }

    public void Spend(int units)
    {
        Spent += units;
        if (report is null || Spent - reported < BatchUnits) return;
        reported = Spent;
        report(this);
    }

    public void SpendOnBytes(int bytes) => Spend(1 + (bytes / BytesPerUnit));

    /// <summary>Counts memory that the search keeps. A negative size gives it back.</summary>
    public void Hold(long bytes) => HeldBytes += bytes;
}
