using Gache.Simulation.Redis;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Worlds in which applications are added, flushed and removed, while nodes restart and slots move (P13).</summary>
public class ApplicationSeedsTests
{
    [Theory]
    [InlineData(Features.None)]
    [InlineData(Features.Shards)]
    public void Applications_keep_their_keys_apart_and_their_counters_equal_a_recount(Features layout)
    {
        WorldOptions options = FlushSeedsTests.Of(layout | Features.Password) with { HasLargeFlushes = false, HasApplications = true };
        PlayedSeeds.Play(options, 2)
            .HaveEach(3, RedisCounts.ApplicationChecks, RedisCounts.QuotaRefusals, RedisCounts.ApplicationFunctions,
                RedisCounts.PlainApplicationWrites, RedisCounts.Suspensions);
    }
}
