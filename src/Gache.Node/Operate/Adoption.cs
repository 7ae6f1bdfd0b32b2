using Gache.Cluster;
using Gache.Cluster.Slots;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Node.Recovery;
using Gache.Store.Slots;

namespace Gache.Node.Operate;

/// <summary>Lets other shards continue with the slots of shards that are lost for good, with all their folders.</summary>
/// <remarks>
/// A slot that a living shard has must never begin empty. So every other shard is first asked which slots it has. Gossip cannot name them
/// all, because it forgets nodes that were away for long. The log of the founding shard has every shard that was ever given slots. Each of
/// these must answer, or be lost as well. Two operators may adopt the same slots at once, with different heirs. Each adoption has an epoch
/// of its own. All other shards first note it in their logs, and take no slot at a lower one after that. So only the adoption with the
/// higher epoch takes a slot. If that one is refused after it was noted for some slots, the other one continues with these.
/// </remarks>
/// <param name="router">Finds the leaders. Its node must have a cluster port.</param>
/// <param name="permit">The right to operate the cluster.</param>
/// <param name="own">This node's shard.</param>
/// <param name="lost">The lost shards.</param>
/// <param name="askLeader">Sends a part to the leader of its shard at another node.</param>
/// <param name="gone">Cancelled when the operator has gone.</param>
internal sealed class Adoption(
    Router router, Permit permit, IShard own, ShardId[] lost, Func<LeaderPlace, AdoptionPart, Task<PartResult>> askLeader,
    CancellationToken gone)
{
    private const int MaxRounds = 3;

    private ClusterNode Cluster => router.Cluster!;

    /// <summary>Returns why these shards cannot be given up for that one; null if they can.</summary>
    public static Declined? WhyNot(ClusterNode cluster, ShardId[] lost, ShardId to)
    {
        if (lost.Contains(to)) return new Declined(ProblemTable.BodyMalformed, "a lost shard cannot take over its own slots");
        if (!cluster.Knows(to))
            return new Declined(ProblemTable.ShardUnknown, $"unknown shard {to}. GET /cluster lists the shards");
        return cluster.View.Nodes.FirstOrDefault(node => node.IsAlive && lost.Contains(node.Record.Shard)) is { } alive
            ? new Declined(
                ProblemTable.NodeAlive,
                $"node {alive.Record.Node} at {alive.Record.ApiAddress} belongs to shard {alive.Record.Shard} and is alive, or was "
                + "alive a few seconds ago (in that case, retry). A shard can be declared lost only if all its nodes are gone for good. "
                + "If one data directory is left, recover the shard from it (gache cluster recover)")
            : null;
    }

    /// <summary>Asks all shards, and gives the slots of the lost shards to another one.</summary>
    /// <returns>The number of slots that their sources serve again, the number of those that begin empty, and why it failed.</returns>
    public async Task<(int Restored, int Begun, Declined? Declined)> RunAsync(ShardId to)
    {
        int begun = 0, restored = 0;
        Declined? declined = null;
        SlotSet free = new();
        for (int round = 1, missed = 1; declined is null && missed > 0; round++)
        {
            (int taken, int back, missed, declined) = await RunRoundAsync(to, free).ConfigureAwait(false);
            begun += taken;
            restored += back;
            if (missed > 0 && round == MaxRounds)
                declined ??= new Declined(ProblemTable.SlotMoving, $"another request is assigning {missed} of the slots to another shard");
        }

        if (declined is not null && begun + restored > 0)
        {
            declined = new Declined(
                ProblemTable.PartlyDone,
                $"{begun + restored} slots have a new owner, but the others could not be reassigned: {declined.Detail}. "
                + "Retry to reassign the remaining slots");
        }

        return (restored, begun, declined);
    }

    /// <summary>Executes the part of the shard that this node leads.</summary>
    public async Task<PartResult> ExecuteAsync(AdoptionPart part)
    {
        if (part.Kind == PartKind.Look) return await ClaimsHereAsync().ConfigureAwait(false);
        (int taken, Declined? declined) = await (part.Kind switch
        {
            PartKind.Take => ShardAdoption.TakeAsync(permit, own, Cluster.Map, part.Lost, part.Slots!, part.Epoch),
            PartKind.Leave => ShardAdoption.LeaveAsync(permit, own, part.Slots!, part.Epoch),
            _ => ShardAdoption.RestoreAsync(permit, own, Cluster.Map, part.Lost, part.Slots!),
        }).ConfigureAwait(false);
        return new PartResult(taken, null, declined);
    }

    /// <summary>Gives away the slots that are free now.</summary>
    /// <param name="to">The shard that replaces them.</param>
    /// <param name="free">The slots that were free in an earlier round. After that round, nothing may say any more that the lost shards had
    /// them.</param>
    /// <returns>The slots that were taken over, those that their source serves again, those that the shard could not take although they
    /// were free, and why it ended early.</returns>
    private async Task<(int Begun, int Restored, int Missed, Declined? Declined)> RunRoundAsync(ShardId to, SlotSet free)
    {
        // Ask twice. If a slot moved from one shard to another during the first round, neither may have reported it. Its new owner reports
        // it in the second round.
        SlotSet? rest = null;
        Declined? declined = null;
        Dictionary<ShardId, ShardClaims> claims = [];
        for (int round = 0; round < 2 && declined is null; round++)
        {
            (claims, declined) = await AskOthersAsync().ConfigureAwait(false);
            if (declined is null) (rest, declined) = FindFree(claims, rest, free);
        }

        if (declined is null) free.Add(rest!);

        int begun = 0, restored = 0;
        ulong epoch = declined is null ? ShardAdoption.EpochAbove(claims.Values.Select(one => one.Epoch), Cluster.Map, rest!) : 0;
        foreach (ShardId other in rest is { Count: > 0 } ? claims.Keys.Where(shard => shard != to) : [])
        {
            if (declined is null)
                (_, _, declined) = await AskAsync(new AdoptionPart(lost, other, PartKind.Leave, rest, epoch)).ConfigureAwait(false);
        }

        // Send this even without slots: one shard must replace the lost ones.
        if (declined is null)
        {
            (begun, _, declined) = await AskAsync(new AdoptionPart(WithPredecessors(Cluster.Map, claims), to, PartKind.Take, rest, epoch))
                .ConfigureAwait(false);
        }

        foreach (ShardId shard in claims.Keys)
        {
            if (declined is not null || Restorable(shard, claims) is not { Count: > 0 } slots) continue;
            (int taken, _, declined) = await AskAsync(new AdoptionPart(lost, shard, PartKind.Restore, slots)).ConfigureAwait(false);
            restored += taken;
        }

        return (begun, restored, declined is null ? rest!.Count - begun : 0, declined);
    }

    private async Task<(Dictionary<ShardId, ShardClaims> Claims, Declined? Declined)> AskOthersAsync()
    {
        IEnumerable<ShardId> others = Cluster.Map.Shards.Except(lost);
        (ShardId Shard, ShardClaims? Claims, Declined? Declined)[] reports = await Task.WhenAll(others.Select(async shard =>
        {
            (_, ShardClaims? claims, Declined? declined) =
                await AskAsync(new AdoptionPart(lost, shard, PartKind.Look, null)).ConfigureAwait(false);
            return (shard, claims, declined);
        })).ConfigureAwait(false);
        return reports.Select(one => one.Declined).FirstOrDefault(one => one is not null) is { } missing
            ? ([], missing) : (reports.ToDictionary(one => one.Shard, one => one.Claims!), null);
    }

    /// <summary>Returns true if the shard, or the one that has replaced it, has answered or is lost.</summary>
    private bool IsAccountedFor(ShardId shard, SlotMap map, Dictionary<ShardId, ShardClaims> claims) =>
        new[] { shard, map.SuccessorOf(shard) }.Any(one => lost.Contains(one) || claims.ContainsKey(one));

    /// <summary>
    /// Returns the lost shards, and the shards that these had replaced. The shard that takes over then replaces all of them.
    /// </summary>
    private ShardId[] WithPredecessors(SlotMap map, Dictionary<ShardId, ShardClaims> claims) =>
        [.. lost
            .Union(claims.Values.SelectMany(one => one.Granted ?? [])
                .Where(shard => !claims.ContainsKey(shard) && lost.Contains(map.SuccessorOf(shard))))
            .Take(SucceededShard.Most)];

    /// <summary>
    /// Returns the slots that a shard handed over to a lost one. Leaves out those that the lost shard passed on: another shard has them, or
    /// handed them over later.
    /// </summary>
    private static SlotSet Restorable(ShardId shard, Dictionary<ShardId, ShardClaims> claims)
    {
        var slots = new SlotSet();
        foreach ((int slot, ulong epoch) in claims[shard].Handed)
        {
            if (!claims.Any(
                other => other.Key != shard && (other.Value.Slots.Contains(slot) || other.Value.Handed.GetValueOrDefault(slot) > epoch)))
            {
                slots.Add(slot);
            }
        }

        return slots;
    }

    /// <summary>
    /// Returns the slots that no living shard has: those of the lost shards, and slots that these were given so recently that no other node
    /// has heard of it.
    /// </summary>
    private (SlotSet? Free, Declined? Declined) FindFree(Dictionary<ShardId, ShardClaims> claims, SlotSet? before, SlotSet earlier)
    {
        IReadOnlyList<ShardId>? granted = claims.Values.Select(one => one.Granted).FirstOrDefault(one => one is not null);
        SlotMap map = Cluster.Map;
        IReadOnlySet<ShardId> founders = Cluster.View.Founders;
        bool isFounderLost = founders.Count > 0 && founders.All(shard => IsAccountedFor(shard, map, claims));
        if (!isFounderLost && !claims.Values.Any(one => one.IsFounding))
        {
            string name = founders.Count == 0 ? "" : $" ({string.Join(", ", founders)})";
            return (null, new Declined(
                ProblemTable.NoLeader,
                $"the shard that created the cluster{name} does not answer. "
                + "Only that shard knows which other shards were granted slots, so start its nodes first. "
                + "If that shard is also lost for good, give both shard ids to gache cluster adopt, separated by a comma"));
        }

        foreach (ShardId shard in granted ?? [])
        {
            if (IsAccountedFor(shard, map, claims)) continue;
            return (null, new Declined(
                ProblemTable.NoLeader,
                $"shard {shard} was granted slots, but does not answer. Start its nodes first. "
                + "If the shard was recovered, start the nodes of the recovered shard. "
                + "If that shard is also lost for good, give both shard ids to gache cluster adopt, separated by a comma"));
        }

        var rest = new SlotSet();
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            // Without the founding shard's list there may be a shard that no node here knows. Then take only the slots that the lost shards
            // themselves claimed.
            ShardId owner = map.OwnerOf(slot).Shard;
            bool isFree = lost.Contains(owner) || (owner.IsNone && (granted is not null || earlier.Contains(slot)));
            if (isFree && before?.Contains(slot) != false
                && !claims.Values.Any(one => one.Slots.Contains(slot) || one.Handed.ContainsKey(slot)))
            {
                rest.Add(slot);
            }
        }

        // Without that list only this node's memory says which slots the lost shards had. Nobody could give the others away after this.
        bool isUnsure = granted is null && (!Cluster.TellsLost || (rest.Count == 0 && map.Unassigned().Count > 0));
        return isUnsure
            ? (null, new Declined(
                ProblemTable.NoLeader,
                "this node does not know which slots the lost shard had, because this node has just started, or joined after the loss. "
                + "Retry in half a minute, or ask another node"))
            : (rest, null);
    }

    private async Task<PartResult> ClaimsHereAsync()
    {
        if (Array.Find(lost, Cluster.WasRecoveredFrom) is { IsNone: false } recovered)
        {
            return new PartResult(0, null, new Declined(
                ProblemTable.NodeAlive,
                $"shard {recovered} was recovered and continues as shard {own.Status.Shard}, "
                + "which already has the slots or is receiving them. Nothing was changed"));
        }

        (ShardClaims? claims, Declined? declined) = await ShardAdoption.ClaimsAsync(permit, own, Cluster.Map, lost).ConfigureAwait(false);
        return new PartResult(0, claims, declined);
    }

    private async Task<PartResult> AskAsync(AdoptionPart part)
    {
        if (!await permit.HoldsAsync().ConfigureAwait(false)) return new PartResult(0, null, EndedRights.Of(permit));
        LeaderPlace place = await router.AwaitLeaderAsync(own, part.Of, gone).ConfigureAwait(false);
        return await (place.IsHere ? ExecuteAsync(part) : askLeader(place, part)).ConfigureAwait(false);
    }
}

