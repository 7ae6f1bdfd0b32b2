using System.Globalization;
using Gache.Primitives;
using Gache.Raft;
using Gache.Replication.Membership;
using Gache.Replication.Transport;

namespace Gache.Replication.Health;

/// <summary>Hands leadership over if another voter would be much faster. Owned by the step. See DESIGN.md, "A slow leader".</summary>
internal sealed class SlowLeader(StepState state, KnownPeers peers, Stall stall, LeadershipTransfer transfer, TimeProvider time)
{
    private const long SecondTicks = 100;
    private const long PauseTicks = 5 * SecondTicks; // after a test that found no faster voter
    private const long CalmTicks = 3 * PauseTicks; // so long without a test, the shard was not slow
    private const long RememberTicks = 600 * SecondTicks;
    private const int MuchFaster = 4;
    private const int WinsInARow = 3;

    private static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan HangingSync = TimeSpan.FromSeconds(1);

    private readonly RaftCore core = state.Core;
    private readonly SpeedTester tester = new(state, time);
    private readonly ProgressTimer commits = new(time);
    private readonly Dictionary<NodeId, (ulong LastTest, int Count)> wins = [];
    private (ulong Number, TimeSpan Time, ulong AppliedIndex, long Tick) test; // the last one, with what this leader measured for it
    private TimeSpan bestTime = TimeSpan.MaxValue; // of one second of this term
    private long nextSecondTick;
    private long unreplicatedTick; // when this leader last had entries that no majority had synced
    private HandOver? underWay;
    private HandOver? last;

    /// <summary>The warning for operators after this node has handed over, for ten minutes. Null otherwise.</summary>
    public string? Alarm => last is null ? null : $"this node gave up leadership within the last ten minutes: {last.Why}";

    /// <summary>True for those ten minutes. A successor of lower priority must not hand the lead back meanwhile.</summary>
    public bool WasSlow => last is not null;

    /// <summary>True while a large command makes progress. Its time says nothing about this node: a successor would repeat it.</summary>
    private bool IsExcused => state.IsBusyWithLargeCommand && !stall.IsStalled;

    /// <summary>Forgets earlier leaderships.</summary>
    public void StartLeading()
    {
        commits.Restart();
        ForgetTests();
        (bestTime, nextSecondTick) = (TimeSpan.MaxValue, state.NowTick + SecondTicks);
    }

    /// <summary>Measures disk and commits. Called at the end of each step.</summary>
    public void Observe()
    {
        tester.Observe();
        if (!state.IsLeader) return;
        if (IsExcused) commits.Restart();
        else commits.Observe(core.LastIndex, core.ApplyLimit, core.UncommittedBytes);
        if (core.ReplicatedIndex < core.LastIndex) unreplicatedTick = state.NowTick;
    }

    /// <summary>Does the work that is due by now.</summary>
    public void Tick()
    {
        if (last is not null && state.Since(last.Tick) >= RememberTicks) last = null;
        if (state.NowTick >= nextSecondTick)
        {
            nextSecondTick = state.NowTick + SecondTicks;
            tester.BeginSecond();
            if (state.IsLeader && !IsExcused) TestIfSlow();
        }

        if (underWay is not null) Continue(underWay);
        else if (state.IsLeader && !IsExcused && !transfer.IsUnderWay && !Planted.Is(PlantedFault.SlowLeaderStays))
            underWay = TryHandOver();
    }

    /// <summary>Handles a message of a speed test.</summary>
    public void Take(SpeedTestMessage message, NodeId from)
    {
        switch (message.Kind)
        {
            case SpeedTestKind.Request when from == core.Leader: TakeRequest(message); break;
            case SpeedTestKind.Probe: tester.Answer(message, from); break;
            case SpeedTestKind.Echo: tester.Take(message, from); break;
            case SpeedTestKind.Result when message.Number == test.Number: TakeResult(message.Time, from); break;
        }
    }

    private static string InMilliseconds(TimeSpan span) => string.Create(CultureInfo.InvariantCulture, $"{span.TotalMilliseconds:F0} ms");

    private static bool IsMuchFaster(TimeSpan time, TimeSpan than) => time <= than / MuchFaster;

