using Gache.Cli.Operate.Api;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Spectre.Console;

namespace Gache.Cli.Operate.Act;

/// <summary>
/// Removes a member. Repeats the request while the shard answers "not now": a leader that is removed hands over first, and its successor must be elected.
/// Updates a line on a terminal. Elsewhere writes JSON lines.
/// </summary>
internal sealed class RemoveProgress(ClusterClient asked, Terminal terminal, TimeProvider clock, Removal goal)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long the request may be refused or stay without an answer.</summary>
    private static readonly TimeSpan StandstillBound = TimeSpan.FromSeconds(30);

    /// <summary>The code for a member that the shard does not know. Perhaps an earlier request has already removed it.</summary>
    public const string Unknown = "node-unknown";

    private readonly ShardSight sight = new(asked, goal.Shard, goal.Staying);
    private readonly ProgressLines lines = new(terminal, clock);

    /// <summary>Repeats the request until the member is removed, or the request is refused for good or for too long.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> FollowAsync(CancellationToken end)
    {
        try
        {
            Reply last = terminal.IsScreen
                ? await DrawAsync(end).ConfigureAwait(false)
                : await LoopAsync(seen => lines.Write(seen, Wire.Default.RemoveJson), end).ConfigureAwait(false);
            if (!last.IsSuccess)
            {
                return terminal.Refuse(last.ExitCode, last.IsForNow
                    ? $"the removal of {goal.Name} is not confirmed yet: {last.Words}. "
                        + "Nothing is lost: run the same command again to continue"
                    : last.Words);
            }
            terminal.Output.WriteLine(Printable.Line($"done: {goal.Name} is no longer a member"));
            return ToolExitCode.Done;
        }
        catch (OperationCanceledException)
        {
            return terminal.Refuse(ToolExitCode.Failed, "interrupted, but the cluster may still execute the request: to see the result, run gache cluster show");
        }
    }

    /// <returns>The last answer. It is a success if the member is removed.</returns>
    private async Task<Reply> LoopAsync(Action<RemoveJson> show, CancellationToken end)
    {
        long begun = clock.GetTimestamp();
        Reply reply = await SendAsync(null, show, end).ConfigureAwait(false);
        while (reply.IsForNow && clock.GetElapsedTime(begun) <= StandstillBound)
        {
            await Task.Delay(Interval, clock, end).ConfigureAwait(false);
            show(await LookAsync(reply.Words, end).ConfigureAwait(false)); // also finds a node that answers, in case the last one has stopped
            reply = await SendAsync(reply.Words, show, end).ConfigureAwait(false);
            if (reply.Code == Unknown) reply = reply with { Status = 200 };
        }

        if (reply.IsSuccess) show(new RemoveJson(States.Removed, goal.Member.Id, null));
        return reply;
    }

    /// <summary>Sends the request, and shows the state while there is no answer. Under load a leader takes seconds to hand over.</summary>
    private async Task<Reply> SendAsync(string? waits, Action<RemoveJson> show, CancellationToken end)
    {
        Task<Reply> request = sight.SendAsync(goal.Request, end);
        while (await Task.WhenAny(request, Task.Delay(ProgressLines.Interval, clock, end)).ConfigureAwait(false) != request)
        {
            end.ThrowIfCancellationRequested();
            show(await LookAsync(waits, end).ConfigureAwait(false));
        }

        return await request.ConfigureAwait(false);
    }

    private async Task<RemoveJson> LookAsync(string? waits, CancellationToken end)
    {
        (ShardJson? shard, _) = await sight.LookAsync(end).ConfigureAwait(false);
        bool leads = shard?.Leader is { Length: > 0 } leader && leader == goal.Member.Api;
        return new RemoveJson(leads ? States.HandingOver : States.Removing, goal.Member.Id, waits);
    }

    private Task<Reply> DrawAsync(CancellationToken end) => Screen.Of(terminal).Status().StartAsync(
        $"removing {Markup.Escape(Printable.Line(goal.Name))}",
        line => LoopAsync(seen => line.Status = Markup.Escape(Printable.Line($"{seen.State} {goal.Name}{(seen.Waits is { } why ? $": {why}" : "")}")), end));

    private static class States
    {
        public const string HandingOver = "handing-over";
        public const string Removing = "removing";
        public const string Removed = "removed";
    }
}
