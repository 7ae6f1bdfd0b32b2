using Gache.Simulation.Network;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Redis;

/// <summary>The Redis clients of a world. They act in bursts, so that their requests share rehearsals and meet faults.</summary>
internal sealed class RedisWorld : IWorldPart, IDisposable
{
    private const int Clients = 6;
    private const int MostActions = 4;
    private const int Tags = 4;
    private const double FollowsBurst = 0.75;
    private const double MeetsFault = 0.15;
    private const double MeetsTransfer = 0.15;
    private static readonly TimeSpan MostGap = TimeSpan.FromMilliseconds(900);
    private static readonly TimeSpan MostSpread = TimeSpan.FromMilliseconds(3);
    private static readonly TimeSpan MostUntilFault = TimeSpan.FromMilliseconds(20);

    private readonly SeededRandom random;
    private readonly RedisPlot plot;
    private readonly List<IRedisWorkload> workloads = [];
    private readonly ModelledKeys? modelled;
    private readonly LeaderLosses? losses;
    private readonly SlowReader? slowReader;
    private readonly bool[] isBusy = new bool[Clients];
    private long places;
    private int keys;
    private bool isStopped;

    /// <summary>Creates the clients. They do not act before <see cref="Begin"/>.</summary>
    /// <param name="world">The world.</param>
    /// <param name="random">The random source of the clients.</param>
    /// <param name="plot">What happens to the clients.</param>
    public RedisWorld(World world, SeededRandom random, RedisPlot plot)
    {
        (World, this.random, this.plot) = (world, random, plot);
        losses = plot is RedisPlot.LostLeaders or RedisPlot.BrokenConnections
            ? new LeaderLosses(this, random.Fork()) { BreaksConnections = plot == RedisPlot.BrokenConnections }
            : null;
        if (world.Has(Features.Tallies)) workloads.AddRange(Enumerable.Repeat(new Tallies(this, random.Fork()), 2));
        if (world.Has(Features.Workers)) workloads.Add(new Queues(this, random.Fork()));
        if (world.Has(Features.Workers) && !world.Has(Features.Eviction)) slowReader = new SlowReader(this, random.Fork());
        if (world.Has(Features.Eviction)) workloads.AddRange(Enumerable.Repeat(new CacheWrites(this), 3));
        if (world.Has(Features.Subscribers)) workloads.Add(new Publications(this, random.Fork()));
        if (world.Has(Features.Notifications)) workloads.Add(new Publications(this, random.Fork()) { AreOfKeys = true });
        if (world.Has(Features.Tracking)) workloads.Add(new CachingClients(this, random.Fork()));
        if (world.Has(Features.SplitWrites)) workloads.Add(new SplitWrites(this, random.Fork()));
        if (world.Has(Features.LargeCommands)) workloads.Add(new LargeTransactions(this, random.Fork()));
        if (world.Has(Features.LargeCommands)) workloads.Add(new LongReads(this, random.Fork()));
        if (world.Has(Features.FollowerReads) && world.Has(Features.Tallies)) workloads.Add(new ReplicaClients(this, random.Fork()));
        if (world.Has(Features.Leases)) workloads.Add(new FreshReads(this, random.Fork(), CreateCoups()));
        if (world.Has(Features.FollowerLeases) && plot == RedisPlot.Coups)
            workloads.Add(new ExpiringKeys(this, random.Fork(), losses) { ReadsInARow = 8 });

        if (world.Has(Features.Search)) workloads.Add(new Searches(this, random.Fork()) { HasLongCuts = plot == RedisPlot.LongCuts });
        if (world.Has(Features.Search) && plot != RedisPlot.LongCuts) workloads.Add(new Balances(this, random.Fork()));
        foreach (bool spreads in world.Has(Features.Search) && world.HasApplications ? (bool[])[false, true, false] : [])
            workloads.Add(new Searches(this, random.Fork()) { Application = new(this, $"finder{workloads.Count}", spreads) });

        if (world.Has(Features.Search)) Keys = [.. Keys, "{catalog}", "{06S}"]; // the catalog moves, and so does a copy in slot 0
        if (plot == RedisPlot.Floods) workloads.Add(new Floods(this, random.Fork()) { IsStrict = true });
        else if (world.HasTinyTurns && !world.Has(Features.Eviction)) workloads.Add(new Floods(this, random.Fork()));
        if (plot is RedisPlot.BusySlot or RedisPlot.BusySlotAndFaults)
            workloads.Add(new BusySlot(this, random.Fork()) { IsStrict = plot == RedisPlot.BusySlot });

        if (plot == RedisPlot.Patches) workloads.Add(new DocumentPatches(this, random.Fork()));
        if (plot == RedisPlot.BrokenConnections) workloads.Add(new SlidingSessions(this, random.Fork()));
        if (plot == RedisPlot.LastItems) workloads.Add(new LastItems(this, random.Fork()));
        if (plot == RedisPlot.Backlog) workloads.Add(new Backlogs(this, random.Fork()));
        if (world.HasColdJobs) workloads.AddRange(Enumerable.Repeat(new ColdJobs(this, random.Fork()), 2));
        if (world.HasColdJobs) Keys = [.. Keys, ColdJobs.Tag];
        if (world.HasLargeFlushes) workloads.Add(new SweptFlushes(this, random.Fork()));
        if (world.HasApplications) workloads.AddRange(Enumerable.Repeat(new Tenants(this, random.Fork()), 3));
        if (world.HasApplications) workloads.Add(new TeamLogins(this, random.Fork()));
        if (plot == RedisPlot.Outages) workloads.Add(new Outages(this, random.Fork()));
        if (world.Has(Features.NodeCommands))
        {
            workloads.AddRange(new KeyScans(this, random.Fork()), new Subscriptions(this, random.Fork()));
            workloads.AddRange(new SettingChanges(this), new NodeCommands(this));
            if (world.Has(Features.Users | Features.Password)) workloads.Add(new UserChanges(this, random.Fork()));
        }

        if (!world.Has(Features.Commands)) return;
        modelled = new ModelledKeys(this, random.Fork());
        workloads.AddRange(
            modelled, modelled, new Transfers(this, random.Fork()), new OrderedPairs(this, random.Fork()),
            new ExpiringKeys(this, random.Fork(), losses), new Flushes(this), new Claims(this, random.Fork()));
    }

