using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Gache.Simulation.Tests.Workload;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Plays the worlds of a test. <see cref="SeedVariables"/> may choose other seeds.</summary>
internal static class PlayedSeeds
{
    private static readonly ConcurrentDictionary<(WorldOptions, ulong), Lazy<Shared>> Played = new();

    /// <summary>Plays worlds once for all tests that ask for them.</summary>
    public static Shared Share(WorldOptions options, ulong count) => Played.GetOrAdd((options, count), new Lazy<Shared>(() =>
    {
        var proposed = new ProposedOptions();
        IReadOnlyList<WorldReport> reports = SeedRuns.Play(
            SeedVariables.Range(count), options with { Logged = entry => proposed.See(entry) }, Environment.ProcessorCount,
            SeedVariables.GoesOn);
        return new Shared(reports, proposed.Seen);
    })).Value;

    /// <summary>Plays worlds, and fails if one of them breaks a promise. The first such world is played again with its trace.</summary>
    /// <param name="options">The worlds.</param>
    /// <param name="defaultCount">How many worlds are played if no variable says otherwise.</param>
    /// <param name="test">The test, for the command that repeats a seed.</param>
    /// <returns>The reports. None if a variable chose a single seed: it says nothing about what many worlds must have seen.</returns>
    public static IReadOnlyList<WorldReport> Play(WorldOptions options, ulong defaultCount, [CallerMemberName] string test = "")
    {
        if (SeedVariables.One is ulong one)
        {
            Judge(SeedRuns.PlayTraced(one, options), test);
            return [];
        }

        ulong count = SeedVariables.Count ?? defaultCount;
        IReadOnlyList<WorldReport> reports = Share(options, count).Reports;
        foreach (WorldReport report in reports) Tell($"{report}");
        if (reports.FirstOrDefault(r => r.Violation is not null) is { } failed) Judge(SeedRuns.PlayTraced(failed.Seed, options), test);
        Assert.Equal((int)count, reports.Count(r => r.Violation is null));
        return reports;
    }

    /// <summary>Fails if a seed gives another history when it is played again.</summary>
    public static void AreRepeatable(WorldOptions options, ulong count)
    {
        foreach (ulong seed in SeedVariables.Range(count))
        {
            WorldReport first = new World(seed, options).Run();
            WorldReport traced = SeedRuns.PlayTraced(seed, options);
            Assert.Equal(first.ToString(), traced.ToString());
            Assert.Equal(traced.Trace, SeedRuns.PlayTraced(seed, options).Trace);
        }
    }

    private static void Judge(WorldReport report, string test)
    {
        Tell($"{report}");
        Assert.True(report.Violation is null, SeedRuns.Describe(report, SeedVariables.Replay(report.Seed, test)));
    }

    private static void Tell(string line) => TestContext.Current.TestOutputHelper?.WriteLine(line);

    /// <summary>The reports of some worlds, and the items of <see cref="ProposedOptions.All"/> that their logs had.</summary>
    public sealed record Shared(IReadOnlyList<WorldReport> Reports, IReadOnlySet<string> Proposed);
}
