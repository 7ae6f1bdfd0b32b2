using System.Diagnostics.CodeAnalysis;
using Gache.Bench.Measure;
using Gache.Primitives.Files;

namespace Gache.Bench.Report;

/// <summary>Writes the files that the options ask for.</summary>
internal sealed class ReportFiles(BenchOptions options, OutputFile? json) : IDisposable
{
    /// <summary>
    /// Opens the file for the figures, and creates the folder for the plots. Returns false and the reason if that is not possible.
    /// </summary>
    public static bool TryOpen(BenchOptions options, [NotNullWhen(true)] out ReportFiles? files, [NotNullWhen(false)] out string? fault)
    {
        (files, fault) = (null, null);
        string? name = options.PlotFolder;
        try
        {
            if (name is not null) Directory.CreateDirectory(name);
            name = options.JsonFile;
            files = new ReportFiles(options, name is null ? null : OutputFile.Open(name, isSecret: false));
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            fault = $"{name} cannot be written: {failure.Message}";
            return false;
        }
    }

    /// <summary>Writes the files. Returns what went wrong, or null.</summary>
    public string? Write(IReadOnlyList<LoadResult> results)
    {
        try
        {
            if (json is not null)
            {
                using var figures = new MemoryStream();
                JsonReport.Write(figures, options, results, TimeProvider.System.GetUtcNow());
                json.Write(figures.ToArray());
                json.Finish();
            }

            if (options.PlotFolder is not { } folder) return null;
            var series = results.Select(result => new Series(result.Part.Name, result)).ToArray();
            LatencyPlot.Draw(folder, "latency", series);
            ThroughputPlot.Draw(folder, "throughput", series, []);
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return $"the results cannot be written: {failure.Message}";
        }
    }

    /// <inheritdoc/>
    public void Dispose() => json?.Dispose();
}
