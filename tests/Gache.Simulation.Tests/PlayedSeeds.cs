using System.Diagnostics;
using System.Runtime.CompilerServices;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Plays the worlds of a test. <see cref="SeedVariables"/> may choose other seeds.</summary>
internal static class PlayedSeeds
{
    /// <summary>Plays the same kind of world with each seed.</summary>
    public static IReadOnlyList<WorldReport> Play(WorldOptions options, ulong defaultCount, [CallerMemberName] string test = "") =>
        Play(_ => options, defaultCount, test);

    /// <summary>Plays worlds, and fails if one of them breaks a promise. It prints the command that replays such a world.</summary>
    /// <param name="options">Returns the world of a seed.</param>
    /// <param name="defaultCount">How many seeds the thorough form plays. The short form plays one.</param>
    /// <param name="test">The test, for the command that repeats a seed.</param>
    /// <returns>The reports. None if a variable chose a single seed: it says nothing about what many worlds must have seen.</returns>
    public static IReadOnlyList<WorldReport> Play(
        Func<ulong, WorldOptions> options, ulong defaultCount, [CallerMemberName] string test = "")
    {
        if (SeedVariables.One is ulong one)
        {
            WorldReport traced = PlayTraced(one, options(one));
            Assert.True(traced.Violation is null, $"{string.Join('\n', traced.Trace)}\n{Describe(traced)}");
            return [];
        }

        (ulong? seconds, var clock) = (SeedVariables.Seconds, Stopwatch.StartNew());
        ulong count = SeedVariables.Count ?? (seconds is not null ? int.MaxValue : Thorough.IsOn ? defaultCount : 1);
        IReadOnlyList<WorldReport> reports = SeedRuns.Play(SeedVariables.Range(count), options, report =>
        {
            if (seconds is not null) Console.WriteLine(Describe(report));
            return seconds is null || clock.Elapsed.TotalSeconds < seconds;
        });
        string[] failures = [.. reports.Where(static report => report.Violation is not null).Select(Describe)];
        Assert.True(failures.Length == 0, $"{failures.Length} of {reports.Count} seeds failed:\n{string.Join('\n', failures)}");
        return reports;

        string Describe(WorldReport report) =>
            report.Violation is null ? $"{report}" : $"{report}\n{report.Violation}\nreplay: {SeedVariables.Replay(report.Seed, test)}";
    }

    /// <summary>Plays a seed and keeps its trace.</summary>
    public static WorldReport PlayTraced(ulong seed, WorldOptions options) =>
        new World(seed, options with { TraceLines = SeedVariables.TraceLines }, traces: true).Run();

    /// <summary>Returns the sum of one of <see cref="WorldReport.Counts"/>.</summary>
    public static int Total(this IEnumerable<WorldReport> reports, string name) => reports.Sum(one => one.Counts.GetValueOrDefault(name));

    /// <summary>Fails if the average world has counted less than this.</summary>
    public static void HaveEach(this IReadOnlyList<WorldReport> reports, int least, params string[] names) => Assert.All(
        names, name => Assert.True(reports.Total(name) >= least * reports.Count, $"{reports.Total(name)} in {reports.Count} worlds"));
}