    private void TestIfSlow()
    {
        Timing? mean = commits.TakeMean();
        if (mean?.Time < bestTime) bestTime = mean.Value.Time;
        if (mean?.Time < Slow) ForgetTests();
        Timing timing = mean ?? commits.Pending ?? new Timing(tester.PendingWrite, 0); // a write without entries holds proposals, too
        if (timing.Time < Slow) return;

        bool wasWon = wins.Values.Any(win => win.LastTest == test.Number);
        if (!wasWon && state.Since(test.Tick) < PauseTicks && timing.Time < 2 * test.Time) return;
        test = (test.Number + 1, timing.Time, state.AppliedIndex, state.NowTick);
        foreach (NodeId voter in core.Configuration.Voters.Where(voter => voter != core.Id))
        {
            state.Transport.Send(new SpeedTestMessage
            {
                To = voter, Kind = SpeedTestKind.Request, Number = test.Number, Bytes = timing.Bytes, Time = bestTime,
            });
        }
    }

    private void ForgetTests()
    {
        wins.Clear();
        test = (test.Number + 1, TimeSpan.Zero, 0, 0);
    }

    private void TakeRequest(SpeedTestMessage request)
    {
        if (state.NoWrites is not null || state.IsLoading || state.IsStopping || transfer.IsUnderWay) return;

        // The slowness may follow the leadership, as a load of clients does. So this node claims to be no faster than it was as the
        // leader, until a successor has been much faster. After a second hand-over, a pause of the load is no proof of that.
        if (last is not null)
        {
            bool hasHelped = IsMuchFaster(request.Time, than: last.Time) && (!last.IsRepeated || state.Since(last.SlowTick) >= CalmTicks);
            last = last with { Time = hasHelped ? TimeSpan.Zero : last.Time, SlowTick = state.NowTick };
        }

        tester.Begin(request, least: last?.Time ?? TimeSpan.Zero);
    }

    private void TakeResult(TimeSpan result, NodeId from)
    {
        if (!IsMuchFaster(result, than: test.Time) && !Planted.Is(PlantedFault.EquallySlowHeirTaken)) return;
        (ulong lastTest, int count) = wins.GetValueOrDefault(from);
        if (lastTest != test.Number) wins[from] = (test.Number, lastTest + 1 == test.Number ? count + 1 : 1);
    }

    private HandOver? TryHandOver()
    {
        // No test is needed if the followers have synced everything, in a fraction of the time that the sync here has run.
        TimeSpan sync = tester.PendingWrite;
        TimeSpan ofFollowers = sync - (state.Since(unreplicatedTick) * ReplicaOptions.Tick);
        bool isAloneBehind = core.ReplicatedIndex == core.LastIndex && core.DurableIndex < core.LastIndex;
        if (sync >= HangingSync && isAloneBehind && IsMuchFaster(ofFollowers, than: sync) && transfer.TryNow())
            return Begin(sync, $"an fsync on this node's disk has run for {InMilliseconds(sync)}. Check the disk");

        if (wins.Count == 0 || FindHeir() is not { IsNone: false } heir) return null;
        wins.Clear();
        if (!stall.IsStalled) transfer.Begin(heir);
        else if (!core.Resign(heir)) return null;
        string cause = tester.DiskTime >= test.Time / 2
            ? "Check this node's disk"
            : "Check this node's network, including large packets (MTU)";
        return Begin(test.Time, $"this node's commits took {InMilliseconds(test.Time)} or more, and node {heir} is much faster. {cause}");
    }

    /// <summary>Returns the voter with the best priority and log of those that have won enough tests and keep up, or none.</summary>
    private NodeId FindHeir()
    {
        int needed = stall.IsStalled ? 1 : WinsInARow;
        return core.Followers
            .Where(follower => wins.GetValueOrDefault(follower.Node) is var win && win.LastTest == test.Number && win.Count >= needed)
            .Where(follower => follower.Match >= test.AppliedIndex && core.Configuration.IsVoter(follower.Node))
            .OrderByDescending(follower => (peers.PriorityOf(follower.Node), follower.Match))
            .FirstOrDefault().Node;
    }

    private HandOver Begin(TimeSpan slowness, string why) =>
        new(state.NowTick, slowness, why, IsRepeated: last is not null, SlowTick: state.NowTick);

    private void Continue(HandOver begun)
    {
        if (state.IsLeader && transfer.IsUnderWay) return;
        underWay = null;
        if (state.IsLeader) return;
        last = begun;
        state.Counters.SlowLeaderHandovers++;
    }

    /// <summary>A hand-over because this node was slow.</summary>
    /// <param name="Tick">When it began.</param>
    /// <param name="Time">How long the commits took. Zero once the hand-over is known to have helped.</param>
    /// <param name="Why">The reason, for operators.</param>
    /// <param name="IsRepeated">True if it followed another one within ten minutes.</param>
    /// <param name="SlowTick">When the shard was last known to be slow.</param>
    private sealed record HandOver(long Tick, TimeSpan Time, string Why, bool IsRepeated, long SlowTick);
}
