using Gache.Archive;
using Gache.Cli.Past;
using Gache.Primitives;
using Gache.Replication.Past;
using Xunit;

namespace Gache.Cli.Tests.Past;

/// <summary>P16: a moment that cannot be had is refused, and the refusal hides no moment that can be had.</summary>
public sealed class PastRunTests
{
    [Theory]
    [InlineData(PastFault.Undated, "from 1000. If other shards had slots at that time, you may need a later restore point")]
    [InlineData(PastFault.OutOfReach, "from 2000")]
    public async Task A_shorter_past_is_the_limit_only_if_its_shard_existed_before(PastFault fault, string named)
    {
        var moment = new TypedMoment(DateTimeOffset.UnixEpoch, new Dictionary<string, ulong>());
        var run = new PastRun(moment, TimeProvider.System, static _ => { }, static _ => { });
        BackupFailedException refusal = await Assert.ThrowsAsync<BackupFailedException>(() => run.WriteAsync(
            [new ShortPast(fault, 2_000), new ShortPast(fault, 1_000)], static _ => default, TestContext.Current.CancellationToken));
        Assert.Contains(named, refusal.Message, StringComparison.Ordinal);
    }

    private sealed class ShortPast(PastFault fault, ulong earliest) : IPastShard
    {
        public ShardId Id => new(earliest);

        public ClusterId Cluster => default;

        public bool HasSlots => true;

        public IReadOnlyList<string> MembersFor(PastMoment moment) => ["member"];

        public Task<bool> ReadAsync(string member, PastMoment moment, Func<ReadOnlyMemory<byte>, bool> take, CancellationToken stop) =>
            throw new PastRefusedException(fault, $"from {earliest}", earliest);
    }
}
