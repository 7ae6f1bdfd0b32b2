using System.Text;
using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Slots;
using Gache.Cluster.Tests.Founding;
using Gache.Cluster.Watches;
using Gache.Log;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Proposals;
using Gache.Simulation.Watching;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Cluster.Tests.Watches;

/// <summary>
/// Replicas that apply the writes of a test, with watches at each of them and at nodes that only route. They form one shard unless a test
/// says otherwise. Everything runs in one thread, tick by tick.
/// </summary>
internal sealed class WatchedShard
{
    private readonly Queue<Action> soon = new();
    private ulong views;

    public List<WatchingNode> Nodes { get; } = [];

    /// <summary>The limits of the logs of nodes that are added; null for small ones.</summary>
    public LogOptions? Log { get; set; }

    /// <summary>The number of actions that were handed to other threads and have not run yet.</summary>
    public int Waiting => soon.Count;

    /// <summary>Adds a node.</summary>
    /// <param name="hasReplica">False for a node that only routes.</param>
    /// <param name="maxStoreBytes">The limit of its memory. Its history gets an eighth of it.</param>
    /// <param name="maxInFlightBytes">The limit of the changes that are on their way to its watchers.</param>
    /// <param name="hasClusterPort">Whether it can call other nodes.</param>
    /// <param name="own">The slots of a shard of its own. Null puts it into the shard that has all slots.</param>
    public WatchingNode Add(
        bool hasReplica = true, long maxStoreBytes = 1L << 30, long maxInFlightBytes = WatchBounds.MaxInFlightBytesOfAll, bool hasClusterPort = true, SlotSet? own = null)
    {
        var node = new WatchingNode(this, new NodeId((UInt128)(Nodes.Count + 100)), hasReplica, maxStoreBytes, maxInFlightBytes, hasClusterPort, own);
        Nodes.Add(node);
        Tell();
        return node;
    }

    public void RunSoon(Action action) => soon.Enqueue(action);

    /// <summary>Runs the waiting actions, and those that they add.</summary>
    public void Settle()
    {
        while (true)
        {
            while (soon.TryDequeue(out Action? action)) action();
            foreach (WatchingNode node in Nodes) node.Work();
            if (soon.Count == 0) return;
        }
    }

    public void Pass(TimeSpan time)
    {
        for (int tick = 0; tick < WatchBounds.InTicks(time); tick++)
        {
            foreach (WatchingNode node in Nodes) node.Tick();
            Settle();
        }
    }

    public void Until(string what, Func<bool> isSo)
    {
        for (int tick = 0; !isSo(); tick++)
        {
            Assert.True(tick < 2_400, $"timed out after two minutes, waiting until {what}");
            Pass(ClusterTimes.Tick);
        }
    }

    /// <summary>Waits until a task is complete and returns its result.</summary>
    public T Result<T>(Task<T> task)
    {
        Settle();
        Until("it is answered", () => task.IsCompleted);
        return task.GetAwaiter().GetResult();
    }

    /// <summary>Applies a write at all members.</summary>
    public void Write(string key, string value, params WatchingNode[] nodes)
    {
        foreach (WatchingNode node in nodes) node.Apply(Command.EncodeSet(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value)));
        Settle();
    }

    /// <summary>Tells all nodes the present state by gossip.</summary>
    public void Tell()
    {
        var view = new GossipView(++views, Nodes.Select(node => node.Status.Cluster).FirstOrDefault(cluster => !cluster.IsNone), [.. Nodes.OrderBy(node => node.Node).Select(node => node.View)]);
        foreach (WatchingNode node in Nodes) node.Told = (view, new SlotMap(view));
    }
}

/// <summary>A node of a <see cref="WatchedShard"/>.</summary>
internal sealed class WatchingNode : ICalls
{
    private readonly WatchedShard shard;
    private readonly LoneReplica? lone;
    private readonly ReplicaStatus outside;
    private readonly SlotSet slots;
    private int passed;
    private bool rests;

