using Gache.Cluster.Slots;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Node.Operate;

/// <summary>Carries out the part of one shard, at its leader, when other shards are lost for good.</summary>
internal static class ShardAdoption
{
    private static readonly TimeSpan LongestCleaning = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CleaningPoll = TimeSpan.FromMilliseconds(50);

    /// <summary>Reports the slots of the shard. It changes nothing.</summary>
    public static async Task<(ShardClaims? Claims, Declined? Declined)> ClaimsAsync(
        Permit permit, IShard own, SlotMap map, IReadOnlyCollection<ShardId> lost)
    {
        (ShardClaims? claims, Refusal? unseen) =
            await own.InspectLatestAsync(permit, store => ClaimsOf(store, map, lost)).ConfigureAwait(false);
        return unseen is null ? (claims, null) : (null, Declined.Of(unseen));
    }

    /// <summary>Serves slots again that were handed over to a lost shard and never confirmed.</summary>
    /// <param name="permit">The right to operate the cluster.</param>
    /// <param name="own">This shard.</param>
    /// <param name="map">The slot map, with the epochs that other nodes have heard of.</param>
    /// <param name="lost">The lost shards.</param>
    /// <param name="slots">The slots that no other shard has, or handed over later.</param>
    /// <returns>The number of slots that this shard serves again.</returns>
    public static async Task<(int Taken, Declined? Declined)> RestoreAsync(
        Permit permit, IShard own, SlotMap map, IReadOnlyCollection<ShardId> lost, SlotSet slots)
    {
        int restored = 0;
        (Dictionary<ShardId, SlotSet>? all, Refusal? unseen) =
            await own.InspectLatestAsync(permit, store => Handed(store, map, lost, slots)).ConfigureAwait(false);
        if (unseen is not null) return (0, Declined.Of(unseen));
        foreach ((ShardId one, SlotSet handed) in all!)
        {
            (int taken, Declined? declined) =
                await WriteAsync(permit, own, map, one, handed, EpochAbove([0], map, handed), isSuccessor: false).ConfigureAwait(false);
            if (declined is not null) return (restored, declined);
            restored += taken;
        }

        return (restored, null);
    }

    /// <summary>
    /// Returns an epoch above all that these slots can have had. Two adoptions get different ones, also at the same moment.
    /// </summary>
    /// <param name="seen">The highest epoch that each living shard knows of any slot.</param>
    /// <param name="map">The slot map.</param>
    /// <param name="slots">The slots.</param>
    public static ulong EpochAbove(IEnumerable<ulong> seen, SlotMap map, SlotSet slots) =>
        seen.Concat(slots.Slots.Select(slot => map.OwnerOf(slot).Epoch)).Max()
        + RecoveryRaise.At(DateTimeOffset.UtcNow, 0, map.Revision).Epochs
        + (ulong)Random.Shared.Next((int)RecoveryRaise.LeastEpochs);

    /// <summary>
    /// Notes that another shard takes these slots over. An adoption at a lower epoch can then not take them here any more.
    /// </summary>
    /// <returns>The number of slots, or why the other shard must not take them: this one has some of them, or a later adoption was
    /// here.</returns>
    public static async Task<(int Left, Declined? Declined)> LeaveAsync(Permit permit, IShard own, SlotSet slots, ulong epoch)
    {
        (int left, Refusal? refusal) = await ShardMoves.WriteAllAsync(
            permit, own,
            slots.Slots.Select(slot => new SlotCommand(CommandKind.DropImport, slot, epoch, own.Status.Shard))).ConfigureAwait(false);
        if (refusal is not null) return (0, Declined.Of(refusal));
        return left == slots.Count
            ? (left, null)
            : (0, new Declined(
                ProblemTable.SlotMoving,
                $"shard {own.Status.Shard} has just received some of these slots, or is receiving them. Nothing was "
                    + "taken over: try again"));
    }

    /// <summary>Makes this shard replace the lost ones, and take over these slots, which begin empty.</summary>
    /// <returns>The number of slots that this shard took over.</returns>
    public static async Task<(int Taken, Declined? Declined)> TakeAsync(
        Permit permit, IShard own, SlotMap map, IReadOnlyCollection<ShardId> lost, SlotSet slots, ulong epoch)
    {
        if (await DropImportsAsync(permit, own, map, lost).ConfigureAwait(false) is { } busy) return (0, busy);
        (bool isLater, Refusal? unseen) =
            await own.InspectLatestAsync(permit, store => slots.Slots.Any(slot => store.SlotAt(slot).Epoch >= epoch)).ConfigureAwait(false);
        if (unseen is not null) return (0, Declined.Of(unseen));
        if (isLater)
        {
            return (0, new Declined(
                ProblemTable.SlotMoving,
                "another request is already assigning these slots to another shard. This shard took over no slots"));
        }

        int begun = 0;
        SlotSet left = slots; // all go with the first lost shard
        foreach (ShardId one in lost)
        {
            (int taken, Declined? declined) = await WriteAsync(permit, own, map, one, left, epoch, isSuccessor: true).ConfigureAwait(false);
            if (declined is not null) return (begun, declined);
            begun += taken;
            left = new SlotSet();
        }

        return (begun, null);
    }

