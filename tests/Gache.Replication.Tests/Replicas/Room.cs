using System.Text;
using Gache.Log;
using Gache.Raft;
using Gache.Replication.Membership;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>A few replicas in one thread. The test controls time, messages and disks, and can tell a history step by step.</summary>
internal sealed class Room : IDisposable
{
    public static readonly LogOptions LogSizes = new()
    {
        SegmentSize = 48 << 10, ZeroAhead = 8 << 10, MaxBatchBytes = 16 << 10, MaxEntryBytes = 8 << 10, MaxConfigurationBytes = 8 << 10, MaxBatchEntries = 64,
    };

    public static readonly RaftOptions CoreSizes = new() { MaxCacheBytes = 8 << 10 };

    public static readonly ReplicaOptions ReplicaSizes = new()
    {
        SnapshotAfterBytes = 32 << 10, KeptBeforeSnapshotBytes = 4 << 10, KeptSampleEvery = 16, ReservedDiskBytes = 0, ChecksumEvery = 64,
    };

    private readonly Queue<(Seat From, ulong Nonce, PeerMessage Message)> onTheWay = new();
    private readonly PriorityQueue<(Seat From, ulong Nonce, PeerMessage Message), (TimeSpan At, long Order)> delayed = new();
    private ulong nonces;
    private long posted;

    public Random Random { get; private init; } = new(1);

    public RaftOptions CoreOptions { get; private init; } = CoreSizes;

    public VirtualTime Time { get; } = new(TimeSpan.FromDays(90));

    public List<Seat> Seats { get; } = [];

    /// <summary>Whether the network loses a message.</summary>
    public Func<Seat, Seat, PeerMessage, bool> Loses { get; set; } = static (_, _, _) => false;

    /// <summary>How long a message of this sender is on its way.</summary>
    public Func<Seat, PeerMessage, TimeSpan> Delay { get; set; } = static (_, _) => TimeSpan.Zero;

    /// <summary>Processes that only answer when their address is probed.</summary>
    public List<PeerIdentity> Strangers { get; } = [];

    /// <summary>Whether a message needs the receiver's present address to arrive. Otherwise all nodes are connected.</summary>
    public bool ReachesOnlyWhereItDials { get; set; }

    /// <summary>Called for every message that is sent, including lost ones.</summary>
    public Action<Seat, PeerMessage> Sent { get; set; } = static (_, _) => { };

    public Seat Leader => Seats.Single(seat => seat.Leads);

    /// <summary>Returns a shard with this many voters. The first one leads.</summary>
    public static Room OfVoters(int count, int seed = 1, uint level = FeatureLevels.Latest, RaftOptions? core = null)
    {
        var room = new Room { Random = new Random(seed), CoreOptions = core ?? CoreSizes };
        Seat first = room.AddSeat();
        first.Found(level: level);
        room.Until("the first leads", () => first.Leads && first.Core.HasCommittedInTerm);
        for (int n = 2; n <= count; n++) room.Join(room.AddSeat());
        room.Until($"{count} vote", () => first.Core.Configuration is { IsJoint: false } all && all.Voters.Length == count && !first.Core.IsConfigurationChanging);
        return room;
    }