    public WatchingNode(WatchedShard shard, NodeId node, bool hasReplica, long maxStoreBytes, long maxInFlightBytes, bool hasClusterPort, SlotSet? own)
    {
        (this.shard, Node, slots) = (shard, node, own ?? SlotSet.All);
        byte[]? found = own is null ? null : new SlotsCommand(CommandKind.Found, default, false, own).Encode();

        lone = hasReplica
            ? new LoneReplica(
                found, node, maxStoreBytes, shard.RunSoon, own is null ? default : new ShardId(node.Value), logSizes: shard.Log)
            : null;
        outside = ReplicaStatus.Outside(node, "it only routes", 1);
        Watches = new NodeWatches(new WatchesOptions
        {
            Status = () => Status, Replica = () => lone?.Replica, Run = shard.RunSoon, Rouse = () => rests = false, MaxInFlightBytes = maxInFlightBytes,
            Calls = hasClusterPort ? this : null, Map = hasClusterPort ? () => Told.Map : null, View = hasClusterPort ? () => Told.View : null,
        });
    }

    /// <summary>Passes one tick. An idle node combines several ticks, as <see cref="ClusterNode"/> does.</summary>
    public void Tick()
    {
        if (++passed < 5 && rests) return;
        rests = true; // until the work below wakes it
        Watches.Tick(passed);
        passed = 0;
        rests &= Watches.IsCalm;
    }

    public NodeId Node { get; }

    public NodeWatches Watches { get; }

    public (GossipView View, SlotMap Map) Told { get; set; }

    public bool Leads { get; set; }

    /// <summary>Whether gossip reports the node as alive.</summary>
    public bool IsAlive { get; set; } = true;

    /// <summary>Whether the node answers calls.</summary>
    public bool Answers { get; set; } = true;

    /// <summary>How often it asked other nodes for news.</summary>
    public int AskedForNews { get; private set; }

    /// <summary>How often it asked other nodes for the point to watch from.</summary>
    public int AskedForPoints { get; private set; }

    /// <summary>If not null, calls to other nodes are stored here instead of being sent.</summary>
    public List<Action>? Held { get; set; }

    /// <summary>Whether its replica hears from the leader.</summary>
    public bool Follows { get; set; } = true;

    public ReplicaStatus Status => lone is null
        ? outside
        : lone.Replica.Status with { Role = Leads ? ReplicaRole.Leader : ReplicaRole.Follower, IsLeaderHeard = Follows, Members = [] };

    public NodeView View => new(
        new NodeRecord
        {
            Node = Node, Cluster = Status.Cluster, Shard = Status.Shard, ApiAddress = $"api:{Node}", ClusterAddress = Address, Term = 1,
            Role = lone is null ? NodeRole.Outside : Leads ? NodeRole.Leader : NodeRole.Follower, Slots = Leads ? [.. slots.Ranges.Select(range => new SlotRange(range.First, range.Last, 1))] : [],
        },
        null, IsAlive, default);

    private string Address => $"cluster:{Node}";

    public void Work() => lone?.Work();

    public void Apply(byte[] command)
    {
        Task<WriteAnswer> answer = lone!.Replica.WriteAsync(command).AsTask();
        lone.Work();
        Assert.True(answer.IsCompletedSuccessfully);
        Assert.Null(answer.Result.Refusal);
    }

    /// <summary>Goes on where an earlier watch ended.</summary>
    public WatchStart Begin(string? cursor, string prefix = "") => shard.Result(Watches.BeginAsync(new SimulatedPermit(), WatchFilter.OfPrefix(Encoding.UTF8.GetBytes(prefix)), cursor));

    /// <summary>Starts a watch, from the present state or from a cursor.</summary>
    public Listener Watch(string? cursor = null, bool isSlow = false) => Watch(new Listener { IsSlow = isSlow }, cursor);

