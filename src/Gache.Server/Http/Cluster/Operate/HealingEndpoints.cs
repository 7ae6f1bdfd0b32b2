using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Membership;
using Gache.Replication.Node;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary><c>POST /cluster/maintenance</c> and <c>POST /cluster/voters</c>: tell a shard how to heal.</summary>
internal sealed class HealingEndpoints(OperatorForwarding forwarding)
{
    /// <summary>The longest maintenance. One that was forgotten must end by itself.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromDays(7);

    private const string Form =
        """the body must look like {"for":"30m"}. Use a duration from 1s to 7d, or "0" to end the maintenance. """
        + """The optional field "shard" is an id of 32 hexadecimal digits""";

    private const string VotersForm =
        $$"""the body must look like {"voters":3}, with {{ShardSize.Form}}. The optional field "shard" is an id of 32 hexadecimal digits""";

    /// <summary>Reads the time of a maintenance. Returns false if it is not valid. Zero ends the maintenance.</summary>
    public static bool TryParse(string text, out TimeSpan time) =>
        Duration.TryParse(text, out time) && time <= Longest && (time == TimeSpan.Zero || time >= TimeSpan.FromSeconds(1));

    /// <summary>Holds the repairs of a shard for a time, or lets them continue.</summary>
    public async Task HoldRepairsAsync(HttpContext context, Permit permit, IShard shard)
    {
        if (await OperatorBody.TakeAsync(context, OperatorForms.ToHoldRepairs).ConfigureAwait(false) is not { } body) return;
        OperatorFields fields = body.Fields;
        if (!fields.TryShard(OperatorForms.Shard, out ShardId named) || !TryParse(fields.Text(OperatorForms.For) ?? "", out TimeSpan time))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, Form).ConfigureAwait(false);
            return;
        }

        if (await FindOwnAsync(context, permit, shard, named, body).ConfigureAwait(false) is not { } own) return;
        MemberAnswer answer = await shard.HoldRepairsAsync(time).ConfigureAwait(false);
        await SendAsync(context, answer, OperatorText.Held(own, time)).ConfigureAwait(false);
    }

    /// <summary>States the number of voters of a shard.</summary>
    public async Task StateSizeAsync(HttpContext context, Permit permit, IShard shard)
    {
        if (await OperatorBody.TakeAsync(context, OperatorForms.ToStateSize).ConfigureAwait(false) is not { } body) return;
        if (!body.Fields.TryShard(OperatorForms.Shard, out ShardId named)
            || !ShardSize.TryParse(body.Fields.Text(OperatorForms.Voters), out int voters))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, VotersForm).ConfigureAwait(false);
            return;
        }

        if (await FindOwnAsync(context, permit, shard, named, body).ConfigureAwait(false) is not { } own) return;
        MemberAnswer answer = await shard.StateSizeAsync(voters).ConfigureAwait(false);
        await SendAsync(context, answer, OperatorText.Sized(own, voters)).ConfigureAwait(false);
    }

    private static Task SendAsync(HttpContext context, MemberAnswer answer, byte[] done) =>
        Declined.Of(answer) is { } declined ? declined.SendAsync(context) : Page.SendAsync(context, Headers.Json, done);

    /// <summary>Returns the shard if this node must carry the request out. Otherwise it forwards or refuses, and returns null.</summary>
    private async Task<ShardId?> FindOwnAsync(HttpContext context, Permit permit, IShard shard, ShardId named, OperatorBody body)
    {
        ShardId concerned = named.IsNone ? shard.Status.Shard : named;
        if (concerned.IsNone)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.ShardUnknown,
                "this node does not belong to a shard. Specify the shard in the field \"shard\"")
                .ConfigureAwait(false);
            return null;
        }

        return await forwarding.TryPassOnAsync(context, permit, shard, concerned, body.Bytes).ConfigureAwait(false) ? null : concerned;
    }
}
