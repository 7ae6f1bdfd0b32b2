using System.Globalization;
using Gache.Cluster;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Many;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;
using Gache.Store.Slots;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary><c>/cluster/move</c>: POST moves slots to another shard. DELETE keeps those that have not been handed over yet, or deletes
/// copies that a recovery left behind.</summary>
/// <remarks>
/// A request may name slots of any shards. It is split by owner, and each owner's leader gets its part, which names the shard (<c>from</c>). The split is a hint, as
/// all routing is: the owner's log decides, and accepts its part whole or not at all.
/// </remarks>
internal sealed class MoveEndpoint(ShardLeaders leaders, RequestRouter router)
{
    private const string Path = "/cluster/move";

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard)
    {
        bool isPost = context.Request.Method == HttpMethods.Post;
        if (!isPost && context.Request.Method != HttpMethods.Delete)
        {
            context.Response.Headers.Allow = "POST, DELETE";
            await ProblemAnswer.SendAsync(context, ProblemTable.MethodNotAllowed, $"{Path} takes POST and DELETE").ConfigureAwait(false);
            return;
        }

        if (await OperatorBody.TakeAsync(context, isPost ? OperatorForms.ToMove : OperatorForms.ToKeep).ConfigureAwait(false) is not { } body) return;
        if (body.Fields.Slots is not { Count: > 0 } slots || !body.Fields.TryShard(OperatorForms.To, out ShardId to) || !body.Fields.TryShard(OperatorForms.From, out ShardId from) || to.IsNone == isPost
            || !body.Fields.TryShard(OperatorForms.DropCopiesAt, out ShardId keeper) || (!keeper.IsNone && !from.IsNone))
        {
            string form = isPost ? """{"slots":[[first,last],…],"to":"SHARD"}""" : """{"slots":[[first,last],…]}""";
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, $"the body must be {form}; a shard's id has 32 hexadecimal digits").ConfigureAwait(false);
            return;
        }

        ShardId? target = isPost ? to : null;
        if (isPost && !IsKnown(shard, to))
            await ProblemAnswer.SendAsync(context, ProblemTable.ShardUnknown, $"this node knows no shard {to}; GET /cluster lists the shards").ConfigureAwait(false);
        else if (isPost && router.Cluster?.RivalOf(to) is { IsNone: false } rival)
            await ProblemAnswer.SendAsync(context, ProblemTable.ShardUnknown, $"shard {to} was replaced by shard {rival}, so it may not get slots. If shard {rival} is gone for good, forget its nodes").ConfigureAwait(false);
        else if (!keeper.IsNone)
            await DropCopiesAsync(context, permit, shard, keeper, slots, body.Bytes).ConfigureAwait(false);
        else if (router.Cluster is not { } cluster)
            await OfOneAsync(context, permit, shard, shard.Status.Shard, slots, target, body.Bytes).ConfigureAwait(false);
        else if (!from.IsNone)
            await OfOneAsync(context, permit, shard, from, slots, target, body.Bytes).ConfigureAwait(false);
        else
            await OfManyAsync(context, permit, shard, cluster, slots, target).ConfigureAwait(false);
    }

    private bool IsKnown(IShard own, ShardId shard) => own.Status.Shard == shard || router.Cluster?.Knows(shard) == true;

    /// <summary>Handles slots that all belong to one shard. The leader of that shard carries out the request.</summary>
    private async Task OfOneAsync(HttpContext context, Permit permit, IShard own, ShardId shard, SlotSet slots, ShardId? to, ReadOnlyMemory<byte> body)
    {
        LeaderPlace place = await leaders.FindSoonAsync(own, shard, context.RequestAborted).ConfigureAwait(false);
        if (!place.IsHere && shard != to)
        {
            await leaders.PassOnAsync(context, permit, place, shard, body).ConfigureAwait(false);
            return;
        }

        (int count, Declined? declined) = await CarryOutAsync(permit, own, shard, slots, to).ConfigureAwait(false);
        await (declined is null ? AcceptAsync(context, to, count) : (to is null && count > 0 ? Partly(count, to, [declined]) : declined).SendAsync(context)).ConfigureAwait(false);
    }

    private async Task DropCopiesAsync(HttpContext context, Permit permit, IShard own, ShardId keeper, SlotSet slots, ReadOnlyMemory<byte> body)
    {
        LeaderPlace place = await leaders.FindSoonAsync(own, keeper, context.RequestAborted).ConfigureAwait(false);
        if (!place.IsHere)
        {
            await leaders.PassOnAsync(context, permit, place, keeper, body).ConfigureAwait(false);
            return;
        }

        IEnumerable<(int Slot, ulong Epoch)> copies = (router.Cluster?.KeptCopies ?? []).Where(copy => slots.Contains(copy.Slot));
        (int dropped, Declined? declined) = await ShardMoves.DropCopiesAsync(permit, own, copies).ConfigureAwait(false);
        await (declined?.SendAsync(context) ?? Page.SendAsync(context, Headers.Json, MoveText.Count(OperatorForms.Dropped.Name, dropped))).ConfigureAwait(false);
    }

    private async Task OfManyAsync(HttpContext context, Permit permit, IShard own, ClusterNode cluster, SlotSet slots, ShardId? to)
    {
        (Dictionary<ShardId, SlotSet> parts, Declined? wrong) = Split(cluster.Map, cluster.Former, slots, to);
        if (wrong is not null)
        {
            await wrong.SendAsync(context).ConfigureAwait(false);
            return;
        }

        (int Count, Declined? Declined)[] ends = await Task.WhenAll(parts.Select(part => PartAsync(context, permit, own, part.Key, part.Value, to))).ConfigureAwait(false);
        int count = ends.Sum(end => end.Count);
        List<Declined> declined = [.. ends.Select(end => end.Declined).OfType<Declined>()];
        bool isNothingDone = count == 0 && declined.Count == ends.Length && declined.TrueForAll(one => one.Problem.Outcome == Outcomes.NotApplied);
        await (declined.Count == 0 ? AcceptAsync(context, to, count) : (isNothingDone ? declined[0] : Partly(count, to, declined)).SendAsync(context)).ConfigureAwait(false);
    }

    private static (Dictionary<ShardId, SlotSet> Parts, Declined? Wrong) Split(SlotMap map, SlotMap former, SlotSet slots, ShardId? to)
    {
        var parts = new Dictionary<ShardId, SlotSet>();
        foreach (int slot in slots.Slots)
        {
            (ShardId owner, _) = map.OwnerOf(slot);
            if (owner.IsNone && former.OwnerOf(slot).Shard is { IsNone: false } before && before != to) owner = before;
            if (owner.IsNone) return (parts, new Declined(ProblemTable.SlotsUnassigned, $"no shard owns slot {slot}, so nobody can give it away"));
            if (owner == to) continue; // there already
            if (!parts.TryGetValue(owner, out SlotSet? part)) parts.Add(owner, part = new SlotSet());
            part.Add(slot);
        }

        return (parts, parts.Count > 0 ? null : new Declined(ProblemTable.SlotsThere, $"shard {to} already owns slots {slots}"));
    }

    private async Task<(int Count, Declined? Declined)> PartAsync(HttpContext context, Permit permit, IShard own, ShardId shard, SlotSet slots, ShardId? to)
    {
        LeaderPlace place = await leaders.FindSoonAsync(own, shard, context.RequestAborted).ConfigureAwait(false);
        if (place.IsHere) return await CarryOutAsync(permit, own, shard, slots, to).ConfigureAwait(false);
        (ForwardedAnswer? answer, Declined? declined) =
            await leaders.AskAsync(context, permit, place, shard, context.Request.Method, Path, MoveText.Request(slots, shard, to)).ConfigureAwait(false);
        if (answer is null) return (0, declined);
        return answer.Status is >= 200 and < 300 && MoveText.ReadCount(answer.Body, NameOf(to)) is { } count ? (count, null) : (0, Declined.Read(answer.Status, answer.Body));
    }

    private async Task<(int Count, Declined? Declined)> CarryOutAsync(Permit permit, IShard own, ShardId shard, SlotSet slots, ShardId? to)
    {
        if (router.Cluster is { IsComparing: true }) return (0, new Declined(ProblemTable.NoLeader, ManyHandler.Comparing.Detail));
        if (router.Cluster?.Outdated?.Overlaps(slots) is true) return (0, new Declined(ProblemTable.SlotsBusy, $"shard {shard} was started from old data and has handed some of these slots over since; its /readyz says what to do"));
        if (to == shard) return (0, new Declined(ProblemTable.SlotsThere, $"slots {slots} would move from shard {shard} to itself"));
        return to is { } target ? await ShardMoves.BeginAsync(permit, own, slots, target).ConfigureAwait(false) : await ShardMoves.KeepAsync(permit, own, slots).ConfigureAwait(false);
    }

    private static string NameOf(ShardId? to) => (to is null ? OperatorForms.Kept : OperatorForms.Moving).Name;

    private static Task AcceptAsync(HttpContext context, ShardId? to, int count)
    {
        context.Response.StatusCode = to is null ? StatusCodes.Status200OK : StatusCodes.Status202Accepted;
        return Page.SendAsync(context, Headers.Json, MoveText.Count(NameOf(to), count));
    }

    private static Declined Partly(int count, ShardId? to, List<Declined> declined) => new(
        ProblemTable.PartlyDone,
        string.Create(CultureInfo.InvariantCulture, $"{count} slots are {NameOf(to)}. For the others this failed, or the result is unknown: {string.Join("; ", declined.Select(one => one.Detail).Distinct())}. Ask again: nothing is done twice"));
}
