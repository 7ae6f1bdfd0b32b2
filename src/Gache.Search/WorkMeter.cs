namespace Gache.Search;

/// <summary>Adds up the work of one search, and reports it in batches. The report may throw to end the search.</summary>
internal sealed class WorkMeter(Action<int> report)
{
    private const int BatchUnits = 1000;
    private const int BytesPerUnit = 256;

    private int unreported;

    public void Spend(int units)
    {
        unreported += units;
        if (unreported < BatchUnits) return;
        report(unreported);
        unreported = 0;
    }

    public void SpendOnBytes(int bytes) => Spend(1 + (bytes / BytesPerUnit));
}