/// <summary>The requests to a shard in an adoption.</summary>
internal enum PartKind
{
    /// <summary>Report its slots.</summary>
    Look,

    /// <summary>Serve slots again that it had handed over to a lost shard.</summary>
    Restore,

    /// <summary>Leave slots to another shard: take none of them at a lower epoch from now on.</summary>
    Leave,

    /// <summary>Replace the lost shards, and take over slots that begin empty.</summary>
    Take,
}

/// <summary>One shard's part in an adoption.</summary>
/// <param name="Lost">The shards that are lost.</param>
/// <param name="Of">The shard that is asked.</param>
/// <param name="Kind">The request to the shard.</param>
/// <param name="Slots">The slots; null for <see cref="PartKind.Look"/>.</param>
/// <param name="Epoch">The epoch at which the slots have their new owner; only for <see cref="PartKind.Leave"/> and
/// <see cref="PartKind.Take"/>.</param>
internal sealed record AdoptionPart(ShardId[] Lost, ShardId Of, PartKind Kind, SlotSet? Slots, ulong Epoch = 0);

/// <summary>How a shard's part in an adoption ended.</summary>
/// <param name="Slots">The number of slots that the shard took, left or serves again.</param>
/// <param name="Claims">The report of the shard; only for <see cref="PartKind.Look"/>.</param>
/// <param name="Declined">Why the part failed; null if it did not.</param>
internal readonly record struct PartResult(int Slots, ShardClaims? Claims, Declined? Declined);
