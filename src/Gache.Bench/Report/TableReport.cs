using System.Globalization;
using Gache.Bench.Measure;
using Gache.Cli.Terminals;
using Gache.Primitives;
using HdrHistogram;
using Spectre.Console;

namespace Gache.Bench.Report;

/// <summary>Writes the figures as a table: drawn on a terminal, and as Markdown elsewhere.</summary>
internal static class TableReport
{
    /// <summary>Wide enough for all columns. Used if the output is not a terminal and so has no width.</summary>
    private const int PlainWidth = 200;

    /// <summary>A narrower terminal shows only the most important columns. Failures that are not zero then follow as text.</summary>
    private const int WidthOfAll = 140;

    private static readonly Column[] Columns =
    [
        new("callers", false, row => row.IsWhole ? Count(row.Result.Callers) : ""),
        new("requests", false, row => Count(row.Histogram.TotalCount)),
        new("requests/s", true, row => Count((long)(row.Result.Elapsed > TimeSpan.Zero ? row.Histogram.TotalCount / row.Result.Elapsed.TotalSeconds : 0))),
        new("p50, ms", true, row => Milliseconds(row.Latency.Median)),
        new("p90", false, row => Milliseconds(row.Latency.P90)),
        new("p99", true, row => Milliseconds(row.Latency.P99)),
        new("p99.9", false, row => Milliseconds(row.Latency.P999)),
        new("max", true, row => Milliseconds(row.Latency.Most)),
        new("longest gap, ms", false, row => row.IsWhole ? Count((long)row.Result.LongestGap.TotalMilliseconds) : ""),
        new("refused", false, row => row.IsWhole ? Count(row.Result.Refused) : ""),
        new("no answer", false, row => row.IsWhole ? Count(row.Result.Unanswered) : ""),
        new("wrong", false, row => row.IsWhole ? Count(row.Result.Wrong) : ""),
        new("bench CPU, us", false, row => row.IsWhole ? row.Result.OwnProcessorTime.TotalMicroseconds.ToString("0.0", CultureInfo.InvariantCulture) : ""),
    ];

    /// <summary>Writes the table and its notes.</summary>
    public static void Write(BenchOptions options, IReadOnlyList<LoadResult> results, Terminal terminal)
    {
        IAnsiConsole console = Screen.Of(terminal);
        if (!terminal.IsScreen) console.Profile.Width = PlainWidth;
        bool hasRoom = console.Profile.Width >= WidthOfAll;
        Column[] columns = [.. Columns.Where(column => hasRoom || column.IsEssential)];
        Table table = new Table().Border(terminal.IsScreen ? TableBorder.Rounded : TableBorder.Markdown).AddColumn("part");
        foreach (Column column in columns) table.AddColumn(new TableColumn(column.Head).RightAligned().NoWrap());
        foreach (Row row in results.SelectMany(RowsOf)) table.AddRow([new Text(row.Name), .. columns.Select(column => new Text(column.Cell(row)))]);
        console.Write(table);
        foreach (LoadResult result in results) WriteNotes(options, result, terminal, hasRoom);
    }

    private static IEnumerable<Row> RowsOf(LoadResult result)
    {
        yield return new Row(result.Part.Name, result, result.All, IsWhole: true);
        if (result.Reads.TotalCount == 0 || result.Writes.TotalCount == 0) yield break;
        yield return new Row("  reads", result, result.Reads, IsWhole: false);
        yield return new Row("  writes", result, result.Writes, IsWhole: false);
    }

    private static void WriteNotes(BenchOptions options, LoadResult result, Terminal terminal, bool hasRoom)
    {
        void Say(string words) => terminal.Output.WriteLine(Printable.Line($"{result.Part.Name}: {words}"));
        if (result.WantedRate is { } rate)
        {
            Say($"fixed rate: {Count((long)rate)} requests were scheduled per second; latency is measured from the scheduled time");
            if (result.NotSent > 0)
                Say($"{Count(result.NotSent)} scheduled requests were never sent, "
                    + $"because all {Count(options.Callers)} callers were busy until the end");
        }

        if (!hasRoom && result.Refused + result.Unanswered + result.Wrong > 0)
            Say($"{Count(result.Refused)} refused, {Count(result.Unanswered)} without answer, {Count(result.Wrong)} wrong; longest gap {Count((long)result.LongestGap.TotalMilliseconds)} ms");
        if (result.Refusals.TotalCount > 0)
        {
            var refusals = Latencies.Of(result.Refusals);
            Say($"latency of refused requests: p50 {Milliseconds(refusals.Median)} ms, p99 {Milliseconds(refusals.P99)} ms, "
                + $"max {Milliseconds(refusals.Most)} ms");
        }

        if (result.Redirected > 0) Say($"{Count(result.Redirected)} requests were redirected to the owner of the key");
        if (result.Missing > 0) Say($"{Count(result.Missing)} reads were for missing keys, which this run had not written");
        foreach (string words in result.Failures) Say(words);
        foreach (string words in result.WrongReasons) Say($"WRONG: {words}");
    }

    private static string Count(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    private static string Milliseconds(TimeSpan time) => time.TotalMilliseconds.ToString("0.000", CultureInfo.InvariantCulture);

    /// <param name="Head">The heading.</param>
    /// <param name="IsEssential">True if a narrow terminal shows it too.</param>
    /// <param name="Cell">Returns the text for a row.</param>
    private sealed record Column(string Head, bool IsEssential, Func<Row, string> Cell);

    /// <param name="Name">The name in the first column.</param>
    /// <param name="Result">The result of the part.</param>
    /// <param name="Histogram">The latencies of all its requests, or of only reads or writes.</param>
    /// <param name="IsWhole">True for the row that covers all requests of the part.</param>
    private sealed record Row(string Name, LoadResult Result, HistogramBase Histogram, bool IsWhole)
    {
        public Latencies Latency { get; } = Latencies.Of(Histogram);
    }
}
