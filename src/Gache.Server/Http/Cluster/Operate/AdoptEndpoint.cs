using System.Globalization;
using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>
/// <c>POST /cluster/adopt</c>: lets other shards continue with the slots of shards that are lost for good, with all their folders.
/// </summary>
internal sealed class AdoptEndpoint(OperatorForwarding forwarding, Router router)
{
    private const string Path = "/cluster/adopt";
    private const string BodyForm = """the body must be {"lost":"SHARD","to":"SHARD"}. """
        + "Each id has 32 hexadecimal digits. Separate the ids of several lost shards with commas";

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard)
    {
        // Only another node may ask for a part. The slots in a client's part could belong to a living shard.
        bool isPart = ForwardedHop.CountOf(context) > 0;
        var form = isPart ? OperatorForms.ToAdoptPart : OperatorForms.ToAdopt;
        if (await OperatorBody.TakeAsync(context, form).ConfigureAwait(false) is not { } body) return;
        if (!body.Fields.TryShards(OperatorForms.Lost, out ShardId[] lost) || !body.Fields.TryShard(OperatorForms.To, out ShardId to)
            || to.IsNone)
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, BodyForm).ConfigureAwait(false);
        else if (router.Cluster is not { } cluster)
            await ProblemAnswer.SendAsync(
                context, ProblemTable.ShardUnknown,
                "cannot reassign the slots: this node has no cluster port, so it knows only its own shard").ConfigureAwait(false);
        else if (Adoption.WhyNot(cluster, lost, to) is { } declined)
            await declined.SendAsync(context).ConfigureAwait(false);
        else if (isPart)
            await OfOneAsync(context, permit, shard, lost, to, body).ConfigureAwait(false);
        else
            await OfAllAsync(context, permit, shard, lost, to).ConfigureAwait(false);
    }

    private Adoption AdoptionOf(HttpContext context, Permit permit, IShard own, ShardId[] lost) =>
        new(router, permit, own, lost, (place, part) => AskAsync(context, permit, place, part), context.RequestAborted);

    private async Task OfAllAsync(HttpContext context, Permit permit, IShard own, ShardId[] lost, ShardId to)
    {
        (int restored, int begun, Declined? declined) = await AdoptionOf(context, permit, own, lost).RunAsync(to).ConfigureAwait(false);
        await (declined?.SendAsync(context) ?? Page.SendAsync(context, Headers.Json, OperatorText.Adopted(restored, begun)))
            .ConfigureAwait(false);
    }

    private async Task<PartResult> AskAsync(HttpContext context, Permit permit, LeaderPlace place, AdoptionPart part)
    {
        (ForwardedAnswer? answer, Declined? declined) = await forwarding
            .AskAsync(context, permit, place, part.Of, HttpMethods.Post, Path, AdoptText.Write(part)).ConfigureAwait(false);
        if (answer is null) return new PartResult(0, null, declined);
        if (answer.Status == StatusCodes.Status200OK)
        {
            if (part.Kind == PartKind.Look && AdoptText.ReadClaims(answer.Body) is { } claims) return new PartResult(0, claims, null);
            if (part.Kind != PartKind.Look && MoveText.ReadCount(answer.Body, OperatorForms.Begun.Name) is { } taken)
                return new PartResult(taken, null, null);
        }

        return new PartResult(0, null, Declined.Read(answer.Status, answer.Body));
    }

    /// <summary>Answers another node that asks for this shard's part.</summary>
    private async Task OfOneAsync(HttpContext context, Permit permit, IShard own, ShardId[] lost, ShardId shard, OperatorBody body)
    {
        if (await forwarding.TryPassOnAsync(context, permit, own, shard, body.Bytes).ConfigureAwait(false)) return;
        bool hasEpoch = ulong.TryParse(body.Fields.Text(OperatorForms.Epoch), CultureInfo.InvariantCulture, out ulong epoch);
        if (!Enum.TryParse(body.Fields.Text(OperatorForms.PartKind), ignoreCase: true, out PartKind kind)
            || (kind != PartKind.Look && body.Fields.Slots is null)
            || (kind is PartKind.Leave or PartKind.Take && !hasEpoch))
        {
            const string Form = "'part' must be 'look', 'leave', 'take' or 'restore'. Every part except 'look' needs 'slots'. "
                + "The parts 'leave' and 'take' also need 'epoch'";
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, Form).ConfigureAwait(false);
            return;
        }

        var part = new AdoptionPart(lost, shard, kind, body.Fields.Slots, epoch);
        PartResult result = await AdoptionOf(context, permit, own, lost).ExecuteAsync(part).ConfigureAwait(false);
        byte[] answer = result.Claims is { } claims ? AdoptText.Write(claims) : MoveText.Count(OperatorForms.Begun.Name, result.Slots);
        await (result.Declined?.SendAsync(context) ?? Page.SendAsync(context, Headers.Json, answer)).ConfigureAwait(false);
    }
}
