using System.Net;
using System.Net.Sockets;
using Gache.EndToEnd.Locking;
using Gache.Examples;

namespace Gache.EndToEnd.Examples;

/// <summary>Checks the lease of <c>examples/</c> with a clock that jumps, as after a machine wakes up.</summary>
public sealed class LeaseTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromMinutes(10);

    [Fact]
    public async Task A_lease_is_lost_as_soon_as_the_machine_wakes_up_too_late()
    {
        await using LockNode node = await LockNode.StartAsync();
        using var gache = new GacheClient([node.At]);
        var clock = new SleepingClock();
        Lease? lease = await Lease.TakeAsync(gache, "a", "me", Ttl, TimeSpan.FromSeconds(1), TestContext.Current.CancellationToken, clock);
        Assert.True(lease is { IsGood: true });
        var toldToEnd = new TaskCompletionSource();
        Task<int?> held = lease.HoldAsync(async end =>
        {
            end.Register(toldToEnd.SetResult);
            clock.Sleep(Ttl);
            await toldToEnd.Task.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
            return 0;
        }, TestContext.Current.CancellationToken);
        Assert.Null(await held);
        Assert.False(lease.IsGood);
    }

    /// <summary>Each renewal has only a second. If all of them asked a node that hangs, the lease would be lost.</summary>
    [Fact]
    public async Task After_a_call_without_an_answer_the_next_one_asks_another_node()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using LockNode node = await LockNode.StartAsync();
        using var gache = new GacheClient([silent.LocalEndpoint.ToString()!, node.At]);
        using var soon = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => gache.AskAsync(HttpMethod.Get, "a", cancel: soon.Token));
        Assert.Equal(404, (await gache.AskAsync(HttpMethod.Get, "a", cancel: TestContext.Current.CancellationToken)).Status);
    }

    private sealed class SleepingClock : TimeProvider
    {
        private TimeSpan asleep;

        public override long GetTimestamp() => BootTime.Instance.GetTimestamp() + (long)asleep.TotalMilliseconds;

        public override long TimestampFrequency => BootTime.Instance.TimestampFrequency;

        public void Sleep(TimeSpan time) => asleep += time;
    }
}
