using Gache.Cluster.Calls;
using Gache.Commands.Channels;
using Gache.Node.Requests;
using Gache.Primitives;

namespace Gache.Node.Channels;

/// <summary>Takes the reports of other nodes about their subscribers, and adds them to this node's counts.</summary>
/// <param name="router">Has the clock.</param>
/// <param name="counts">The counts.</param>
/// <param name="budget">Limits the memory of all lists (P10). A topic that does not fit is not counted, but gets its messages.</param>
internal sealed class RemoteSubscribers(Router router, SubscriberCounts counts, SubscriptionBudget budget) : ICallHandler
{
    private const int BytesOfTopic = 128; // beside its own

    private static readonly TimeSpan BetweenChecks = TimeSpan.FromMilliseconds(500);

    private readonly Lock gate = new();
    private readonly Dictionary<NodeId, NodeList> lists = [];
    private ITimer? timer;

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned) =>
        _ = AnswerAsync(from, body, answer);

    private async Task AnswerAsync(Caller from, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer)
    {
        await router.Yield(); // the counts may be locked by a command, and this thread delivers other calls
        answer(SubscriberReport.Read(body.Span) is { } report && TryTake(from, report) ? SubscriberReport.Taken : SubscriberReport.Unknown);
    }

    private bool TryTake(Caller from, SubscriberReport report)
    {
        lock (gate)
        {
            bool isKnown = lists.TryGetValue(from.Node, out NodeList? list) && list.Process == from.ProcessNonce;
            if (isKnown && report.Number <= list!.Number) return true;
            if (!isKnown && !report.IsFirst) return false;
            if (report.IsFirst)
            {
                Forget(from.Node);
                lists.Add(from.Node, list = new NodeList(from.ProcessNonce));
            }

            (list!.Number, list.HeardAt, list.LeaseMilliseconds) = (report.Number, router.Time.GetTimestamp(), report.LeaseMilliseconds);
            foreach ((byte[] topic, int count) in report.Topics) Set(list, topic, count);
            timer ??= router.Time.CreateTimer(static self => ((RemoteSubscribers)self!).Expire(), this, BetweenChecks, BetweenChecks);
            return true;
        }
    }

    private void Set(NodeList list, byte[] topic, int count)
    {
        int before = list.Topics.GetValueOrDefault(topic);
        int bytes = BytesOfTopic + topic.Length + Topics.IndexBytesOf(topic);
        if (count == before || (before == 0 && !budget.TryTake(bytes))) return;
        if (count > 0) list.Topics[topic] = count;
        else if (list.Topics.RemoveAndShrink(topic)) budget.Return(bytes);
        counts.Add(topic, count - before);
    }

    private void Forget(NodeId node)
    {
        if (!lists.Remove(node, out NodeList? list)) return;
        foreach (byte[] topic in list.Topics.Keys.ToArray()) Set(list, topic, 0);
    }

    private void Expire()
    {
        lock (gate)
        {
            foreach ((NodeId node, NodeList list) in lists.ToArray())
                if (router.Time.GetElapsedTime(list.HeardAt).TotalMilliseconds > list.LeaseMilliseconds) Forget(node);

            if (lists.Count > 0) return;
            timer?.Dispose();
            timer = null;
        }
    }

    private sealed class NodeList(ulong process)
    {
        public ulong Process => process;

        public Dictionary<byte[], int> Topics { get; } = new(ByteKeys.Instance);

        public ulong Number { get; set; }

        public long HeardAt { get; set; }

        public uint LeaseMilliseconds { get; set; }
    }
}
