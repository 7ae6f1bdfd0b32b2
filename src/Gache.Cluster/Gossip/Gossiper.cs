using Gache.Cluster.Calls;
using Gache.Cluster.Gossip.Exchange;
using Gache.Cluster.Gossip.Nodes;
using Gache.Cluster.Gossip.Peers;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Gossip.Wire;
using Gache.Primitives;

namespace Gache.Cluster.Gossip;

/// <summary>The result of an operator's request to forget a node.</summary>
public enum ForgetOutcome
{
    /// <summary>The record is gone here, and will be gone everywhere.</summary>
    Forgotten,

    /// <summary>No such node is known.</summary>
    Unknown,

    /// <summary>The node is alive, or is this node itself. It would only come back.</summary>
    IsAlive,
}

/// <summary>Spreads one record for each node through the cluster, and says which nodes are alive. One owner calls all methods, one at a time. Only
/// <see cref="View"/> and <see cref="Counters"/> may be read by others. It uses no clock, thread, socket or disk except those that are passed
/// in.</summary>
public sealed class Gossiper
{
    /// <summary>How long to wait for a node that is known but not heard. After this time the node is down or has another name.</summary>
    private static readonly TimeSpan LongestAwaited = TimeSpan.FromSeconds(5);

    /// <summary>How long a node may take to hear of the other shards after its start. Then the shards that it only remembers are lost.</summary>
    private static readonly TimeSpan LongestUnheard = TimeSpan.FromSeconds(30);

    private readonly GossipOptions options;
    private readonly TimeProvider time;
    private readonly long startedAt;
    private readonly NodeTable table;
    private readonly OwnNode own;
    private readonly PeerBook book;
    private readonly IPeerStore saved;
    private readonly ClusterSearch search;
    private readonly Rumors rumors = new();
    private readonly Reconciler reconciler;
    private readonly Exchanges exchanges;
    private readonly Alarms alarms = new();
    private readonly ByteWriter writer = new();
    private volatile GossipView view;
    private TimeSpan lastTick;
    private bool wasLate;
    private bool isTelling;
    private volatile bool tellsLost;
    private bool mayLeave; // the cluster is only remembered, and a member may know better
    private string[] awaited; // cluster addresses; empty once all were heard of, or after `LongestAwaited`

    /// <summary>Starts a new life of this node. Saves a new generation before it returns, so call this before the node listens.</summary>
    /// <param name="first">The node's own record. Generation and version are set here.</param>
    /// <param name="options">The node's identity and its seeds.</param>
    /// <param name="calls">Calls to other nodes.</param>
    /// <param name="time">The clock.</param>
    /// <param name="random">The source of randomness. Only the owner may use it.</param>
    /// <param name="saved">The state that survives a restart.</param>
    /// <exception cref="ArgumentException"><paramref name="first"/> is not a valid record of this node.</exception>
    public Gossiper(NodeRecord first, GossipOptions options, ICalls calls, TimeProvider time, Random random, IPeerStore saved)
    {
        (this.options, this.time, this.saved, startedAt) = (options, time, saved, time.GetTimestamp());
        table = new NodeTable(options, time);
        own = new OwnNode(first, options, table, saved, time, alarms);
        book = new PeerBook(first.ClusterAddress, options.Seeds, saved);
        search = new ClusterSearch(first.ClusterAddress, options.Seeds, saved);
        if (table.Cluster.IsNone) table.Enter(options.Cluster);
        reconciler = new Reconciler(table, own, rumors, book, time, random);
        exchanges = new Exchanges(
            options, calls, table, reconciler, rumors, book, new PeerChoice(table, random), Counters, search, alarms, IsOfOurs);
        Search(TimeSpan.Zero);
        view = table.Picture(0);
        awaited = [.. book.Others];
        tellsLost = !book.RemembersShards;
    }

    /// <summary>Raised for each new view, on the owner's thread.</summary>
    public event Action<GossipView>? ViewChanged;

    /// <summary>Raised on the owner's thread for events that an operator should know.</summary>
    public event Action<GossipAlarm>? AlarmRaised
    {
        add => alarms.Raised += value;
        remove => alarms.Raised -= value;
    }

    /// <summary>The present view. Any thread may read it.</summary>
    public GossipView View => view;

    /// <summary>
    /// True if this node has just started and knows of others that it has not heard of since. Nodes that are missing in <see cref="View"/>
    /// may appear soon.
    /// </summary>
    public bool AwaitsOthers => awaited.Length > 0;