    /// <summary>True in the plot <see cref="RedisPlot.Races"/>.</summary>
    public bool HasOnlyRaces => plot == RedisPlot.Races;

    /// <summary>False if no feature of the world needs Redis clients.</summary>
    public bool HasClients => workloads.Count > 0;

    /// <summary>The world.</summary>
    public World World { get; }

    /// <summary>The world's time.</summary>
    public TimeSpan Now => World.Scheduler.Now;

    /// <inheritdoc/>
    public IReadOnlyList<string> Keys { get; } = [.. Enumerable.Range(0, Tags).Select(static i => $"{{s{i}}}")];

    /// <inheritdoc/>
    public int Judged { get; private set; }

    /// <inheritdoc/>
    public bool IsIdle { get; private set; }

    /// <summary>True if only the workload disturbs the world.</summary>
    private bool IsScripted =>
        plot is RedisPlot.LastItems or RedisPlot.Outages or RedisPlot.LongCuts or RedisPlot.Floods or RedisPlot.BusySlot;

    /// <inheritdoc/>
    public void Begin() => World.Scheduler.After(random.Between(TimeSpan.Zero, MostGap), () =>
    {
        if (plot is RedisPlot.Calm or RedisPlot.Races || IsScripted) World.Network.Conditions = NetworkConditions.Healed;
        bool isHealing = World.IsHealed && Now < World.CalmSince; // with the default times, that may take minutes
        if (!isStopped && (!isHealing || random.Chance(0.1))) Burst();
        if (!isStopped || isBusy.Contains(true) || slowReader is { IsBusy: true }) Begin();
        else Launch(FinishAsync);
    });

    /// <inheritdoc/>
    public void Stop() => isStopped = true;

    /// <inheritdoc/>
    public void Dispose() => modelled?.Dispose();

