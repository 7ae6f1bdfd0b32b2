using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Transport;

namespace Gache.Replication.Health;

/// <summary>Measures how fast this follower would commit as the leader, and answers the probes of others. Owned by the step.</summary>
internal sealed class SpeedTester(StepState state, TimeProvider time)
{
    private const int AppendHeadBytes = 256; // so that a probe is never smaller than the append that it stands for

    private readonly RaftCore core = state.Core;
    private readonly ProgressTimer writes = new(time);
    private TimeSpan earlierWrites; // the mean of the last second that had any
    private ulong tests;
    private Test? test;

    /// <summary>The age of a write to the log that is not synced yet; zero if there is none.</summary>
    public TimeSpan PendingWrite => writes.Pending?.Time ?? TimeSpan.Zero;

    /// <summary>The time that a write to the log takes here at present.</summary>
    public TimeSpan DiskTime => Max(earlierWrites, Max(writes.Mean?.Time ?? TimeSpan.Zero, PendingWrite));

    /// <summary>Times the writes to the log. Called at the end of each step.</summary>
    public void Observe() => writes.Observe(core.LastWrite, core.DurableWrite);

    /// <summary>Forgets older writes. Called every second.</summary>
    public void BeginSecond() => earlierWrites = writes.TakeMean()?.Time ?? earlierWrites;

    /// <summary>Begins the test that the leader asks for.</summary>
    /// <param name="request">The leader's request.</param>
    /// <param name="least">The result is not shorter than this.</param>
    public void Begin(SpeedTestMessage request, TimeSpan least)
    {
        long bytes = Math.Min(request.Bytes, SpeedTestMessage.MaxProbeBytes - AppendHeadBytes) + AppendHeadBytes;
        test = new Test(++tests, core.Leader, request.Number, time.GetTimestamp(), Math.Max(1, (double)request.Bytes / bytes), least, []);
        foreach (NodeId voter in core.Configuration.Voters.Where(voter => voter != core.Id && voter != core.Leader))
            state.Transport.Send(new SpeedTestMessage { To = voter, Kind = SpeedTestKind.Probe, Number = test.Number, Bytes = bytes });
    }

    /// <summary>Answers the probe of another member.</summary>
    public void Answer(SpeedTestMessage probe, NodeId from) =>
        state.Transport.Send(new SpeedTestMessage { To = from, Kind = SpeedTestKind.Echo, Number = probe.Number, Time = DiskTime });

    /// <summary>Takes the answer to a probe. Tells the leader a result as soon as a majority has answered, and again if more do.</summary>
    public void Take(SpeedTestMessage echo, NodeId from)
    {
        Configuration members = core.Configuration;
        if (test is null || echo.Number != test.Number || !members.IsVoter(from)) return;
        test.Seconds[from] = (time.GetElapsedTime(test.Since).TotalSeconds * test.Scale) + echo.Time.TotalSeconds;
        int needed = Math.Max(1, members.Voters.Length / 2); // with this node, they are a majority without the leader
        if (test.Seconds.Count < needed) return;
        double seconds = Math.Min(test.Seconds.Values.Order().ElementAt(needed - 1), TimeSpan.SecondsPerDay);
        TimeSpan result = Max(TimeSpan.FromSeconds(seconds), Max(DiskTime, test.Least));
        state.Transport.Send(new SpeedTestMessage { To = test.Leader, Kind = SpeedTestKind.Result, Number = test.Request, Time = result });
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    /// <summary>A test under way.</summary>
    /// <param name="Number">The number of its probes.</param>
    /// <param name="Leader">The leader that asked for it.</param>
    /// <param name="Request">The number of the leader's request.</param>
    /// <param name="Since">When the probes were sent.</param>
    /// <param name="Scale">The bytes that the leader has under way, in units of one probe.</param>
    /// <param name="Least">The least result.</param>
    /// <param name="Seconds">For each voter that has answered, the time until these bytes would be on its disk.</param>
    private sealed record Test(
        ulong Number, NodeId Leader, ulong Request, long Since, double Scale, TimeSpan Least, Dictionary<NodeId, double> Seconds);
}
