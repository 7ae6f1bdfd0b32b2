using System.Globalization;
using Gache.Compare.Loads;
using Gache.Compare.Subjects;

namespace Gache.Compare.Report;

/// <summary>One contestant at one work, with the figures of every round.</summary>
/// <param name="Name">The name of the contestant.</param>
/// <param name="Processes">Its processes.</param>
/// <param name="Load">Sends the work.</param>
internal sealed record RateCell(string Name, IReadOnlyList<MeasuredServer> Processes, ILoad Load)
{
    private readonly List<(double PerSecond, double Microseconds)> rounds = [];

    public double PerSecond => Spread.Of(rounds.Select(static round => round.PerSecond)).Median;

    /// <summary>The processor time of all its processes for one request.</summary>
    public double Microseconds => Spread.Of(rounds.Select(static round => round.Microseconds)).Median;

    /// <summary>Returns the ratio of the rates, taken within each round.</summary>
    public Spread RatioTo(RateCell other) =>
        Spread.Of(rounds.Zip(other.rounds, static (mine, theirs) => mine.PerSecond / theirs.PerSecond));

    /// <summary>Returns the ratio of the processor times for one request, taken within each round.</summary>
    public Spread CostRatioTo(RateCell other) =>
        Spread.Of(rounds.Zip(other.rounds, static (mine, theirs) => mine.Microseconds / theirs.Microseconds));

    /// <summary>Runs the load once. The figures are kept if the run counts.</summary>
    public async Task RunAsync(TimeSpan duration, bool counts, CancellationToken stop)
    {
        await Load.PrepareAsync(duration, stop).ConfigureAwait(false);
        double before = UsedMicroseconds();
        (long requests, double perSecond) = await Load.RunAsync(duration, stop).ConfigureAwait(false);
        if (counts) rounds.Add((perSecond, (UsedMicroseconds() - before) / requests));
    }

    private double UsedMicroseconds() => Processes.Sum(static process => process.ProcessorTime.TotalMicroseconds);
}

/// <summary>One work, with a cell for each contestant that does it.</summary>
/// <param name="Title">The name of the work.</param>
/// <param name="Peers">The contestants that the ratio may refer to. The first one that takes part counts.</param>
/// <param name="Cells">The cells.</param>
internal sealed record RateRow(string Title, string[] Peers, List<RateCell> Cells)
{
    public RateCell? Peer => Peers.Select(Find).FirstOrDefault(static cell => cell is not null);

    public RateCell? Find(string name) => Cells.Find(cell => cell.Name == name);
}

/// <summary>Formats a table with a line for each work and a column for each contestant.</summary>
internal static class RateTable
{
    /// <summary>Returns the table. Each build of gache among the columns also gets its ratio and its processor time.</summary>
    public static string Format(IReadOnlyList<RateRow> rows, IReadOnlyList<(string Name, string Title)> columns)
    {
        (string Name, string Title)[] builds = [.. columns.Where(static column => column.Name is Contestants.One or Contestants.Other)];
        var table = new MarkdownTable(
        [
            "requests a second", .. columns.Select(static column => column.Title),
            .. builds.Select(static build => $"{build.Title} ÷ the peer"),
            .. builds.Select(static build => $"CPU a request, us: {build.Title}"), "the peer",
        ]);
        foreach (RateRow row in rows)
        {
            RateCell? peer = row.Peer;
            RateCell?[] own = [.. builds.Select(build => row.Find(build.Name))];
            table.Add(
            [
                row.Title, .. columns.Select(column => Show(row.Find(column.Name)?.PerSecond, "N0")),
                .. own.Select(cell => cell is null || peer is null ? "" : cell.RatioTo(peer).Show("0.00")),
                .. own.Append(peer).Select(static cell => Show(cell?.Microseconds, "0.0")),
            ]);
        }

        return table.ToString();
    }

    private static string Show(double? number, string format) => number?.ToString(format, CultureInfo.InvariantCulture) ?? "";
}