    private static async Task<(int Taken, Declined? Declined)> WriteAsync(
        Permit permit, IShard own, SlotMap map, ShardId lost, SlotSet slots, ulong epoch, bool isSuccessor)
    {
        (ulong revision, Refusal? unseen) = await own.InspectLatestAsync(permit, static store => store.Revision).ConfigureAwait(false);
        if (unseen is not null) return (0, Declined.Of(unseen));
        ulong revisions = RecoveryRaise.At(DateTimeOffset.UtcNow, revision, map.Revision).Revisions;
        WriteAnswer answer =
            await own.WriteAsync(permit, new AdoptCommand(lost, epoch, revisions, slots, isSuccessor).Encode()).ConfigureAwait(false);
        if (answer.Refusal is not { } refusal) return ((int)answer.Number, null);
        return refusal.Code == RefusalCode.Outdated ? (0, null) : (0, Declined.Of(refusal)); // Outdated: it was done before
    }

    /// <summary>Returns true if a shard is lost, or one that was recovered from it is.</summary>
    private static bool IsLost(ShardId shard, SlotMap map, IReadOnlyCollection<ShardId> lost) =>
        lost.Contains(shard) || lost.Contains(map.SuccessorOf(shard));

    private static ShardClaims ClaimsOf(KeyValueStore store, SlotMap map, IReadOnlyCollection<ShardId> lost)
    {
        SlotSet claimed = store.ServedSlots();
        var handed = new Dictionary<int, ulong>();
        foreach (int slot in store.MovingSlots)
        {
            SlotState state = store.SlotAt(slot);
            if (state.Phase is not (SlotPhase.Handed or SlotPhase.Importing)) continue;
            // Until the move has ended. After a recovery, an import may be all that is left.
            if (!IsLost(state.Transfer.Peer, map, lost)) claimed.Add(slot);
            else if (state.Phase == SlotPhase.Handed) handed.Add(slot, state.Epoch);
        }

        bool knowsAll = store.IsFounding && !store.AreGrantsClosed;
        if (knowsAll) claimed.Add(store.UngrantedSlots()); // a new shard may still be given them
        return new ShardClaims(
            claimed, handed, store.IsFounding, knowsAll ? [.. store.Granted.Keys] : null,
            Enumerable.Range(0, Slot.Count).Max(slot => store.SlotAt(slot).Epoch));
    }

    /// <summary>Returns the slots that were handed over to lost shards, by the shard that was to get them.</summary>
    private static Dictionary<ShardId, SlotSet> Handed(KeyValueStore store, SlotMap map, IReadOnlyCollection<ShardId> lost, SlotSet slots)
    {
        var handed = new Dictionary<ShardId, SlotSet>();
        foreach (int slot in store.MovingSlots.Where(slots.Contains))
        {
            if (store.SlotAt(slot) is not { Phase: SlotPhase.Handed } state || !IsLost(state.Transfer.Peer, map, lost)) continue;
            if (!handed.TryGetValue(state.Transfer.Peer, out SlotSet? some)) handed.Add(state.Transfer.Peer, some = new SlotSet());
            some.Add(slot);
        }

        return handed;
    }

    /// <summary>Deletes slots that came only in part from a lost shard. Such a part is useless without its source.</summary>
    private static async Task<Declined?> DropImportsAsync(Permit permit, IShard own, SlotMap map, IReadOnlyCollection<ShardId> lost)
    {
        long began = Environment.TickCount64;
        while (true)
        {
            (List<byte[]?>? drops, Refusal? unseen) =
                await own.InspectLatestAsync(permit, store => Drops(store, map, lost)).ConfigureAwait(false);
            if (unseen is not null) return Declined.Of(unseen);
            if (drops!.Count == 0) return null;
            foreach (byte[]? drop in drops)
            {
                if (drop is not null && (await own.WriteAsync(permit, drop).ConfigureAwait(false)).Refusal is { } refusal
                    && refusal.Code != RefusalCode.Outdated)
                {
                    return Declined.Of(refusal);
                }
            }

            if (Environment.TickCount64 - began > LongestCleaning.TotalMilliseconds)
            {
                return new Declined(
                    ProblemTable.SlotMoving,
                    $"{drops.Count} slots are still being emptied, "
                    + "because only part of their data had arrived from a lost shard. Try again", LongestCleaning);
            }

            await Task.Delay(CleaningPoll).ConfigureAwait(false);
        }
    }

    /// <summary>Returns one command for each import from a lost shard; null for a slot that is being deleted already.</summary>
    private static List<byte[]?> Drops(KeyValueStore store, SlotMap map, IReadOnlyCollection<ShardId> lost)
    {
        var drops = new List<byte[]?>();
        foreach (int slot in store.MovingSlots)
        {
            SlotState state = store.SlotAt(slot);
            if (!IsLost(state.Transfer.Peer, map, lost)) continue;
            if (state.Phase == SlotPhase.Importing)
                drops.Add(new SlotCommand(CommandKind.DropImport, slot, state.Epoch + 1, state.Transfer.Peer).Encode());
            else if (state is { Phase: SlotPhase.Cleaning, Transfer.IsDropped: true }) drops.Add(null);
        }

        return drops;
    }
}

/// <summary>The report of one shard on its slots.</summary>
/// <param name="Slots">The slots that it serves, or that are on their way between it and a living shard. For the founding shard, also the
/// slots that no shard was given yet.</param>
/// <param name="Handed">The slots that it handed over to a lost shard without a confirmation, each with the epoch at which the lost shard
/// was to own it.</param>
/// <param name="IsFounding">True if it founded the cluster.</param>
/// <param name="Granted">For the founding shard: all other shards that were ever given slots. Null for any other shard, and for a founding
/// shard that may have forgotten some.</param>
/// <param name="Epoch">The highest epoch that any slot has in this shard.</param>
internal sealed record ShardClaims(
    SlotSet Slots, IReadOnlyDictionary<int, ulong> Handed, bool IsFounding, IReadOnlyList<ShardId>? Granted, ulong Epoch);
