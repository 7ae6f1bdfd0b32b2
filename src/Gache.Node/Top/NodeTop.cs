using System.Collections.Concurrent;
using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Node.Top;

/// <summary>Samples this node as long as somebody asks for its reports. Otherwise it holds no memory and no timer.</summary>
/// <param name="address">This node's API address.</param>
/// <param name="router">Has the clock, and the slots that this node must not serve.</param>
/// <param name="shard">Returns this node's shard; null while it starts.</param>
/// <param name="scope">The application that it samples. The ordinary users stand for the whole node, but only their keys count.</param>
internal sealed class NodeTop(string address, Router router, Func<IShard?> shard, Scope scope)
{
    /// <summary>Sampling ends this long after the last report.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(10);

    /// <summary>A sample is replaced at this age. A report adds the present one and the one before.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromSeconds(2);

    /// <summary>After this time without a report, sampling begins anew. The samples could show a load that has ended.</summary>
    public static readonly TimeSpan LongestGap = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan BetweenWalks = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan BetweenSlices = TimeSpan.FromMilliseconds(8);

    private readonly Lock gate = new();
    private readonly ConcurrentDictionary<Scope, NodeTop> ofApplications = new();
    private volatile RequestSample? sample;
    private volatile SizeCensus? sizes;
    private RequestSample? earlier;
    private Task measuring = Task.CompletedTask;
    private long lastAsked;
    private int leases; // of this object, and of those for its applications
    private int walks; // of its applications that pause between two slices

    /// <summary>Counts requests; null while nobody looks.</summary>
    public RequestSample? Sample => sample;

    /// <summary>Counts the keys of a command that a script calls in a database; null while nobody looks.</summary>
    public Action<int, RespArgs>? OnScriptCall => Volatile.Read(ref leases) == 0 ? null : field ??= (database, args) =>
    {
        if (CommandTable.Find(args.Span(0)) is { } row) SampleOf(Scope.OfDatabase(database))?.CountKeys(database, row, args);
    };

    /// <summary>Before the node listens, each protocol adds a function that lists the connections of a scope.</summary>
    public List<Func<Scope, IEnumerable<TopRow>>> Connections { get; private init; } = [];

    /// <summary>Reads the entries of a scope from the slow logs of all nodes.</summary>
    public Func<Scope, Task<TopSlowCall[]>> ReadSlowLog { get; set; } = static _ => Task.FromResult<TopSlowCall[]>([]);

    /// <summary>The object for the whole node, if this one samples an application.</summary>
    private NodeTop? Parent { get; init; }

    /// <summary>Returns the object that samples an application. For any other scope, that is this one.</summary>
    public NodeTop Of(Scope other) => !other.IsApplication ? this
        : ofApplications.GetOrAdd(other, new NodeTop(address, router, shard, other) { Connections = Connections, Parent = this });

    /// <summary>Returns the sample with the keys of a scope; null while nobody looks.</summary>
    public RequestSample? SampleOf(Scope other) =>
        !other.IsApplication ? sample
        : Volatile.Read(ref leases) > 0 && ofApplications.TryGetValue(other, out NodeTop? one) ? one.sample
        : null;

