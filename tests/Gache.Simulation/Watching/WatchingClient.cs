using System.Text;
using Gache.Cluster.Watches;
using Gache.Node.Scans;
using Gache.Node.Wiring;
using Gache.Replication.History;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;
using Gache.Simulation.Workload;
using Gache.Store.Changes;

namespace Gache.Simulation.Watching;

/// <summary>
/// A client that watches keys at some node. When a watch ends, it continues at another node. It keeps all changes that it was told.
/// </summary>
/// <remarks>Between two watches it knows only its last cursor, as a browser does.</remarks>
internal sealed class WatchingClient
{
    private static readonly TimeSpan Way = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan Again = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MostSlow = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LongestRight = TimeSpan.FromSeconds(5);
    private const double LosesRight = 0.1;
    private const double Leaves = 0.01;
    private const double StartsOver = 0.2;
    private const double IsSlow = 0.02;

    private readonly World world;
    private readonly SeededRandom random;
    private readonly string name;
    private readonly WatchFilter filter;
    private readonly List<Stretch> stretches = []; // a new one begins where a history did not reach back far enough
    private readonly bool loadsValues;
    private string? cursor;
    private int watch; // the number of the present watch; reports of earlier ones are ignored

    /// <summary>Starts to watch all keys or one key.</summary>
    public WatchingClient(int number, World world, SeededRandom random, WorkloadOptions workload)
    {
        (this.world, this.random, name) = (world, random, $"w{number}");
        loadsValues = number >= 2;
        filter = number % 2 == 0
            ? WatchFilter.OfPrefix([])
            : WatchFilter.OfKey(Encoding.UTF8.GetBytes(workload.KeyOf(random.Next(workload.Keys))));
        world.Scheduler.After(Again, Open);
    }

    /// <summary>Returns true if the client's cursor is past all committed changes.</summary>
    public bool HasSeenAll(CommittedChanges changes) => cursor is not null && TryPlaces(cursor, out List<SlotPlace> places)
        && changes.InOrder.Where(change => filter.Includes(change.Slot) && filter.Matches(Encoding.Latin1.GetBytes(change.Key)))
            .All(change => IsBehind(places, change));

    /// <summary>
    /// Checks that the client was told every change between its first and its last place once, in order for each key, and nothing else.
    /// </summary>
    public void Judge(CommittedChanges changes)
    {
        CommittedChange[] wanted = [.. changes.InOrder.Where(change => filter.Matches(Encoding.Latin1.GetBytes(change.Key)))];
        foreach (Stretch stretch in stretches)
        {
            if (!TryPlaces(stretch.First, out List<SlotPlace> first) || !TryPlaces(stretch.Last, out List<SlotPlace> last))
            {
                world.Fail(new("a watch's cursor cannot be read", $"{name}: {stretch.First} or {stretch.Last}"));
                return;
            }

            var committed = new Dictionary<CommittedChange, CommittedChange>(ReferenceEqualityComparer.Instance);
            ILookup<string, CommittedChange> told = stretch.Told.ToLookup(change => change.Key);
            ILookup<string, CommittedChange> due =
                wanted.Where(change => !IsBehind(first, change) && IsBehind(last, change)).ToLookup(change => change.Key);
            foreach (string key in told.Select(group => group.Key).Union(due.Select(group => group.Key)))
            {
                CommittedChange[] seen = [.. told[key]];
                CommittedChange[] expected = [.. due[key]];
                int same = 0;
                while (same < seen.Length && same < expected.Length && IsTold(expected[same], seen[same])) same++;
                for (int i = 0; i < same; i++) committed[seen[i]] = expected[i];
                if (same == seen.Length && same == expected.Length) continue;
                world.Fail(new("a watch missed, doubled or disordered a change",
                    $"{name}, key {key}, change {same} of {expected.Length}: told {(same < seen.Length ? seen[same] : "nothing")}, "
                    + $"committed {(same < expected.Length ? expected[same] : "nothing")}"));
                return;
            }

            CheckEntries(stretch, committed, wanted.Where(change => IsShown(change) && !IsBehind(first, change)));
            if (stretch.Loaded is not null) CheckLoaded(stretch, first, changes, wanted.Where(IsShown));
        }
    }

