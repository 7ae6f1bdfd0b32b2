using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Replication;
using Gache.Replication.Reads;
using Gache.Store.Scans;

namespace Gache.Server.Http.Many;

/// <summary>Asks the leaders of other shards for pages and steps over the cluster port.</summary>
/// <remarks>If a write was sent and not answered, its outcome is unknown. It counts as not applied only if it surely did not arrive (P11).</remarks>
internal sealed class ManyCalls(ICalls calls, TimeSpan timeout)
{
    /// <summary>Asks for the next keys. A node of the released version skips no slots: its page ends where its own slots end.</summary>
    public async Task<Inspected<ScanPage>> ScanAsync(ClusterPeer peer, ScanQuery query)
    {
        bool passes = query.PassesForeign;
        CallResult result = await AskAsync(peer, passes ? CallKind.ScanOwnKeys : CallKind.ScanKeys, ManyWire.Encode(query)).ConfigureAwait(false);
        if (passes && result is { Outcome: CallOutcome.Refused, IsOverBound: false }) (passes, result) = (false, await AskAsync(peer, CallKind.ScanKeys, ManyWire.Encode(query)).ConfigureAwait(false));
        return result.Outcome == CallOutcome.Answered && ManyWire.ReadPage(result.Body, passes) is { } page
            ? page
            : new Inspected<ScanPage>(null, NotAsked(peer, result));
    }

    /// <summary>Asks a peer to carry out steps.</summary>
    /// <returns>One result for each step.</returns>
    public async Task<StepEnd[]> RunAsync(ClusterPeer peer, IReadOnlyList<Step> steps, CancellationToken gone = default)
    {
        if (steps.Any(static step => step.IsJoined))
        {
            CallResult joined = await AskAsync(peer, CallKind.JoinedReads, ManyWire.EncodeJoined(steps), gone).ConfigureAwait(false);
            if (!joined.IsOfUnknownKind) return EndsOf(peer, steps, joined);

            // A leader of an earlier version reads the keys one by one. The reads that do not fit into its call are deferred.
            Step[] first = [.. steps.Take(ManyLimits.LinesAtOnce).Select(static step => step with { IsJoined = false })];
            return [.. await RunAsync(peer, first, gone).ConfigureAwait(false), .. new StepEnd[steps.Count - first.Length]];
        }

        return EndsOf(peer, steps, await AskAsync(peer, CallKind.Steps, ManyWire.Encode(steps), gone).ConfigureAwait(false));
    }

    private static StepEnd[] EndsOf(ClusterPeer peer, IReadOnlyList<Step> steps, CallResult result)
    {
        if (result.Outcome == CallOutcome.Answered && ManyWire.ReadEnds(result.Body, steps.Count) is { } ends) return ends;

        bool mayHaveArrived = result.Outcome is CallOutcome.Unknown or CallOutcome.Answered;
        Refusal notAsked = NotAsked(peer, result);
        var unknown = new Refusal(RefusalCode.Timeout, $"the command was forwarded to {peer.ApiAddress}, which did not answer ({result.Detail}). {Refusal.AdviceIfUnknown}");
        return [.. steps.Select(step => StepEnd.Refused(mayHaveArrived && !step.IsRead ? unknown : notAsked))];
    }

    private static Refusal NotAsked(ClusterPeer peer, CallResult result) => new(
        result.IsOverBound ? RefusalCode.Overloaded : RefusalCode.NotLeader, $"could not ask {peer.ApiAddress}, the leader of the shard: {result.Detail}");

    private Task<CallResult> AskAsync(ClusterPeer peer, CallKind kind, ReadOnlyMemory<byte> body, CancellationToken gone = default) =>
        calls.CallAsync(peer.ClusterAddress, peer.Node, kind, body, timeout, continuesOnPool: true, gone);
}
