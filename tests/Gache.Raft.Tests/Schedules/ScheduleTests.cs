using System.Diagnostics;
using System.Globalization;
using Gache.Primitives;
using Xunit;

namespace Gache.Raft.Tests.Schedules;

/// <summary>
/// Runs random histories. A failure names its seed. Set <c>GACHE_RAFT_SEED=n</c> to run only that one, or <c>GACHE_RAFT_SEEDS=n</c> to run
/// more of them.
/// </summary>
public sealed class ScheduleTests(ITestOutputHelper output)
{
    private const int StepsPerSeed = 5000;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Random_schedules_keep_every_property_of_figure_3_and_recover(bool followersRead)
    {
        int only = Setting("GACHE_RAFT_SEED", 0);
        int seeds = only == 0 ? Setting("GACHE_RAFT_SEEDS", 100) : 1;
        var watch = Stopwatch.StartNew();
        long steps = 0;
        int leaders = 0, readsAtFollowers = 0;
        ulong committed = 0;
        for (int seed = only == 0 ? 1 : only; seeds > 0; seeds--, seed++)
        {
            var schedule = new Schedule(seed, followersRead);
            try
            {
                schedule.Run(StepsPerSeed);
            }
            catch (Exception e)
            {
                Assert.Fail($"seed {seed}, step {schedule.StepsDone} (replay: GACHE_RAFT_SEED={seed}): {e}");
            }

            steps += StepsPerSeed;
            leaders += schedule.Group.Properties.Leaders;
            readsAtFollowers += schedule.Group.ReadsServedByFollowers;
            committed += schedule.Group.Properties.HighestCommit;
            if (only != 0) output.WriteLine(schedule.Summary);
        }

        output.WriteLine($"{steps} steps, {leaders} leaders, {committed} commits in {watch.Elapsed.TotalSeconds:0.0} s");
        Assert.Equal(followersRead, readsAtFollowers > steps / 100);
        Assert.True(leaders > steps / StepsPerSeed && committed > (ulong)steps / 100, $"only {leaders} leaders and {committed} commits in {steps} steps");
    }

    /// <summary>Shows that the checks work: with each planted fault, some history breaks a property.</summary>
    [Theory]
    [InlineData(PlantedFault.AnswerBeforeSync)]
    [InlineData(PlantedFault.OldTermCommittedByCounting)]
    [InlineData(PlantedFault.LateDurableCounted)]
    [InlineData(PlantedFault.ReadConfirmedByEarlierRound)]
    [InlineData(PlantedFault.ReadJoinsSentQuestion)]
    [InlineData(PlantedFault.LearnerConfirmsRead)]
    [InlineData(PlantedFault.ReadIndexCommitsUnmatched)]
    public void Random_schedules_find_a_planted_fault(PlantedFault fault)
    {
#if DEBUG
        const int MaxSeeds = 1_000;
        bool followersRead = fault >= PlantedFault.ReadJoinsSentQuestion;
        Planted.Active = fault;
        try
        {
            // The rarest fault has a likely seed, which only saves time. The test's output names a new one.
            int likely = fault == PlantedFault.OldTermCommittedByCounting ? 918 : 1;
            foreach (int seed in Enumerable.Range(1, MaxSeeds).OrderBy(seed => seed != likely))
            {
                try
                {
                    new Schedule(seed, followersRead).Run(StepsPerSeed);
                }
                catch (InvariantBrokenException e) when (!e.Message.StartsWith("liveness", StringComparison.Ordinal))
                {
                    output.WriteLine($"{fault}: found by seed {seed}: {e.Message}");
                    return;
                }
            }

            Assert.Fail($"{fault} is not found in {MaxSeeds} seeds");
        }
        finally
        {
            Planted.Active = PlantedFault.None;
        }
#else
        Assert.False(Planted.Is(fault));
#endif
    }

    private static int Setting(string name, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), CultureInfo.InvariantCulture, out int value) ? value : otherwise;
}
