using Gache.Lifecycle.Bootstrap;
using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Gache.Replication.Transport;
using Gache.Simulation.Files;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Lifecycle.Tests.Bootstrap;

public sealed class ShardSeekerTests
{
    private static readonly PeerIdentity Self = new(new NodeId(1), default, default, 5, "n1:7000", "n1:8000");

    private static readonly PeerIdentity Stranger = new(new NodeId(3), new ShardId(9), new ClusterId(4), 6, "n3:7000", "n3:8000");

    private readonly SteppedTime time = new();
    private readonly DataFolder folder;
    private readonly ShardSeeker seeker;

    public ShardSeekerTests()
    {
        var options = new ShardNodeOptions
        {
            Folder = "/data", RaftAddress = Self.RaftAddress, ApiAddress = Self.ApiAddress, JoinAddresses = ["n2:8000"], Time = time,
            Files = new SimulatedFileSystem(new Random(1)),
            Transport = (_, _) => throw new InvalidOperationException(), JoinClient = null!, Loggers = NullLoggerFactory.Instance,
        };
        folder = new DataFolder(options.Files, options.Folder);
        seeker = new ShardSeeker(options, folder, new WaitingReason(time, NullLogger.Instance), NullLogger.Instance);
    }

    [Fact]
    public void A_node_agrees_to_one_founding_only()
    {
        var wanted = new FoundingConsent(new ShardId(7), new NodeId(2), "n2:8000");
        Assert.Equal(wanted, seeker.Agree(wanted, () => Report(null)).Consent);
        Assert.Equal(wanted, folder.ReadConsent());
        Assert.Equal(wanted, seeker.Agree(wanted with { Shard = new ShardId(8) }, () => Report(null)).Consent);
    }

    [Fact]
    public void A_node_that_objects_or_belonged_to_a_shard_agrees_to_nothing()
    {
        var wanted = new FoundingConsent(new ShardId(7), new NodeId(2), "n2:8000");
        Assert.Null(seeker.Agree(wanted, () => Report(seeker.Objection)).Consent); // it has just started
        seeker.NoteShard();
        Assert.Null(seeker.Agree(wanted, () => Report(seeker.Objection)).Consent);
    }

    [Fact]
    public async Task No_shard_is_founded_at_an_address_that_a_member_of_another_shard_calls()
    {
        Task<FolderIdentity?> founding = seeker.BootstrapAsync(Self, TestContext.Current.CancellationToken);
        seeker.Meet(Stranger, new NodeId(8));
        Assert.Null(await EndAsync(founding));
        Assert.Null(folder.ReadIdentity());
    }

    /// <summary>The calls of an existing shard arrived during the pause, but nobody has read them yet.</summary>
    [Fact]
    public async Task A_node_that_stood_still_while_it_listened_listens_again()
    {
        Task<FolderIdentity?> founding = seeker.BootstrapAsync(Self, TestContext.Current.CancellationToken);
        time.Advance(10 * ShardSeeker.Listen);
        while (!founding.IsCompleted && !time.IsAwaited) await Task.Yield();
        seeker.Meet(Stranger, new NodeId(8));
        Assert.Null(await EndAsync(founding));
        Assert.Null(folder.ReadIdentity());
    }

    /// <summary>On a machine that is always busy it must not listen for ever.</summary>
    [Fact]
    public async Task A_node_that_is_always_late_founds_its_shard_in_the_end()
    {
        Task<FolderIdentity?> founding = seeker.BootstrapAsync(Self, TestContext.Current.CancellationToken);
        Assert.NotNull(await EndAsync(founding, TimeSpan.FromSeconds(1)));
    }

    private async Task<FolderIdentity?> EndAsync(Task<FolderIdentity?> founding, TimeSpan? step = null)
    {
        for (int steps = 0; !founding.IsCompleted; steps++)
        {
            Assert.True(steps < 200, "it listens for too long");
            time.Advance(step ?? TimeSpan.FromMilliseconds(50));
            while (!founding.IsCompleted && !time.IsAwaited) await Task.Yield();
        }

        return await founding;
    }

    private FolderReport Report(string? objection) =>
        new(Self.Node, Self.ApiAddress, seeker.SignOfShard is null, default, "n2:8000") { Objection = objection, Consent = seeker.Consent };
}
