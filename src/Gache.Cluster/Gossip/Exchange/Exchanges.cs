using System.Collections.Concurrent;
using Gache.Cluster.Calls;
using Gache.Cluster.Gossip.Nodes;
using Gache.Cluster.Gossip.Peers;
using Gache.Cluster.Gossip.Wire;
using Gache.Primitives;

namespace Gache.Cluster.Gossip.Exchange;

/// <summary>The calls that this node makes: when, to which node, and what happens with the results. An error ends one exchange, never the loop.</summary>
internal sealed class Exchanges(
    GossipOptions options, ICalls calls, NodeTable table, Reconciler reconciler, Rumors rumors, PeerBook book,
    PeerChoice choice, GossipCounters counters, ClusterSearch search, Alarms alarms, Func<GossipHeader, bool> isOfOurs)
{
    /// <summary>The most live peers that are asked in one round.</summary>
    private const int MostPerRound = 3;

    /// <summary>
    /// One more peer is asked in a round for every this many live ones. With fewer live peers, one is asked every other round. Among few
    /// nodes a change spreads fast enough, and each exchange wakes two nodes.
    /// </summary>
    private const int LiveForOneMore = 16;

    /// <summary>For this long after a change, as many peers are asked as in a large cluster.</summary>
    private static readonly TimeSpan BusyFor = TimeSpan.FromSeconds(5);

    /// <summary>The most exchanges at once. A dead address takes a second each time.</summary>
    private const int MaxUnderWay = 16;

    /// <summary>The most pushes at once.</summary>
    private const int MaxPushes = 64;

    private readonly ConcurrentQueue<Ended> ended = new();
    private readonly HashSet<string> underWay = [];
    private readonly ByteWriter writer = new();
    private int pushes;
    private Roster? seenRoster;
    private TimeSpan busyUntil;
    private TimeSpan nextLive;
    private int livesThisRound;

    /// <summary>True if more peers are asked than in a quiet cluster: this node is alone or seeks its cluster, or something has just changed.</summary>
    public bool IsBusy { get; private set; } = true;

    /// <summary>
    /// Starts the exchanges that are due. The peers of a round are asked one after another, so that news from one can reach the next.
    /// </summary>
    public void Begin(TimeSpan now)
    {
        int live = choice.LiveCount;
        bool isAlone = live == 0;
        bool seeksCluster = table.Cluster.IsNone; // a live neighbour may seek one too, so the members are asked until they know
        if (!ReferenceEquals(table.Roster, seenRoster)) (seenRoster, busyUntil) = (table.Roster, now + BusyFor);

        // A node that is alone must find others soon, and changes must be known soon.
        IsBusy = isAlone || seeksCluster || now < busyUntil;
        int perRound = IsBusy ? MostPerRound : Math.Min(MostPerRound, 1 + (live / LiveForOneMore));
        TimeSpan every = IsBusy || live >= LiveForOneMore ? options.Round / perRound : options.Round * 2;
        if (now - nextLive > options.Round) nextLive = now; // do not catch up after a pause
        for (; nextLive <= now; nextLive += every)
        {
            if (choice.NextLive() is { } peer) Begin(peer.Record!.ClusterAddress, peer.Id);
            if (isAlone || seeksCluster) BeginLost(seeksCluster ? null : choice.LiveAddresses(), options.Round, options.Round, now);
            if (++livesThisRound < perRound) continue;
            livesThisRound = 0;
            if (choice.SometimesDead() is { } dead) Begin(dead.Record!.ClusterAddress, dead.Id);
            if (!isAlone && !seeksCluster) BeginLost(choice.LiveAddresses(), options.TryLostEvery, options.TryUnmetEvery, now);
        }
    }

    /// <summary>Pushes what changed, if a push is due.</summary>
    public void Push(TimeSpan now)
    {
        if (!rumors.IsDue(now)) return;
        IReadOnlyList<KnownNode> changed = rumors.Take(table, now, options.PushEvery);
        if (changed.Count == 0) return;
        byte[] body = Bytes(reconciler.Push(changed, now).Write);
        foreach (KnownNode peer in choice.SomeLive(Rumors.Fanout))
        {
            if (pushes >= MaxPushes) break;
            pushes++;
            counters.Pushes++;
            Call(peer.Record!.ClusterAddress, peer.Id, CallKind.GossipDelta, body, Ended.Push);
        }
    }

    /// <summary>Processes the calls that have ended.</summary>
    public void TakeEnded(TimeSpan now)
    {
        while (ended.TryDequeue(out Ended? end))
        {
            if (end.IsPush) pushes--;
            else underWay.Remove(end.Address);
            if (end.Result.Outcome == CallOutcome.Answered)
            {
                counters.BytesReceived += end.Result.Body.Length;
                if (end.Question is { } question) TakeAnswer(end, question, now);
                else TakeDelta(end.Result.Body.Span, now);
                continue;
            }

            counters.Failures++;
            if (end.Result.Cluster.IsNone) search.Missed(end.Address, end.Result.Detail);
            else TakeCluster(end.Address, end.Result.Cluster, now);
        }
    }

    /// <summary>Notes the cluster of a node that refused a call.</summary>
    private void TakeCluster(string address, ClusterId cluster, TimeSpan now)
    {
        search.Heard(address, cluster);
        if (table.Cluster.IsNone || table.Cluster == cluster || !book.Sought.Contains(address)) return;
        alarms.Raise(
            GossipAlarmKind.AnotherCluster,
            $"the node at {address} belongs to cluster {cluster}, but this node belongs to {table.Cluster}, and two clusters never merge. "
            + "Correct the addresses in --add-to or --raft-join. If this shard was created without --add-to by mistake, "
            + "stop its nodes, and move their data directories away. Keep those directories if clients have written to this shard",
            now);
    }

    private void BeginLost(IReadOnlySet<string>? live, TimeSpan every, TimeSpan unmetEvery, TimeSpan now)
    {
        if (book.Next(live, every, unmetEvery, options.TryLostEvery, now) is { } address) Begin(address, default);
    }

    private void Begin(string address, NodeId peer)
    {
        if (underWay.Count >= MaxUnderWay || !underWay.Add(address)) return;
        counters.Exchanges++;
        DigestQuestion question = reconciler.Ask();
        Call(address, peer, CallKind.GossipDigest, Bytes(question.Write), new Ended(false, "", question, table.Roster, default));
    }

    private void TakeAnswer(Ended end, DigestQuestion question, TimeSpan now)
    {
        if (DigestAnswer.TryRead(end.Result.Body.Span) is not { } answer)
        {
            counters.Ignored++;
            return;
        }

        if (answer.Header.Sender == options.Node)
        {
            book.LedHere(end.Address);
            search.Missed(end.Address, "this node itself");
            return;
        }

        book.HasAnswered(end.Address);
        search.Heard(end.Address, answer.Header.Cluster);
        if (!isOfOurs(answer.Header) || reconciler.TakeAnswer(end.Roster!, question, answer, now) is not { } delta) return;
        underWay.Add(end.Address);
        // Name the receiver: the node that gave the answer must get the rest.
        Call(end.Address, answer.Header.Sender, CallKind.GossipDelta, Bytes(delta.Write), Ended.Delta);
    }

    private void TakeDelta(ReadOnlySpan<byte> body, TimeSpan now)
    {
        if (Delta.TryRead(body) is { } delta && isOfOurs(delta.Header)) reconciler.Take(delta, now);
        else counters.Ignored++;
    }

    private void Call(string address, NodeId peer, CallKind kind, byte[] body, Ended end)
    {
        counters.BytesSent += body.Length;
        calls.Call(address, peer, kind, body, options.AnswerWithin, result =>
        {
            ended.Enqueue(end with { Address = address, Result = result });
            options.Wake();
        });
    }

    private byte[] Bytes(Action<ByteWriter> write)
    {
        writer.ClearAndTrim(GossipLimits.MaxFrameBytes);
        write(writer);
        return writer.Written.ToArray();
    }

    /// <summary>A call that has ended, with its subject.</summary>
    private sealed record Ended(bool IsPush, string Address, DigestQuestion? Question, Roster? Roster, CallResult Result)
    {
        public static readonly Ended Push = new(true, "", null, null, default);
        public static readonly Ended Delta = new(false, "", null, null, default);
    }
}