    /// <summary>True if <see cref="View"/> has lost shards, too. After a restart that takes half a minute: shards that are only remembered may be alive.</summary>
    public bool TellsLost => tellsLost;

    /// <summary>True if nothing has to be pushed, found or waited for. <see cref="Tick"/> may then come five times less often.</summary>
    public bool IsCalm => rumors.IsEmpty && !exchanges.IsBusy && !AwaitsOthers;

    /// <summary>This node's own record. The starting point for an <see cref="Update"/>.</summary>
    public NodeRecord Own => own.Record;

    /// <summary>Describes problems at the seeds' addresses that an operator should know. Empty if there are none.</summary>
    public string SearchWords => search.Words(table.Cluster, !own.Record.Cluster.IsNone);

    /// <summary>The counters of this object. Any thread may read them.</summary>
    public GossipCounters Counters { get; } = new();

    private TimeSpan Now => time.GetElapsedTime(startedAt);

    /// <summary>
    /// Does the work that is due. Call it about every 50 ms, unless <see cref="IsCalm"/>. After a single late call no node is marked as unreachable.
    /// </summary>
    public void Tick()
    {
        TimeSpan now = Now;
        bool isLate = now - lastTick > options.LateTick;
        if (isLate) table.Excuse(now - lastTick - options.LateTick, now);
        lastTick = now;
        exchanges.TakeEnded(now);
        Search(now);
        if (own.Tick(now)) rumors.Add(options.Node);
        // One late tick means a pause. Ticks that are always late mean a slow machine, which must still notice that a node died.
        if (!isLate || wasLate) table.Judge(now);
        wasLate = isLate;
        exchanges.Begin(now);
        exchanges.Push(now);
        book.Refresh(table.Nodes.Where(node => node.IsAlive), table.Own.Id, time.GetUtcNow(), now);
        if (!tellsLost && now > LongestUnheard)
        {
            tellsLost = true;
            if (book.Lost(view).Count > 0) table.HasChanged = true;
        }

        Tell();
    }

    /// <summary>Processes the answers that have come. Call it when <see cref="GossipOptions.Wake"/> says so, or leave it to the next tick.</summary>
    public void TakeResults()
    {
        TimeSpan now = Now;
        exchanges.TakeEnded(now);
        exchanges.Push(now);
        Tell();
    }

    /// <summary>Changes this node's own record. Pushes it to some peers at once, or with the next push if one has just gone out.</summary>
    /// <param name="said">The whole record: <see cref="Own"/> with the changed members. Generation and version are set here.</param>
    /// <exception cref="ArgumentException">It is not a valid record of this node.</exception>
    public void Update(NodeRecord said)
    {
        if (!own.Update(said)) return;
        rumors.Add(options.Node);
        exchanges.Push(Now);
        Tell();
    }

    /// <summary>
    /// Returns <see cref="View"/> with all silent shards that this node remembers, also while <see cref="TellsLost"/> is false. For a node that must
    /// not wait, and that is safe if it takes a live shard for a lost one.
    /// </summary>
    public GossipView Recall() => view.With(book.Lost(view, isLeaderNeeded: true), []);

    /// <summary>Sets further addresses at which there are nodes of this cluster that gossip does not know. They are tried as well.</summary>
    /// <param name="addresses">All such addresses. They replace the earlier ones. None may belong to a node that <see cref="View"/> has.</param>
    public void Seek(IReadOnlyList<string> addresses) => book.Sought = addresses;

    /// <summary>Sets the load figures of this node. May be called at any rate. They are sent every five seconds, or when health changes.</summary>
    public void UpdateLoad(LoadRecord load) => own.UpdateLoad(load);

    /// <summary>Handles a call of kind <see cref="CallKind.GossipDigest"/> or <see cref="CallKind.GossipDelta"/>. Never throws, whatever the bytes are.</summary>
    /// <returns>The answer. Null for a message that no node of this version and cluster would send; it gets no answer.</returns>
    public byte[]? Handle(Caller from, CallKind kind, ReadOnlySpan<byte> body)
    {
        TimeSpan now = Now;
        Counters.BytesReceived += body.Length;
        if (from.Node == options.Node && from.ProcessNonce != options.ProcessNonce)
        {
            own.SeenAnotherProcess(from.ProcessNonce, now);
            return null;
        }

        writer.ClearAndTrim(GossipLimits.MaxFrameBytes);
        bool isTaken = kind switch
        {
            CallKind.GossipDigest => TakeDigest(from, body, now),
            CallKind.GossipDelta => TakeDelta(from, body, now),
            _ => false,
        };
        exchanges.Push(now);
        Tell();
        if (!isTaken)
        {
            Counters.Ignored++;
            return null;
        }

        Counters.BytesSent += writer.Length;
        return writer.Written.ToArray();
    }

