using Gache.Lifecycle;
using Gache.Node.Settings;
using Gache.Simulation.Nodes;
using Gache.Store.Settings;

namespace Gache.Simulation.Shards;

/// <summary>
/// An operator changes settings at any node. In the end all nodes and logs must have the last confirmed value, or one that was never
/// confirmed. All nodes must run with the options that the first machine was given. A new cluster must have JSON on.
/// </summary>
internal sealed class SettingsWorld(World world, SeededRandom random) : IWorldPart
{
    private const SettingId Changed = SettingId.SlowLogMicroseconds;
    private const long LeastLimitBytes = 1L << 30;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan MostPause = TimeSpan.FromSeconds(1);

    private readonly HashSet<long?> unconfirmed = [];
    private readonly HashSet<long?> withLimits = [];
    private long? confirmed;
    private long last;

    /// <inheritdoc/>
    public int Judged { get; private set; }

    /// <inheritdoc/>
    public bool IsIdle => world.Machines.TrueForAll(HasFinalSettings);

    /// <inheritdoc/>
    public void Begin() => world.Scheduler.After(Timeout + random.Between(TimeSpan.Zero, MostPause), () =>
    {
        if (world.IsHealed || !world.Has(Features.Settings)) return;
        Machine machine = random.Pick(world.Machines);
        if (machine is { Process.IsRunning: true, Run: { Replica: not null } node })
            node.Run(() => _ = ChangeAsync(node, node.Parts!.SettingsExchange, ++last));
        Begin();
    });

    /// <inheritdoc/>
    public void Stop()
    {
        // The operator ends with the faults.
    }

    /// <summary>Derives all values of a change from one number. The limits need feature level 5.</summary>
    private ClusterSettings ChangesOf(long value)
    {
        ClusterSettings changes = ClusterSettings.None.With(Changed, value, date: 0);
        if (world.Has(Features.Eviction)) return changes; // its clients change the limit themselves
        withLimits.Add(value);
        return changes.With(SettingId.MaxStoreBytes, LeastLimitBytes + value, date: 0)
            .With(SettingId.IdleSeconds, value, date: 0)
            .WithText(SettingId.SubscriberBuffer, new SubscriberBuffer(LeastLimitBytes + value).ToString(), date: 0)
            .WithText(SettingId.Evict, $"cache{value}:", date: 0);
    }

    /// <summary>Returns true if a node and its replica use the limits of one whole change, and no confirmed one is lost.</summary>
    private bool UsesFinalLimits(SimulatedNode node, SettingValues values) => values.IdleSeconds is > 0 and var value
        ? (value >= confirmed || unconfirmed.Contains(value) || !withLimits.Contains(confirmed))
            && node.Shard!.Status.MaxMemoryBytes == LeastLimitBytes + value
            && values.SubscriberBuffer.HardBytes == LeastLimitBytes + value
            && values.Evict?.ToString() == $"db0/cache{value}:*"
        : !withLimits.Contains(confirmed);

    private async Task ChangeAsync(SimulatedNode node, SettingsExchange exchange, long value)
    {
        unconfirmed.Add(value);
        long began = node.Time.GetTimestamp();
        bool isConfirmed = await exchange
            .ChangeAsync(ChangesOf(value), () => Timeout - node.Time.GetElapsedTime(began))
            .ConfigureAwait(false);
        if (!isConfirmed || value != last) return; // a paused node may overlap with a later change
        unconfirmed.Remove(value);
        (confirmed, Judged) = (value, Judged + 1);
    }

    private bool HasFinalSettings(Machine machine)
    {
        if (machine.Run is not { Settings: { } live, Store: { } store } || world.Machines[0].Run?.Settings is not { } other) return false;
        long? value = live.Known.Cluster.ValueOf(Changed);
        bool isStored = store.Settings.Includes(live.Known);
        return isStored && value == other.Known.Cluster.ValueOf(Changed) && (value == confirmed || unconfirmed.Contains(value))
            && live.Values.HasJson == other.Values.HasJson && (live.Values.HasJson || world.Has(Features.Upgrades))
            && live.Values.IdleSeconds == other.Values.IdleSeconds && UsesFinalLimits(machine.Run, live.Values)
            && (!world.Has(Features.TakenOptions) || OptionTexts.Of(live.Own.In(live.Known.Cluster)) == OptionTexts.Of(StartLines.Given))
            && !machine.Run.Parts!.SettingsExchange.Options.Alarms().Any();
    }
}
