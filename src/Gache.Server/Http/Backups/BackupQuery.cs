using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Past;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Parameters;
using Gache.Store.Slots;

namespace Gache.Server.Http.Backups;

/// <summary>The parameters of <c>GET /backup</c>, from the raw query.</summary>
/// <param name="Slots">The slots to copy.</param>
/// <param name="Shard">The shard to copy; none for the node's own shard.</param>
/// <param name="MinIndex">The entry that a member must have applied to answer; null if the leader must answer.</param>
internal readonly record struct BackupQuery(SlotSet Slots, ShardId Shard, ulong? MinIndex)
{
    /// <summary>The API address of the node that is meant; null for this one.</summary>
    public string? Node { get; init; }

    /// <summary>For how many seconds the node hands no slot over; null to change nothing.</summary>
    public int? HoldSeconds { get; init; }

    /// <summary>The kind of place that the request takes while it is answered.</summary>
    public Scarce Place => Follows ? Scarce.Archives : Scarce.Backups;

    /// <summary>The moment whose snapshot and log are wanted; null for the present slots.</summary>
    public PastMoment? AsOf { get; init; }

    /// <summary>True if an archive asks. Without a moment it wants the leader's point.</summary>
    public bool Follows { get; init; }

    /// <summary>Returns the parameters for a moment and for an archive, each after an ampersand.</summary>
    public static string Write(PastMoment? moment, bool follows)
    {
        Parameter asOf = moment is { IsIndex: true } ? QueryParameters.AsOfIndex : QueryParameters.AsOfDate;
        return One(asOf, moment?.Value) + One(QueryParameters.AfterIndex, moment?.After) + (follows ? "&follow=true" : "");

        static string One(Parameter parameter, ulong? value) =>
            value is null ? "" : FormattableString.Invariant($"&{parameter.Name}={value}");
    }

    /// <summary>Reads a query.</summary>
    /// <returns>Null if the query is valid, else the problem, with its text in <paramref name="detail"/>.</returns>
    public static Problem? Parse(ReadOnlySpan<char> raw, out BackupQuery query, out string detail)
    {
        query = new BackupQuery(SlotSet.All, default, null);
        var parameters = new QueryReader(raw, HttpMethods.Get, "/backup", QueryParameters.OfBackup);
        ulong? after = null;
        while (parameters.Read())
        {
            if (parameters.Parameter == QueryParameters.MinIndex) query = query with { MinIndex = (ulong)parameters.Number };
            else if (parameters.Parameter == QueryParameters.HoldMoves) query = query with { HoldSeconds = (int)parameters.Number };
            else if (parameters.Parameter == QueryParameters.AsOfDate) query = query with { AsOf = new((ulong)parameters.Number) };
            else if (parameters.Parameter == QueryParameters.AsOfIndex) query = query with { AsOf = new((ulong)parameters.Number, true) };
            else if (parameters.Parameter == QueryParameters.AfterIndex) after = (ulong)parameters.Number;
            else if (parameters.Parameter == QueryParameters.Follow) query = query with { Follows = parameters.IsTrue };
            else if (parameters.Parameter == QueryParameters.ShownBy) query = query with { Node = parameters.Text.ToString() };
            else if (parameters.Parameter == QueryParameters.BackedUpShard)
            {
                if (ShardId.TryParse(parameters.Text.ToString(), out ShardId shard)) query = query with { Shard = shard };
                else parameters.RefuseValue(
                    "the parameter 'shard' must be a shard id of 32 hexadecimal digits. GET /cluster lists the shards");
            }
            else if (SlotSet.TryParse(parameters.Text.ToString(), out SlotSet slots)) query = query with { Slots = slots };
            else parameters.RefuseValue(
                $"the parameter 'slots' must list numbers or ranges from 0 to {Slot.Count - 1}, such as slots=0-5000,7000");
        }

        if (query.AsOf is { IsIndex: true } place) query = query with { AsOf = place with { After = after } };
        else if (after is not null && parameters.Wrong is null)
            parameters.Refuse(ProblemTable.ParameterAmbiguous, "after-index needs as-of-index");
        detail = parameters.Detail;
        return parameters.Wrong;
    }
}
