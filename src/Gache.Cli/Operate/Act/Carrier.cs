using System.Text;
using Gache.Cli.Operate.Api;
using Gache.Cli.Terminals;
using Gache.Primitives;

namespace Gache.Cli.Operate.Act;

/// <summary>Explains an intention, asks for consent, carries it out, and follows it to its end.</summary>
/// <param name="terminal">The terminal for explanations and questions.</param>
/// <param name="clock">The clock for progress.</param>
internal sealed class Carrier(Terminal terminal, TimeProvider clock)
{
    /// <summary>Carries out a plan.</summary>
    /// <param name="client">The client of the node that the user named.</param>
    /// <param name="plan">The plan that the subcommand made.</param>
    /// <param name="isDryRun">True to explain only.</param>
    /// <param name="isAgreed">True if the user typed <c>--yes</c>.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> CarryOutAsync(ClusterClient client, Plan plan, bool isDryRun, bool isAgreed)
    {
        foreach (string line in plan.Findings) terminal.Output.WriteLine(Printable.Line(line));
        if (plan.IsRefused) return terminal.Refuse(ToolExitCode.Failed, plan.Words);
        if (plan.Intention is not { } intention)
        {
            terminal.Output.WriteLine(Printable.Line(plan.Words));
            return ToolExitCode.Done;
        }

        Explain(intention);
        if (isDryRun)
        {
            IEnumerable<Request> first = intention.Handovers.Select(HandoverProgress.RequestOf).Concat(intention.Requests);
            foreach (Request request in first.Concat(intention.OfShards?.Requests.Select(one => one.Request) ?? []))
                terminal.Output.WriteLine($"would send: {Curl(client, request)}");
            if (intention.Removal is { } removal) terminal.Output.WriteLine($"would send: {Curl(client, removal.Request)}");
            if (intention.Replacement is { } replacement)
                terminal.Output.WriteLine($"would send, once the new member is a voter: {Curl(client, replacement.Removal)}");
            return ToolExitCode.Done;
        }

        if (intention.NeedsConsent && !isAgreed && AskConsent() is { } code) return code;
        using var signals = new StopSignals();
        int led = await new HandoverProgress(client, terminal, clock).FollowAsync(intention.Handovers, signals.End).ConfigureAwait(false);
        if (intention.Handovers.Count > 0 && (intention.Requests.Count == 0 || signals.End.IsCancellationRequested)) return led;
        (Reply? last, int? failed) = await SendAsync(client, intention, signals.End).ConfigureAwait(false);
        int rest = failed ?? await FollowAsync(client, intention, last, signals.End).ConfigureAwait(false);
        return rest == ToolExitCode.Done ? led : rest;
    }

    private static string Curl(ClusterClient target, Request request) =>
        $"curl -L -X {request.Method} {target.CurlTarget}{request.Path} -d '{Encoding.UTF8.GetString(request.Body)}'";

    private void Explain(Intention intention)
    {
        foreach (string line in intention.Does) terminal.Output.WriteLine(Printable.Line(line));
        foreach (string line in intention.Needs) terminal.Output.WriteLine(Printable.Line($"needs: {line}"));
    }

    private int? AskConsent()
    {
        if (!terminal.CanAsk) return terminal.Refuse(ToolExitCode.Usage, "nothing was done: there is no terminal for the confirmation. To make the change, add --yes");
        terminal.Output.Write("continue? [y/N] ");
        if (terminal.Input.ReadLine()?.Trim() is "y" or "Y" or "yes") return null;
        terminal.Output.WriteLine("nothing was done");
        return ToolExitCode.Failed;
    }

    /// <returns>The last answer if there was one, and the exit code if a request was not accepted.</returns>
    private async Task<(Reply? Last, int? Failed)> SendAsync(ClusterClient target, Intention intention, CancellationToken end)
    {
        Reply? last = null;
        for (int sent = 0; sent < intention.Requests.Count; sent++)
        {
            Reply reply;
            try
            {
                reply = await target.SendAsync(intention.Requests[sent], end).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return (last, terminal.Refuse(ToolExitCode.Failed, "interrupted, but the cluster may still execute the request: to see the result, run gache cluster show"));
            }

            last = reply;
            if (reply.IsSuccess) continue;
            string rest = sent > 0 ? $"; the cluster accepted {sent} of {intention.Requests.Count} requests before this one, and is executing them" : "";
            string doubt = reply.Status is 0 or 504 ? "; the cluster may still have accepted the request: to see the result, run gache cluster show" : "";
            return (last, terminal.Refuse(reply.ExitCode, reply.Words + rest + doubt));
        }

        return (last, null);
    }

    private async Task<int> FollowAsync(ClusterClient client, Intention intention, Reply? last, CancellationToken end)
    {
        if (intention.Retirement is { } retirement)
            return await new RetireProgress(client, terminal, clock, retirement).FollowAsync(intention.Goal, end).ConfigureAwait(false);
        if (intention.Goal.Count > 0) return await new MoveProgress(client, terminal, clock, intention.Goal).FollowAsync(end).ConfigureAwait(false);
        if (intention.Replacement is { } replacement) return await new ReplaceProgress(client, terminal, clock, replacement).FollowAsync(end).ConfigureAwait(false);
        if (intention.Removal is { } removal) return await new RemoveProgress(client, terminal, clock, removal).FollowAsync(end).ConfigureAwait(false);
        if (intention.OfShards is { } change)
            return await new ShardsProgress(client, terminal, clock).FollowAsync(change, end).ConfigureAwait(false);
        terminal.Output.WriteLine(intention.Afterwards(last));
        return ToolExitCode.Done;
    }
}
