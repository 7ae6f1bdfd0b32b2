using System.Diagnostics;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

public sealed class ShutdownTests
{
    private static readonly TimeSpan StopBound = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Echo = TimeSpan.FromSeconds(1); // a second signal within this time counts as the first one
    private static readonly TimeSpan SlowClientBound = TimeSpan.FromSeconds(4); // how long a stopping node waits for a slow client

    /// <summary>
    /// An orderly stop must not end any write as "unknown". The node answers the writes that it has taken and refuses later ones.
    /// </summary>
    [Fact]
    public async Task SIGTERM_under_load_fails_no_acknowledged_write_and_hands_over()
    {
        await using Shard shard = await Shard.StartAsync();
        await using var writers = new Writers(shard.Nodes);
        for (int round = 0; round < 3; round++)
        {
            await writers.GoOnAsync();
            Node leader = await shard.LeaderAsync();
            var clock = Stopwatch.StartNew();
            Assert.Equal(0, await leader.StopAsync());
            Assert.True(clock.Elapsed < StopBound, $"the stop took {clock.Elapsed}");
            await writers.GoOnAsync();
            await leader.StartReadyAsync();
        }

        await writers.VerifyAsync(shard);
    }

    /// <summary>Tools that rotate logs send one of these signals, and a supervisor may send any.</summary>
    [Fact]
    public async Task A_single_node_stops_cleanly_and_ignores_signals_that_are_hints_for_other_programs()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await using var writers = new Writers(shard.Nodes);
        await writers.GoOnAsync();
        foreach (UnixSignal signal in (UnixSignal[])[UnixSignal.Hangup, UnixSignal.User1, UnixSignal.User2, UnixSignal.FileTooLarge])
        {
            shard.First.Process.Send(signal);
            await writers.GoOnAsync();
        }

        Assert.Equal(0, await shard.First.StopAsync());
        await shard.First.StartReadyAsync();

        await writers.VerifyAsync(shard);
    }

    /// <summary>A slow client must not delay the shard while the node stops.</summary>
    [Fact]
    public Task A_stopping_leader_hands_over_at_once_though_a_slow_client_holds_a_request_open() =>
        StallMeter.RoundWithDiskAsync(SlowClientBound, async () =>
    {
        await using Shard shard = await Shard.StartAsync(3, Shard.Steady);
        await using var writers = new Writers(shard.Nodes);
        await writers.GoOnAsync();
        Node leader = await shard.LeaderAsync();
        using SlowUpload slow = await SlowUpload.BeginAsync(leader, "slow");

        var clock = Stopwatch.StartNew();
        leader.Process.Send(UnixSignal.Terminate);
        Node next = await Wait.ForAsync("another node accepts a write itself", async () =>
        {
            foreach (Node node in shard.Nodes.Where(node => node != leader))
                if ((await shard.Client.SendAsync(HttpMethod.Post, node.Key("after"), [1])).Status == 200) return node;
            return null;
        });

        TimeLimitException.ThrowIfLonger(clock.Elapsed, SlowClientBound);

        // The answer shows that the slow client outlasted the hand-over.
        string answer = await slow.EndAsync();
        Assert.StartsWith("HTTP/1.1 307", answer, StringComparison.Ordinal);
        Assert.Contains($"Location: {next.Key("slow")}\r\n", answer, StringComparison.Ordinal);
        Assert.Equal(0, await leader.Process.ExitAsync());
        await leader.StartReadyAsync();
        await writers.GoOnAsync();
        Assert.Null(await shard.ReadAsync(next, "slow"));
        await writers.VerifyAsync(shard);
    });

    /// <summary><c>timeout</c> and some other programs send a signal that the terminal has already sent.</summary>
    [Fact]
    public Task A_signal_that_is_sent_twice_at_once_counts_once() => StallMeter.RoundAsync(Echo, async () =>
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        Node node = shard.First;
        using SlowUpload slow = await SlowUpload.BeginAsync(node, "slow");
        var clock = Stopwatch.StartNew();
        node.Process.Send(UnixSignal.Terminate);
        SpinWait.SpinUntil(() => !IsPending(node.Process.Id, UnixSignal.Terminate)); // two pending signals would become one
        node.Process.Send(UnixSignal.Terminate);
        int code = await node.Process.ExitAsync();
        if (code == 128 + 15) TimeLimitException.ThrowIfLonger(clock.Elapsed, Echo);
        Assert.Equal(0, code);
    });

    [Fact]
    public Task A_later_SIGTERM_ends_the_process_at_once() => StallMeter.RoundAsync(SlowClientBound - Echo, async () =>
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        Node node = shard.First;
        using SlowUpload slow = await SlowUpload.BeginAsync(node, "slow");
        var clock = Stopwatch.StartNew();
        node.Process.Send(UnixSignal.Terminate);
        await Wait.UntilAsync("a later signal ends it", () => Task.FromResult(HasEndedAfterSignal(node)));
        int code = await node.Process.ExitAsync();
        if (code == 0) TimeLimitException.ThrowIfLonger(clock.Elapsed, SlowClientBound);
        Assert.Equal(128 + 15, code); // an orderly end waits for the slow client, and has the exit code 0
    });

    private static bool HasEndedAfterSignal(Node node)
    {
        try
        {
            node.Process.Send(UnixSignal.Terminate);
        }
        catch (InvalidOperationException) when (node.Process.HasExited)
        {
            // the signal before has ended it
        }

        return node.Process.HasExited;
    }

    private static bool IsPending(int process, UnixSignal signal)
    {
        string? pending = File.Exists($"/proc/{process}/status") ? File.ReadLines($"/proc/{process}/status").FirstOrDefault(line => line.StartsWith("ShdPnd:", StringComparison.Ordinal)) : null;
        return pending is not null && (Convert.ToUInt64(pending["ShdPnd:".Length..].Trim(), 16) & (1ul << ((int)signal - 1))) != 0;
    }
}
