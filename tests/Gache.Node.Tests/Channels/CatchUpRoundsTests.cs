using Gache.Cluster.Tests.Calls;
using Gache.Node.Channels;
using Gache.Node.Requests;
using Gache.Replication.History;
using Xunit;

namespace Gache.Node.Tests.Channels;

/// <summary>A silent shard delays a subscriber's <c>PING</c> only briefly, whenever it falls silent.</summary>
public sealed class CatchUpRoundsTests
{
    [Theory]
    [InlineData(false, 500)]
    [InlineData(true, 3_000)]
    public async Task Only_the_first_client_waits_long_for_a_silent_shard(bool hasAnswered, int firstMilliseconds)
    {
        var time = new ManualTime();
        var rounds = new CatchUpRounds(
            new Router(time, static next => next(), TimeSpan.FromSeconds(6)),
            () => hasAnswered ? Task.FromResult<SlotPlace[]?>([]) : new TaskCompletionSource<SlotPlace[]?>().Task,
            static _ => new TaskCompletionSource<bool>().Task);

        Assert.Equal([firstMilliseconds, 100, 100], await Task.Run(() => (int[])[Wait(), Wait(), Wait()]));

        int Wait()
        {
            int waited = 0;
            for (Task joined = rounds.JoinAsync(); !joined.IsCompleted; waited += 100) time.Advance(TimeSpan.FromMilliseconds(100));
            return waited;
        }
    }
}
