using Gache.Simulation.Redis;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Worlds in which applications and ordinary users search under the same names, beside flushes and removals (P6, P13).</summary>
public class ApplicationSearchSeedsTests
{
    [Fact]
    public void Each_scope_finds_only_its_own_documents_through_faults_snapshots_and_moves()
    {
        WorldOptions options = FlushSeedsTests.Of(Features.Search | Features.Shards | Features.Password);
        PlayedSeeds.Play(options with { HasLargeFlushes = false, HasApplications = true }, 2)
            .HaveEach(3, RedisCounts.SearchesInOneSlot, RedisCounts.SearchesOfSpreadApplications, RedisCounts.ApplicationChecks);
    }
}