    /// <summary>Checks that the changes of an entry came together, also through reconnects, and that all but the last had a mark.</summary>
    private void CheckEntries(Stretch stretch, Dictionary<CommittedChange, CommittedChange> committed, IEnumerable<CommittedChange> due)
    {
        var left = due.CountBy(change => change.Entry).ToDictionary();
        CommittedChange? open = null;
        foreach ((CommittedChange told, bool hasMore) in stretch.Told.Zip(stretch.Marks).Where(one => IsShown(one.First)))
        {
            CommittedChange change = committed[told];
            bool isLast = --left[change.Entry] == 0;
            if (hasMore == isLast || (open is not null && open.Entry != change.Entry))
            {
                world.Fail(new("a watch split an entry", $"{name}: {change} has more: {hasMore}, is last: {isLast}, follows {open}"));
                return;
            }

            open = hasMore ? change : null;
        }
    }

    /// <summary>Checks that the initial values were the state at the cursor of <c>ready</c>.</summary>
    private void CheckLoaded(Stretch stretch, List<SlotPlace> ready, CommittedChanges changes, IEnumerable<CommittedChange> all)
    {
        foreach (IGrouping<string, CommittedChange> ofKey in all.GroupBy(change => change.Key))
        {
            if (ofKey.LastOrDefault(change => IsBehind(ready, change)) is not { } last) continue;
            CommittedChange? known = stretch.Loaded!.GetValueOrDefault(last.Key);
            if (known is null ? last.Kind != KeyChangeKind.Put : IsTold(last, known)) continue;

            // No read shows an expired key, but its deletion may come some entries later.
            CommittedChange? next = ofKey.FirstOrDefault(change => !IsBehind(ready, change));
            if (known is null && changes.MayBeLeftOut(last, next, stretch.Began)) continue;
            world.Fail(new("a watch was ready with a wrong value", $"{name}: has {known}, committed {last}"));
            return;
        }
    }

    private bool IsShown(CommittedChange change) => filter.Shows(Encoding.Latin1.GetBytes(change.Key));

    private static bool IsTold(CommittedChange committed, CommittedChange told) =>
        committed with { Epoch = 0, Entry = default, Value = committed.Value ?? told.Value } == told;

    private static bool IsBehind(List<SlotPlace> places, CommittedChange change)
    {
        SlotPlace place = places.First(place => place.First <= change.Slot && change.Slot <= place.Last);
        return change.Epoch < place.Epoch || (change.Epoch == place.Epoch && change.Revision <= place.Revision);
    }

    private bool TryPlaces(string text, out List<SlotPlace> places) =>
        WatchCursor.TryParse(
            text, world.Machines[0].Folder?.Cluster ?? world.Machines.First(m => m.Folder is not null).Folder!.Cluster, filter, out places);

    private void Open()
    {
        int opened = ++watch;
        Machine machine = random.Pick(world.Machines);
        if (machine.Process is not { IsAlive: true } process || machine.Run?.Parts is not { Watches: { } watches, Shard: not null } node)
        {
            world.Scheduler.After(Again, Open);
            return;
        }

        process.Killed += () => Ended(opened);
        process.After(Way, () => _ = WatchAsync(opened, process, node, watches()));
    }