    /// <summary>Deletes the record of a node that is gone for good, here and everywhere. Also removes it from the peers that are tried again and again.</summary>
    /// <remarks>A node that is alive after all takes a higher generation and is back.</remarks>
    public ForgetOutcome Forget(NodeId node)
    {
        if (!table.TryGet(node, out KnownNode? known) || known.IsForgotten)
        {
            if (book.Forget(node, Now) is not { } peer) return ForgetOutcome.Unknown;
            if (peer.Record is { } last) Spread(new RecordEntry(node, last.Generation, RecordEntry.Forgotten, 0, 0, [])); // others remember it too
            return ForgetOutcome.Forgotten;
        }

        if (known.IsAlive) return ForgetOutcome.IsAlive;
        book.Forget(node, Now);
        Spread(new RecordEntry(node, known.Generation, RecordEntry.Forgotten, 0, 0, []));
        return ForgetOutcome.Forgotten;
    }

    private void Spread(RecordEntry news)
    {
        TimeSpan now = Now;
        if (!table.Put(news, now)) return;
        rumors.Add(news.Node);
        exchanges.Push(now);
        Tell();
    }

    private bool TakeDigest(Caller from, ReadOnlySpan<byte> body, TimeSpan now)
    {
        if (DigestQuestion.TryRead(body) is not { } question || question.Header.Sender != from.Node || !IsOfOurs(question.Header)) return false;
        reconciler.Answer(question, now).Write(writer);
        return true;
    }

    private bool TakeDelta(Caller from, ReadOnlySpan<byte> body, TimeSpan now)
    {
        if (Delta.TryRead(body) is not { } delta || delta.Header.Sender != from.Node || !IsOfOurs(delta.Header)) return false;
        reconciler.Take(delta, now);
        reconciler.AnswerWants(delta, now).Write(writer);
        return true;
    }

    /// <summary>
    /// Returns true if a message may be taken. Two clusters never merge, and a node that looks for its cluster takes no records before it has found
    /// it.
    /// </summary>
    private bool IsOfOurs(GossipHeader header)
    {
        if (table.Cluster.IsNone && Planted.Is(PlantedFault.FirstCallerJoined)) table.Enter(header.Cluster);
        if (header.Cluster.IsNone || header.Cluster == table.Cluster) return true;
        if (mayLeave || table.Cluster.IsNone) Search(Now);
        if (header.Cluster == table.Cluster) return true;
        if (table.Cluster.IsNone) return false;
        alarms.Raise(GossipAlarmKind.AnotherCluster,
            $"ignoring node {header.Sender}: it belongs to cluster {header.Cluster}, but this node belongs to {table.Cluster}", Now);
        return false;
    }

    /// <summary>Decides which cluster the node belongs to, while neither its folder nor a member has said so.</summary>
    private void Search(TimeSpan now)
    {
        if (own.Record.Cluster.IsNone && options.Cluster.IsNone && (table.Cluster.IsNone || mayLeave) && search.Found(now) is { IsNone: false } found)
        {
            mayLeave = !search.IsProven;
            table.Enter(found);
        }

        if (!table.Cluster.IsNone && (table.Cluster != saved.ReadCluster() || !options.Seeds.SequenceEqual(saved.ReadMembers()))) saved.SaveCluster(table.Cluster, options.Seeds);
    }

    private bool HasRecordsOfAllAwaited()
    {
        HashSet<string> known = [.. table.Nodes.Where(node => node.Record is not null).Select(node => node.Record!.ClusterAddress)];
        return known.IsSupersetOf(awaited);
    }

    private void Tell()
    {
        if (isTelling) return; // called by an `Update` inside `ViewChanged`: the loop below raises the next view
        isTelling = true;
        try
        {
            while (table.HasChanged)
            {
                GossipView known = table.Picture(view.Number + 1);
                view = known.With(tellsLost ? book.Lost(known) : [], book.FoundersOf(known.Cluster));
                ViewChanged?.Invoke(view);
            }

            if (AwaitsOthers && (Now > LongestAwaited || HasRecordsOfAllAwaited())) awaited = []; // the view includes their answers
        }
        finally
        {
            isTelling = false;
        }
    }
}
