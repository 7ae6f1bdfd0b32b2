using Gache.Simulation.Redis;
using Gache.Simulation.Workload;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Plain writes, rehearsals, long requests, evictions, expiry and moves compete at a leader. None starves another.</summary>
public class FairnessSeedsTests
{
    /// <summary>One shard with a full cache, whose batches are so small that one rehearsal can fill them.</summary>
    internal static WorldOptions Options { get; } = new()
    {
        Duration = TimeSpan.FromSeconds(20),
        OwnKeysClients = 0,
        Replica = CacheWrites.SmallReplica() with { MaxBatchBytes = 2 << 10 },
        Workload = new WorkloadOptions { Clients = 1 },
        Features = Features.Contenders,
    };

    [Theory]
    [InlineData(false)]
    [ThoroughData(true)]
    public void No_seed_starves_a_request(bool hasShards)
    {
        WorldOptions options = hasShards ? Options with { Shards = 2, Workload = new() { Clients = 1, Keys = 16, Tags = 4 } } : Options;
        PlayedSeeds.Play(options, defaultCount: hasShards ? 1ul : 2ul).HaveEach(200, nameof(Contenders));
    }
}
