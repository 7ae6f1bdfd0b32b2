using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Access;
using Gache.Server.Http.Bodies;
using Gache.Store.Slots;

namespace Gache.Server.Http.Many;

/// <summary>Carries out pages and steps that other nodes ask for, on this node's shard. It never forwards them.</summary>
/// <param name="shard">Returns the shard, or null while the node starts.</param>
/// <param name="budget">The budget of the answers.</param>
/// <param name="outdated">Returns the slots that the shard must not serve, although its log says so; see <see cref="Gache.Cluster.ClusterNode.Outdated"/>.</param>
/// <param name="isComparing">Returns true while the node compares its slots with those of other shards; see <see cref="Gache.Cluster.ClusterNode.IsComparing"/>.</param>
internal sealed class ManyHandler(Func<IShard?> shard, ByteBudget budget, Func<SlotSet?> outdated, Func<bool> isComparing) : ICallHandler
{
    /// <summary>The refusal of a node that must compare its slots first. The caller tries again.</summary>
    public static readonly Refusal Comparing = new(RefusalCode.NotServed, "the node has just started: it waits for a leader, or is comparing its slots with those of other shards");

    private static readonly Refusal Starting = new(RefusalCode.NotServing, "the node is starting");

    private static readonly Refusal StartedFromOldData = new(RefusalCode.NotServed, "the shard was started from old data, and has handed a slot over since");

    private const int BytesOfEnd = 256; // the result of a step without its value

    /// <summary>The node that the client asked has already checked the rights.</summary>
    private static readonly Permit Judged = Grant.Open.For(Rights.None)!;

    /// <inheritdoc/>
    public void Handle(Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer) => Handle(from, kind, body, answer, CancellationToken.None);

    /// <inheritdoc/>
    public void Handle(Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        // A call that cannot be read comes from a later version. It gets no answer, and its caller runs into its timeout.
        Func<IShard, Task<ReadOnlyMemory<byte>>>? work = null;
        var share = new BudgetShare(budget); // values count with their real sizes, so that many small reads fit at once
        if (kind is CallKind.ScanKeys or CallKind.ScanOwnKeys && ManyWire.ReadQuery(body.Span, kind == CallKind.ScanOwnKeys) is { } query)
            work = async here => share.TryGrow(BodyLimits.AnswerShareBytes) ? ManyWire.Encode(await ShardWork.ScanAsync(Judged, here, query, outdated()).ConfigureAwait(false)) : ManyWire.Encode(ShardWork.NoRoom);
        else if (StepsOf(kind, body.Span) is { } steps)
            work = async here => share.TryGrow(steps.Count * BytesOfEnd) ? ManyWire.Encode(await RunAsync(here, steps, share, abandoned).ConfigureAwait(false)) : ManyWire.Encode(ShardWork.NoRoom);
        if (work is null) return;
        ThreadPool.UnsafeQueueUserWorkItem(static state => _ = state.Handler.AnswerAsync(state.Work, state.Share, state.Answer), (Handler: this, Work: work, Share: share, Answer: answer), preferLocal: false);
    }

    private static List<Step>? StepsOf(CallKind kind, ReadOnlySpan<byte> body) => kind switch
    {
        CallKind.Steps => ManyWire.ReadSteps(Judged, body),
        CallKind.JoinedReads => ManyWire.ReadJoined(Judged, body),
        _ => null,
    };

    private async Task<StepEnd[]> RunAsync(IShard here, List<Step> steps, BudgetShare share, CancellationToken abandoned)
    {
        SlotSet? old = outdated();
        List<Step> served = old is null ? steps : steps.FindAll(step => !old.Contains(step.Slot));
        StepEnd[] ends = served.Count > 0 ? await ShardWork.RunAsync(here, served, share, abandoned).ConfigureAwait(false) : [];
        if (served.Count == steps.Count) return ends;
        int next = 0;
        return [.. steps.Select(step => old!.Contains(step.Slot) ? StepEnd.Refused(StartedFromOldData) : ends[next++])];
    }

    private async Task AnswerAsync(Func<IShard, Task<ReadOnlyMemory<byte>>> work, BudgetShare share, Action<ReadOnlyMemory<byte>> answer)
    {
        try
        {
            IShard? here = shard();
            Refusal? whyNot = here is null ? Starting : isComparing() ? Comparing : null;
            answer(whyNot is null ? await work(here!).ConfigureAwait(false) : ManyWire.Encode(whyNot));
        }
        finally
        {
            share.Dispose();
        }
    }
}