    /// <summary>Starts a watch for a client.</summary>
    public Listener Watch(Listener listener, string? cursor = null)
    {
        WatchStart start = Begin(cursor);
        Assert.Equal(WatchRefusal.None, start.Why);
        listener.Watcher = start.Watcher;
        listener.End = start.Watcher!.RunAsync(listener);
        shard.Settle();
        return listener;
    }

    public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
    {
        if (kind == CallKind.WatchNews) AskedForNews++;
        if (kind == CallKind.WatchPoint) AskedForPoints++;
        if (Held is { } held) held.Add(() => Carry(address, kind, body, done));
        else Carry(address, kind, body, done);
    }

    private void Carry(string address, CallKind kind, ReadOnlyMemory<byte> body, Action<CallResult> done)
    {
        WatchingNode? there = shard.Nodes.Find(node => node.Address == address);
        if (there is not { Answers: true } || !there.Watches.TryHandle(kind, body, answer => done(new CallResult(CallOutcome.Answered, answer.ToArray(), ""))))
            done(new CallResult(CallOutcome.NotSent, default, "it is silent"));
    }
}

/// <summary>A client that records the changes it gets.</summary>
internal sealed class Listener : IWatchSink
{
    private TaskCompletionSource<bool>? stuck;
    private WatchBatch? taking;
    private int piecesLeft;

    /// <summary>The keys. A plus marks those after which more was to follow.</summary>
    public List<string> Told { get; } = [];

    public List<string> Cursors { get; } = [];

    public string Cursor { get; private set; } = "";

    /// <summary>Whether it takes changes only after it was given up.</summary>
    public bool IsSlow { get; init; }

    /// <summary>The number of pieces in which it takes changes, one with each <see cref="TakePiece"/>. 0 means all at once.</summary>
    public int Pieces { get; set; }

    /// <summary>Whether it does not even take progress messages.</summary>
    public bool IsStuckAtProgress { get; init; }

    /// <summary>Whether the sender does not notice that the client was given up.</summary>
    public bool KeepsSending { get; init; }

    /// <summary>The time since its connection last sent something; null if it does not know.</summary>
    public TimeSpan? SinceSent { get; set; }

    public int Aborts { get; private set; }

    public bool IsAborted => Aborts > 0;

    public Watcher? Watcher { get; set; }

    public WatchEnd? Why { get; private set; }

    public Task<WatchEnd>? End { get; set; }

    public ValueTask<bool> ReadyAsync(string cursor)
    {
        Cursor = cursor;
        return new(true);
    }

    public ValueTask<bool> SendAsync(WatchBatch batch)
    {
        if (IsSlow) return Stuck();
        if (Pieces > 0)
        {
            (taking, piecesLeft) = (batch, Pieces);
            return Stuck();
        }

        Take(batch);
        return new(true);
    }

    /// <summary>Takes the next piece of the present change, if there is one.</summary>
    public void TakePiece()
    {
        if (taking is not { } batch) return;
        batch.NoteTaken();
        if (--piecesLeft > 0) return;
        Take(batch);
        taking = null;
        stuck!.TrySetResult(true);
    }

    private ValueTask<bool> Stuck()
    {
        stuck = new TaskCompletionSource<bool>();
        return new(stuck.Task);
    }

    private void Take(WatchBatch batch)
    {
        while (batch.TryTake(out WatchedChange change, out string? cursor))
        {
            Told.Add(Encoding.UTF8.GetString(change.Key) + (batch.HasMore ? "+" : ""));
            Cursors.Add(cursor);
            Cursor = cursor;
        }
    }

    public ValueTask<bool> ProgressAsync(string cursor) => IsStuckAtProgress ? Stuck() : ReadyAsync(cursor);

    public ValueTask CloseAsync(WatchEnd why, string cursor)
    {
        (Why, Cursor) = (why, cursor);
        return default;
    }

    public TimeSpan? SinceProgress() => SinceSent;

    public void Abort()
    {
        Aborts++;
        if (!KeepsSending) stuck?.TrySetResult(false);
    }
}