    /// <summary>Connects to a random machine. Returns null if it is down.</summary>
    public RedisSocket? Connect(int client, bool isAdmin = false) =>
        random.Pick(World.Machines).Run?.Redis is { Process.IsAlive: true } node ? new(this, client, node, random, isAdmin) : null;

    /// <summary>Returns true if no fault excuses a delay of a request that was sent at <paramref name="began"/>.</summary>
    public bool IsUndisturbed(Machine asked, TimeSpan began) =>
        began >= World.CalmSince
        || (plot is RedisPlot.Calm or RedisPlot.Races
            && World.Machines.Count(one => !one.IsUp || one.RestartedAt > began) < 2) // upgrades may overlap
        || losses?.HasSpared(asked, began) is true;

    /// <summary>Returns the tag of a random slot. In a cluster it is one of those that move.</summary>
    public string NewTag() => World.IsCluster ? random.Pick(Keys) : $"{{r{random.Next(10_000)}}}";

    /// <summary>Returns a key that was never used, with this tag or in a random slot.</summary>
    public string NewKey(string? tag = null) => $"{tag ?? NewTag()}r{++keys}";

    /// <summary>Returns a new key. Each eighth is too long for a block.</summary>
    public string NewKeyOfAnyLength() => keys % 8 == 0 ? $"{NewKey()}{new string('k', 2_100)}" : NewKey();

    /// <summary>Returns a value that is sometimes long. A few long ones fill a rehearsal, and so cut pipelines.</summary>
    /// <remarks>A full entry has no space for the replies of a receipt, so values are short if clients must see no failover.</remarks>
    public string NewValue() =>
        new((char)('a' + random.Next(26)),
            losses is null && random.Chance(0.7) ? random.Next(1_500, RedisProcess.Options.MaxValueBytes) : 3);

    /// <summary>Returns the next position in the order of all events.</summary>
    public long NextPlace() => ++places;

    /// <summary>Adds one to a count of <see cref="RedisCounts"/>.</summary>
    public void Count(string name) => World.Count(name);

    /// <summary>Waits for a time of the world.</summary>
    public Task DelayAsync(TimeSpan time)
    {
        var over = new TaskCompletionSource();
        World.Scheduler.After(time, over.SetResult);
        return over.Task;
    }

    /// <summary>Starts work. If it throws, the world ends.</summary>
    public void Launch(Func<Task> work) => _ = work().ContinueWith(
        failed => World.Fail(new("a Redis request threw", $"{failed.Exception}")),
        CancellationToken.None,
        TaskContinuationOptions.NotOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);

    /// <summary>Called when a client gets the replies to a request that it sent at <paramref name="began"/>.</summary>
    public void SeeAnswer(RedisSocket connection, TimeSpan began, string[] commands, RedisReply[] replies, bool mayWait)
    {
        Judged++;
        foreach (RedisReply reply in replies)
            Count(reply.IsUnknown ? RedisCounts.Unknown : reply.IsRefused ? RedisCounts.Refused : RedisCounts.Executed);

        World.Trace?.Add($"redis {connection.Client}", Describe());
        if (connection.Session.HasLeft) return;
        if (losses?.Check(connection.Machine, began, commands, replies, mayWait) is { } rule) World.Fail(new(rule, Describe()));

        string Describe() => $"at {connection.Machine.Name}, {(Now - began).Ticks / TimeSpan.TicksPerMicrosecond} us: "
            + $"{string.Join("; ", commands.Select(Cut))} -> {string.Join("; ", replies.Select(static reply => Cut($"{reply}")))}";

        static string Cut(string text) => text.Length > 200 ? $"{text[..200]}…" : text;
    }

    private Coups? CreateCoups() => plot is RedisPlot.Coups or RedisPlot.FrozenClocks
        ? new Coups(World, random.Fork())
        {
            FreezesClocks = plot == RedisPlot.FrozenClocks,
            Holders = World.Has(Features.FollowerLeases)
                ? new SickHolders(World, random.Fork()) { FreezesClocks = plot == RedisPlot.FrozenClocks }
                : null,
        }
        : null;

