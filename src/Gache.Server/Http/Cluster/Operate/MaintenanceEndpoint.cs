using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Membership;
using Gache.Replication.Node;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary><c>POST /cluster/maintenance</c>: holds the repairs of a shard for a time, or lets them continue.</summary>
internal sealed class MaintenanceEndpoint(OperatorForwarding forwarding)
{
    /// <summary>The longest maintenance. One that was forgotten must end by itself.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromDays(7);

    private const string Form =
        """the body is {"for":"30m"}, with a time from 1s to 7d, or "0" to end it. It may add "shard", an id of 32 hexadecimal digits""";

    /// <summary>Reads the time of a maintenance. Returns false if it is not valid. Zero ends the maintenance.</summary>
    public static bool TryParse(string text, out TimeSpan time) =>
        Duration.TryParse(text, out time) && time <= Longest && (time == TimeSpan.Zero || time >= TimeSpan.FromSeconds(1));

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard)
    {
        if (await OperatorBody.TakeAsync(context, OperatorForms.ToHoldRepairs).ConfigureAwait(false) is not { } body) return;
        OperatorFields fields = body.Fields;
        if (!fields.TryShard(OperatorForms.Shard, out ShardId named) || !TryParse(fields.Text(OperatorForms.For) ?? "", out TimeSpan time))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, Form).ConfigureAwait(false);
            return;
        }

        ShardId concerned = named.IsNone ? shard.Status.Shard : named;
        if (concerned.IsNone)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.ShardUnknown, "this node belongs to no shard: name one, as \"shard\"")
                .ConfigureAwait(false);
            return;
        }

        if (await forwarding.TryPassOnAsync(context, permit, shard, concerned, body.Bytes).ConfigureAwait(false)) return;
        MemberAnswer answer = await shard.HoldRepairsAsync(time).ConfigureAwait(false);
        await (Declined.Of(answer) is { } declined
            ? declined.SendAsync(context)
            : Page.SendAsync(context, Headers.Json, OperatorText.Held(concerned, time))).ConfigureAwait(false);
    }
}