    /// <summary>Returns a room whose voters have other options.</summary>
    public static Room With(int voters, ReplicaOptions options, uint level = FeatureLevels.Latest)
    {
        Room room = OfVoters(voters, level: level);
        foreach (Seat seat in room.Seats.ToList())
        {
            seat.Options = options;
            seat.Kill();
            seat.Start();
        }

        room.Until("one leads", () => room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        return room;
    }

    public Seat AddSeat()
    {
        Seats.Add(new Seat(this, $"n{Seats.Count + 1}"));
        return Seats[^1];
    }

    public void Join(Seat seat)
    {
        JoinAnswer answer = Answered(seat.AskToJoin(Leader));
        Assert.Equal((null, JoinRefusal.None), (answer.Refusal, answer.Verdict));
        seat.StartAs(answer);
    }

    public ulong NextNonce() => ++nonces << 32; // far apart, as random ones are

    /// <summary>Advances the time tick by tick, with all that follows from it.</summary>
    public void Tick(int ticks = 1)
    {
        for (int i = 0; i < ticks; i++)
        {
            Time.Advance(ReplicaOptions.Tick);
            foreach (Seat seat in Seats)
            {
                if (seat.IsUp) seat.Tick();
            }

            Settle();
        }
    }

    /// <summary>Advances the time until a condition is true.</summary>
    public void Until(string what, Func<bool> isSo, int withinTicks = 1_000)
    {
        for (int i = 0; !isSo(); i++)
        {
            Assert.True(i < withinTicks, $"timed out after {withinTicks} ticks, waiting until {what}");
            Tick();
        }
    }

    /// <summary>Advances the time until a task has its result.</summary>
    public T Answered<T>(Task<T> answer, int withinTicks = 1_000)
    {
        Until("it is answered", () => answer.IsCompleted, withinTicks);
        return answer.Result;
    }

    /// <summary>Advances the time until all tasks have their results.</summary>
    /// <remarks>
    /// It checks each task, because <see cref="Task.WhenAll(Task[])"/> may need another thread, which can run later than all the ticks.
    /// </remarks>
    public T[] Answered<T>(IReadOnlyList<Task<T>> answers, int withinTicks = 1_000)
    {
        Until("all are answered", () => answers.All(answer => answer.IsCompleted), withinTicks);
        return [.. answers.Select(answer => answer.Result)];
    }

    /// <summary>Delivers all messages and completes all disk work.</summary>
    public void Settle()
    {
        bool more = true;
        while (more)
        {
            more = false;
            foreach (Seat seat in Seats) more |= seat.IsUp && seat.Work();
            while (delayed.TryPeek(out _, out (TimeSpan At, long) due) && due.At <= Time.Now) onTheWay.Enqueue(delayed.Dequeue());
            while (onTheWay.TryDequeue(out (Seat From, ulong Nonce, PeerMessage Message) next))
            {
                more = true;
                Seat? to = Seats.Find(seat => seat.IsUp && seat.Node == next.Message.To);
                if (to is null || Loses(next.From, to, next.Message)) continue;
                if (ReachesOnlyWhereItDials && !next.From.Dials.Contains(new PeerAddress(to.Node, to.RaftAddress))) continue;
                to.Replica.MessageArrived(next.Message, next.From.Node, next.Nonce);
            }
        }
    }

    /// <summary>Writes a key at the leader and waits for the acknowledgement.</summary>
    public void Write(string key, int valueBytes = 16)
    {
        Assert.Null(Answered(Leader.Replica.WriteAsync(Command.EncodeSet(Encoding.UTF8.GetBytes(key), new byte[valueBytes])).AsTask()).Refusal);
    }

    /// <summary>Writes until the seat has a snapshot after <paramref name="index"/> and its log begins after it.</summary>
    public void WriteUntilSnapshotAt(Seat seat, ulong index)
    {
        for (int n = 0; seat.Core.SnapshotIndex <= index || seat.Core.FirstIndex <= index + 1; n++)
        {
            Assert.True(n < 5_000, "no snapshot was taken");
            Write($"k{n % 10}", valueBytes: 400);
        }
    }

    /// <summary>Stops a seat that does not lead. Writes until the leader's log no longer has the next entry for it.</summary>
    public void LeaveBehind(Seat away)
    {
        away.Kill();
        WriteUntilSnapshotAt(Leader, Leader.Core.LastIndex);
    }

    public void Post(Seat from, ulong nonce, PeerMessage message)
    {
        Sent(from, message);
        if (!from.IsUp || from.Identity.Nonce != nonce) return;
        TimeSpan delay = Delay(from, message);
        if (delay > TimeSpan.Zero) delayed.Enqueue((from, nonce, message), (Time.Now + delay, posted++));
        else onTheWay.Enqueue((from, nonce, message));
    }

    public PeerIdentity? WhoIsAt(string raftAddress) =>
        Strangers.Find(stranger => stranger.RaftAddress == raftAddress) ?? Seats.Find(seat => seat.RaftAddress == raftAddress)?.Identity;

    public void Connected(Seat seat)
    {
        foreach (Seat other in Seats.Where(other => other != seat && other.IsUp))
        {
            if (!ReachesOnlyWhereItDials)
            {
                other.Replica.Judge(seat.Identity, other.Node);
                seat.Replica.Judge(other.Identity, seat.Node);
            }

            other.Replica.PeerConnected(seat.Node);
            seat.Replica.PeerConnected(other.Node);
        }
    }

    public void Disconnected(Seat seat)
    {
        foreach (Seat other in Seats.Where(other => other.IsUp)) other.Replica.PeerDisconnected(seat.Node);
    }

    public void Dispose()
    {
        foreach (Seat seat in Seats.Where(seat => seat.IsUp)) seat.Kill();
    }
}