    private void Burst()
    {
        (IRedisWorkload common, int focus) = (random.Pick(workloads), random.Next());
        bool meetsFault = random.Chance(MeetsFault) || plot == RedisPlot.BrokenConnections;
        TimeSpan delay = random.Between(TimeSpan.Zero, MostUntilFault);
        if (!meetsFault && !IsScripted && random.Chance(MeetsTransfer)) World.Scheduler.After(delay, World.Nemesis.TransferLeadership);
        else if (meetsFault && losses is null) World.Scheduler.After(delay, World.Nemesis.CauseFault);
        else if (meetsFault) losses!.LoseLeaderAfter(delay);

        if (slowReader is { IsBusy: false }) Launch(slowReader.ReadAsync);
        for (int i = 0; i < Clients; i++)
        {
            if (isBusy[i] || Connect(i) is not { } connection) continue;
            isBusy[i] = true;
            IRedisWorkload workload = random.Chance(FollowsBurst) ? common : random.Pick(workloads);
            World.Scheduler.After(random.Between(TimeSpan.Zero, MostSpread), () => Launch(() => ActAsync(connection, workload, focus)));
        }
    }

    private async Task ActAsync(RedisSocket connection, IRedisWorkload workload, int focus)
    {
        for (int left = 1 + random.Next(MostActions); left > 0; left--) await workload.ActAsync(connection, focus).ConfigureAwait(false);
        isBusy[connection.Client] = false;
    }

    private async Task FinishAsync()
    {
        foreach (IRedisWorkload workload in workloads)
        {
            if (Connect(0) is { } connection && await workload.TryFinishAsync(connection).ConfigureAwait(false)) continue;
            Begin();
            return;
        }

        if (World.Machines.Find(static one => one is { IsUp: true, Run.Redis.ReservedBytes: not 0 })?.Run!.Redis is { } leaking)
            World.Fail(new("commands keep memory", $"{leaking.Process.Name} has {leaking.ReservedBytes} bytes reserved"));

        if (World.Machines.Find(static one => one is { IsUp: true, Run.Redis.HoldsTurns: true })?.Run!.Redis is { } holding)
            World.Fail(new("commands keep a turn", holding.Process.Name));

        IsIdle = true;
    }
}

/// <summary>The conditions that the Redis clients of a world meet.</summary>
internal enum RedisPlot
{
    /// <summary>All faults of the world.</summary>
    AnyFaults,

    /// <summary>Shards without other faults lose leaders. Clients must not notice.</summary>
    LostLeaders,

    /// <summary>Single connections to healthy leaders are reset or dropped. Clients must not notice.</summary>
    BrokenConnections,

    /// <summary>Only slots move and leaders change. Workers must be woken in time, and caches must rarely be dropped.</summary>
    Calm,

    /// <summary>Beside the faults of the world, leaders are deposed while they hold a lease. All clocks are 10 % fast or slow.</summary>
    Coups,

    /// <summary>The holders of leases are frozen together with their clocks. Only leased reads may go wrong.</summary>
    FrozenClocks,

    /// <summary>As <see cref="Calm"/>, but each job comes just as its only worker begins to wait. No later job hides a miss.</summary>
    Races,

    /// <summary>Nothing fails. Items are removed right after they were added for blocked clients.</summary>
    LastItems,

    /// <summary>Beside the faults of the world, producers fill a queue much faster than workers empty it.</summary>
    Backlog,

    /// <summary>Documents are patched as over HTTP.</summary>
    Patches,

    /// <summary>Most machines are paused or killed together, and nothing else fails.</summary>
    Outages,

    /// <summary>A member is cut off for so long that it needs a snapshot, and nothing else fails.</summary>
    LongCuts,

    /// <summary>Nothing fails. Deep pipelines overfill the nodes' gates and the leader's queue.</summary>
    Floods,

    /// <summary>Nothing fails. A large slot moves while pipelines write to it.</summary>
    BusySlot,

    /// <summary>The same move, beside the faults of the world.</summary>
    BusySlotAndFaults,
}
