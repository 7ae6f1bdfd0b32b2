using Gache.Node.Alarms;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Node.Top;

/// <summary>Adds up the reports of all nodes. Callers that ask at the same time share one round of calls (P10).</summary>
internal sealed class ClusterTop
{
    /// <summary>Rates over a shorter time would be noise.</summary>
    private static readonly TimeSpan ShortestSample = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private readonly NodeTop own;
    private readonly ClusterAlarms alarms;
    private readonly AllNodes nodes;
    private readonly Router router;
    private readonly Dictionary<Scope, Task<TopReport>> rounds = [];

    /// <summary>Creates it, and lets this node reply to the others.</summary>
    public ClusterTop(NodeTop own, ClusterAlarms alarms, AllNodes nodes, Router router)
    {
        (this.own, this.alarms, this.nodes, this.router) = (own, alarms, nodes, router);
        nodes.ReplyTo(NodeQuestion.Top, _ => own.Report().Encode());
        nodes.ReplyTo(NodeQuestion.ApplicationTop, body =>
            new ByteReader(body.Span).ReadUInt32() is > 0 and <= Databases.MaxApplication and var id
                ? own.Of(Scope.Of((int)id)).Report().Encode()
                : default);
    }

    /// <summary>Returns the report of the cluster. If some node has only just begun to sample, that takes a second.</summary>
    /// <param name="scope">An application to report alone, or all. The caller checks the rights.</param>
    public Task<TopReport> GatherAsync(Scope scope)
    {
        lock (gate)
        {
            foreach ((Scope one, Task<TopReport> ended) in rounds)
                if (ended.IsCompleted) rounds.Remove(one);

            return rounds.GetValueOrDefault(scope) ?? (rounds[scope] = RunRoundAsync(scope));
        }
    }

    private async Task<TopReport> RunRoundAsync(Scope scope)
    {
        Task<TopSlowCall[]> slow = own.ReadSlowLog(scope);
        Task<AlarmReport> raised = alarms.GatherAsync();
        TopReport report = await AskAsync(scope).ConfigureAwait(false);
        if (report.Sampled < ShortestSample)
        {
            await Task.Delay(ShortestSample - report.Sampled, router.Time).ConfigureAwait(false);
            report = await AskAsync(scope).ConfigureAwait(false);
        }

        return report with { SlowLog = await slow.ConfigureAwait(false), Alarms = (await raised.ConfigureAwait(false)).Alarms };
    }

    private async Task<TopReport> AskAsync(Scope scope)
    {
        var body = new ByteWriter();
        if (scope.IsApplication) scope.WriteTo(body);
        NodeQuestion question = scope.IsApplication ? NodeQuestion.ApplicationTop : NodeQuestion.Top;
        NodeReply[] replies = await nodes.AskAsync(question, body.WrittenMemory).ConfigureAwait(false);
        await router.Yield(); // this thread reads from a peer
        var reports = new List<TopReport>();
        SortedSet<string> missing = nodes.AddressesWith(replies);
        foreach (NodeReply reply in replies)
        {
            if (TopReport.Parse(reply.Body.Span) is not { } report) continue;
            reports.Add(report);
            missing.Remove(reply.Node);
        }

        return TopReport.Sum(reports) with { Missing = [.. missing] };
    }
}
