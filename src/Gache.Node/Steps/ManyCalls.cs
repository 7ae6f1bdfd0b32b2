using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Reads;
using Gache.Store.Commands;
using Gache.Store.Scans;

namespace Gache.Node.Steps;

/// <summary>Asks the leaders of other shards for pages and steps over the cluster port.</summary>
/// <remarks>If a write was sent and not answered, its outcome is unknown. It counts as not applied only if it surely did not arrive (P11).</remarks>
internal sealed class ManyCalls(Router router, TimeSpan timeout)
{
    /// <summary>Asks for the next keys. Earlier versions tell no types and no expiry, and the first one skips no slots.</summary>
    public async Task<Inspected<ScanPage>> ScanAsync(ClusterPeer peer, ScanQuery query)
    {
        bool passes = query.PassesForeign;
        Task<CallResult> AskAsync(CallKind kind, ReadOnlyMemory<byte> body) =>
            router.CallAsync(peer, query.From.Slot, kind, body, isRead: true, CancellationToken.None, timeout);

        CallResult result = await AskAsync(CallKind.ScanWithTypes, ManyWire.EncodeWithFlags(query)).ConfigureAwait(false);
        if (result.IsOfUnknownKind && !query.WithExpiry)
        {
            ReadOnlyMemory<byte> released = ManyWire.Encode(query with { WithValues = query.WithValues || query.NeedsTypes });
            if (passes) result = await AskAsync(CallKind.ScanOwnKeys, released).ConfigureAwait(false);
            if (result is { Outcome: CallOutcome.Refused, IsOverBound: false })
                (passes, result) = (false, await AskAsync(CallKind.ScanKeys, released).ConfigureAwait(false));
        }

        return result.Outcome == CallOutcome.Answered && ManyWire.ReadPage(result.Body, passes) is { } page
            ? page
            : new Inspected<ScanPage>(null, NotAsked(peer, result));
    }

    /// <summary>Asks for the least keys of some slots. Earlier versions refuse the call.</summary>
    /// <param name="peer">The leader.</param>
    /// <param name="slot">A slot that its shard is said to serve.</param>
    /// <param name="query">The keys to read.</param>
    public async Task<Inspected<OrderedPage>> ScanAsync(ClusterPeer peer, int slot, OrderedQuery query)
    {
        CallResult result = await router
            .CallAsync(peer, slot, CallKind.ScanInOrder, OrderedWire.Encode(query), isRead: true, CancellationToken.None, timeout)
            .ConfigureAwait(false);
        return result.Outcome == CallOutcome.Answered && OrderedWire.ReadPage(result.Body) is { } page
            ? page
            : new Inspected<OrderedPage>(null, NotAsked(peer, result));
    }

    /// <summary>Asks for a count of keys.</summary>
    /// <param name="peer">The leader.</param>
    /// <param name="slot">A slot that its shard is said to serve.</param>
    /// <param name="query">The keys to count.</param>
    public async Task<Inspected<CountedKeys>> CountAsync(ClusterPeer peer, int slot, CountQuery query)
    {
        CallResult result = await router
            .CallAsync(peer, slot, CallKind.CountKeys, ManyWire.Encode(query), isRead: true, CancellationToken.None, timeout)
            .ConfigureAwait(false);
        return result.Outcome == CallOutcome.Answered && ManyWire.ReadCount(result.Body.Span) is { } count
            ? count
            : new Inspected<CountedKeys>(null, NotAsked(peer, result));
    }

    /// <summary>Asks a peer to carry out steps.</summary>
    /// <returns>One result for each step.</returns>
    public async Task<StepEnd[]> RunAsync(ClusterPeer peer, IReadOnlyList<Step> steps, CancellationToken gone = default)
    {
        if (steps[0].Term != 0)
        {
            CallResult inTerm = await AskAsync(peer, steps, CallKind.StepsInTerm, ManyWire.EncodeInTerm(steps), gone).ConfigureAwait(false);
            return EndsOf(peer, steps, inTerm);
        }

        if (steps.Any(static step => step.IsJoined))
        {
            CallResult joined = await AskAsync(peer, steps, CallKind.JoinedReads, ManyWire.EncodeJoined(steps), gone).ConfigureAwait(false);
            if (!joined.IsOfUnknownKind) return EndsOf(peer, steps, joined);

            // A leader of an earlier version reads the keys one by one. The reads that do not fit into its call are deferred.
            Step[] first = [.. steps.Take(ManyLimits.LinesAtOnce).Select(static step => step with { IsJoined = false })];
            return [.. await RunAsync(peer, first, gone).ConfigureAwait(false), .. new StepEnd[steps.Count - first.Length]];
        }

        if (steps.Any(static step => step.Command is { } command && Command.IsNumbered(command)))
        {
            CallResult numbered = await AskAsync(peer, steps, CallKind.StepsOfLevel4, ManyWire.Encode(steps), gone).ConfigureAwait(false);
            if (!numbered.IsOfUnknownKind) return EndsOf(peer, steps, numbered);
            steps = [.. steps.Select(static step => step.Command is { } own ? step with { Command = Command.Unnumbered(own) } : step)];
        }

        bool isOfLevel3 = steps.Any(static step => step.Command is { } command && FeatureLevels.Of(command) >= FeatureLevels.Third);
        CallKind kind = isOfLevel3 || steps.Any(static step => step.IsRead) ? CallKind.StepsOfLevel3 : CallKind.Steps;
        ReadOnlyMemory<byte> body = ManyWire.Encode(steps);
        CallResult result = await AskAsync(peer, steps, kind, body, gone).ConfigureAwait(false);
        if (result.IsOfUnknownKind && !isOfLevel3) result = await AskAsync(peer, steps, CallKind.Steps, body, gone).ConfigureAwait(false);
        return EndsOf(peer, steps, result);
    }

    private static StepEnd[] EndsOf(ClusterPeer peer, IReadOnlyList<Step> steps, CallResult result)
    {
        if (result.Outcome == CallOutcome.Answered && ManyWire.ReadEnds(result.Body, steps.Count) is { } ends) return ends;

        return [.. steps.Select(step => StepEnd.Refused(RefusalOf(peer, result, step.IsRead)))];
    }

    /// <summary>Returns the refusal of a step whose call has no answer that can be read.</summary>
    public static Refusal RefusalOf(ClusterPeer peer, CallResult result, bool isRead) =>
        isRead || result.Outcome is not (CallOutcome.Unknown or CallOutcome.Answered) ? NotAsked(peer, result) : new Refusal(
            RefusalCode.Timeout,
            $"the command was forwarded to {peer.ApiAddress}, which did not answer ({result.Detail}). {Refusal.AdviceIfUnknown}");

    private static Refusal NotAsked(ClusterPeer peer, CallResult result) => result.IsOfUnknownKind
        ? new(
            RefusalCode.MemberTooOld,
            $"{peer.ApiAddress}, the leader of a shard, runs an earlier version. Upgrade all nodes, then type gache cluster upgrade")
        : new(
            result.IsOverBound ? RefusalCode.Overloaded : RefusalCode.NotLeader,
            $"could not ask {peer.ApiAddress}, the leader of the shard: {result.Detail}");

    private Task<CallResult> AskAsync(
        ClusterPeer peer, IReadOnlyList<Step> steps, CallKind kind, ReadOnlyMemory<byte> body, CancellationToken gone) =>
        router.CallAsync(peer, steps[0].Slot, kind, body, isRead: steps.All(static step => step.IsRead), gone, timeout);
}