    private async Task WatchAsync(int opened, SimulatedProcess process, NodeParts node, NodeWatches watches)
    {
        if (loadsValues && random.Chance(StartsOver)) cursor = null;
        string? from = cursor;
        var permit = new SimulatedPermit();
        if (random.Chance(LosesRight)) process.After(random.Between(TimeSpan.Zero, LongestRight), permit.End);
        WatchStart start = await watches.BeginAsync(permit, filter, from).ConfigureAwait(false);
        if (opened != watch)
        {
            start.Watcher?.Dispose();
            return;
        }

        world.Trace?.Add(name, $"watches at {process.Name} from {from ?? "now"}: {start.Why}");
        if (start.Why == WatchRefusal.CursorMalformed) world.Fail(new("a cursor was refused", $"{name} at {process.Name}: {from}"));
        if (start.Why == WatchRefusal.Compacted) NoteCompacted();
        if (start.Watcher is not { } watcher)
        {
            Ended(opened);
            return;
        }

        if (from is not null) world.Count("resumed watches");
        var listing = new WatchListing(node.Router, node.Settings.ForwardTimeout);
        InitialValues? initial = loadsValues && from is null ? listing.For(permit, node.Shard!, filter, withValues: true, default) : null;
        WatchEnd end = await watcher.RunAsync(new Sink(this, opened, process), initial).ConfigureAwait(false);
        if (opened != watch) return;
        if (end == WatchEnd.Compacted) NoteCompacted();
        Ended(opened);
    }

    private void NoteCompacted()
    {
        world.Count("compacted watches");
        cursor = null;
    }

    private void Ended(int opened)
    {
        if (opened != watch) return;
        watch++;
        world.Scheduler.After(Again, Open);
    }

    private void Take(string place)
    {
        if (place.Length == 0) return;
        if (cursor is null) stretches.Add(new Stretch(place, world.Scheduler.Now));
        (cursor, stretches[^1].Last) = (place, place);
    }

    /// <summary>The changes that the client was told from one place on, without a gap.</summary>
    private sealed class Stretch(string first, TimeSpan began)
    {
        public string First { get; } = first;

        /// <summary>The world's time at which the client got the first place.</summary>
        public TimeSpan Began { get; } = began;

        public string Last { get; set; } = first;

        public List<CommittedChange> Told { get; } = [];

        /// <summary>Says for each of them whether more was to follow.</summary>
        public List<bool> Marks { get; } = [];

        /// <summary>The last event of each key before the first place; null without initial values.</summary>
        public Dictionary<string, CommittedChange>? Loaded { get; set; }
    }

    private sealed class Sink(WatchingClient client, int opened, SimulatedProcess process) : IWatchSink
    {
        private Dictionary<string, CommittedChange>? loading;

        private bool IsHeard => client.watch == opened;

        public ValueTask<bool> ResetAsync()
        {
            loading = [];
            return new(IsHeard);
        }

        public ValueTask<bool> ReadyAsync(string cursor)
        {
            if (!IsHeard) return new(false);
            client.Take(cursor);
            if (loading is null) return new(true);
            client.world.Count("watches with initial values");
            (client.stretches[^1].Loaded, loading) = (loading, null);
            return new(true);
        }

        public ValueTask<bool> SendAsync(WatchBatch batch)
        {
            while (IsHeard && batch.TryTake(out WatchedChange change, out string? cursor))
            {
                var told = new CommittedChange(
                    change.Slot, 0, change.Revision, Encoding.Latin1.GetString(change.Key), change.Kind, Convert.ToHexString(change.Value));
                client.Take(cursor);
                if (loading is not null)
                {
                    loading[told.Key] = told;
                    continue;
                }

                client.world.Count("watched changes");
                client.stretches[^1].Told.Add(told);
                client.stretches[^1].Marks.Add(batch.HasMore);
                if (client.random.Chance(Leaves)) client.Ended(opened); // possibly in the middle of a batch
            }

            if (!client.random.Chance(IsSlow)) return new(IsHeard);
            var taken = new TaskCompletionSource<bool>();
            process.After(client.random.Between(TimeSpan.Zero, MostSlow), () => taken.SetResult(IsHeard));
            return new(taken.Task);
        }

        public ValueTask<bool> ProgressAsync(string cursor)
        {
            if (IsHeard) client.Take(cursor);
            return new(IsHeard);
        }

        public ValueTask CloseAsync(WatchEnd why, string cursor)
        {
            if (IsHeard) client.Take(cursor);
            return default;
        }

        public void Abort() => client.Ended(opened);
    }
}