    /// <summary>Returns what is known now, and starts or prolongs the sampling. It never waits for the replica.</summary>
    public TopReport Report()
    {
        IShard? led = shard() is { Status.Role: ReplicaRole.Leader } own ? own : null;
        RequestSample[] samples = Renew(led);
        TimeSpan sampled = router.Time.GetElapsedTime(samples[0].Began);
        TopRow[] commands = [.. RatesOf(static one => one.Commands)], open = [.. Connections.SelectMany(list => list(scope.Observed))];
        ReplicaStatus? whole = scope.IsApplication ? null : led?.Status;
        var total = new TopFigures(
            Requests: commands.Sum(static row => row.Figures.Requests), Count: open.Length, Bytes: whole?.Paging.ColdBytes ?? 0);
        var report = new TopReport
        {
            Sampled = sampled,
            Nodes = [new TopRow(Encoding.UTF8.GetBytes(address), total)],
            HotKeys = TopRow.Heaviest(RatesOf(static one => one.Keys)),
            Commands = TopRow.Heaviest(commands),
            Errors = TopRow.Heaviest(RatesOf(static one => one.Errors)),
            Clients = TopRow.Heaviest(RatesOf(static one => one.Clients).Concat(open)),
            BusyApplications = TopRow.Heaviest(RatesOf(static one => one.Applications)),
            LargeApplications = TopRow.Heaviest((whole?.Applications ?? ApplicationSize.None).Select(static one => new TopRow(
                TopReport.NameOf(one.Key, new byte[sizeof(int)]).ToArray(), new(Count: one.Value.Keys, Bytes: one.Value.Bytes)))),
        };
        if (led?.Status is not { } status || sizes is not { } census) return report;
        return census.AddTo(report) with { Shard = status.Shard.ToString(), Term = status.Term };

        IEnumerable<TopRow> RatesOf(Func<RequestSample, HeavyHitters> table) => samples.SelectMany(one => table(one).Rows())
            .Select(row => row with { Figures = row.Figures.Per(Math.Max(sampled.TotalSeconds, 0.1)) });
    }

    /// <summary>Prolongs the sampling. Returns the samples, the older one first.</summary>
    private RequestSample[] Renew(IShard? led)
    {
        lock (gate)
        {
            RequestSample? present = router.Time.GetElapsedTime(lastAsked) < LongestGap ? sample : null;
            lastAsked = router.Time.GetTimestamp();
            if (sample is null) _ = EndLaterAsync();
            if (present is null || router.Time.GetElapsedTime(present.Began) >= Window)
                (earlier, present) = (present, new(lastAsked, scope));

            sample = present;
            if (led is null) sizes = null;
            else if (measuring.IsCompleted) measuring = MeasureAsync(led);
            return earlier is null ? [present] : [earlier, present];
        }
    }

    private async Task EndLaterAsync()
    {
        Interlocked.Increment(ref (Parent ?? this).leases);
        for (TimeSpan left = Lease; left > TimeSpan.Zero;)
        {
            await Task.Delay(left + BetweenSlices, router.Time).ConfigureAwait(false);
            lock (gate)
            {
                left = Lease - router.Time.GetElapsedTime(lastAsked);
                if (left <= TimeSpan.Zero) (sample, earlier, sizes) = (null, null, null);
            }
        }

        Interlocked.Decrement(ref (Parent ?? this).leases);
    }

    /// <summary>Walks through the store once, and rests. Reports show the first walk as it goes, and a later one at its end.</summary>
    private async Task MeasureAsync(IShard own)
    {
        var census = new SizeCensus(scope);
        var slice = new SizeSlice();
        SizeCensus shown = sizes ??= census;
        await router.Yield(); // the caller holds the lock
        while (sizes == shown && !slice.Next.IsEnd)
        {
            SlotSet? outdated = router.Cluster?.Outdated;
            Inspected<bool> read =
                await own.InspectOwnAsync(Grant.Forwarded, (store, _) => store.ReadSizes(slice, outdated)).ConfigureAwait(false);
            await PauseAsync().ConfigureAwait(false);
            if (read.Refusal is not null) return;
            census.Add(slice);
        }

        lock (gate)
        {
            if (sizes != shown) return;
            sizes = census;
        }

        await Task.Delay(BetweenWalks, router.Time).ConfigureAwait(false);
    }

    /// <summary>Waits after a slice, off the replica's thread. Each team may start a walk, so those of applications share a pace.</summary>
    private async Task PauseAsync()
    {
        int walking = Parent is null ? 1 : Interlocked.Increment(ref Parent.walks);
        await Task.Delay(BetweenSlices * walking, router.Time).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (Parent is not null) Interlocked.Decrement(ref Parent.walks);
    }
}
