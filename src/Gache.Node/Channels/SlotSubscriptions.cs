using Gache.Node.Requests;

namespace Gache.Node.Channels;

/// <summary>The subscriptions that end when their <see cref="Subscription.Slot"/> leaves this node's shard.</summary>
/// <remarks>The hub's lock guards it.</remarks>
/// <param name="router">Knows the owners of slots.</param>
/// <param name="check">Called from time to time while there are such subscriptions.</param>
internal sealed class SlotSubscriptions(Router router, Action check)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<int, HashSet<Subscription>> bySlot = [];
    private ITimer? timer;

    /// <summary>The subscriptions whose slots another shard owns.</summary>
    public IEnumerable<Subscription> Moved => bySlot.Where(one => router.IsOfOtherShard(one.Key)).SelectMany(static one => one.Value);

    /// <summary>Adds a subscription, if it has a slot.</summary>
    public void Add(Subscription added)
    {
        if (added.Slot is not { } slot) return;
        if (!bySlot.TryGetValue(slot, out HashSet<Subscription>? ofSlot)) bySlot.Add(slot, ofSlot = []);
        ofSlot.Add(added);
        timer ??= router.Time.CreateTimer(_ => check(), null, CheckInterval, CheckInterval);
    }

    /// <summary>Removes a subscription that was added.</summary>
    public void Remove(Subscription removed)
    {
        if (removed.Slot is not { } slot || !bySlot[slot].Remove(removed)) return;
        if (bySlot[slot].Count == 0) bySlot.Remove(slot);
        if (bySlot.Count > 0) return;
        timer?.Dispose();
        timer = null;
    }
}
