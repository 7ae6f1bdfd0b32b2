using System.Globalization;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Commands;
using Gache.Cli.Operate.View;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Spectre.Console;

namespace Gache.Cli.Operate.Act;

/// <summary>Waits for a new member, then removes the old one. Updates a line on a terminal. Elsewhere writes JSON lines.</summary>
internal sealed class ReplaceProgress(ClusterClient asked, Terminal terminal, TimeProvider clock, Replacement goal)
{
    private static readonly TimeSpan ScreenInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>How long there may be no progress: nobody answers, the new member is not listed or not heard, or the removal is refused for now.</summary>
    /// <remarks>Catching up has no time limit: a snapshot takes as long as it needs, and nothing reports its progress.</remarks>
    private static readonly TimeSpan StandstillBound = TimeSpan.FromSeconds(30);

    private const int MaxCaughtUpPolls = 20;
    private const string Again = ". Nothing is lost: run the same command again to continue";

    private readonly ShardSight sight = new(asked, goal.Shard, goal.Staying);
    private readonly ProgressLines lines = new(terminal, clock);
    private int caughtUpPolls;
    private bool staysSpare; // another node already has the old member's vote

    /// <summary>Follows the replacement to its end.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> FollowAsync(CancellationToken end)
    {
        try
        {
            (ReplaceJson last, Reply? refused) = terminal.IsScreen
                ? await DrawAsync(end).ConfigureAwait(false)
                : await LoopAsync(ProgressLines.Interval, seen => lines.Write(seen, Wire.Default.ReplaceJson), end).ConfigureAwait(false);
            if (last.State != States.Replaced) return terminal.Refuse(refused?.ExitCode ?? ToolExitCode.Failed, $"{goal.OldName} is not replaced yet: {last.Waits}{Again}");
            string role = staysSpare ? "is a spare" : "is a voter";
            if (terminal.IsScreen)
                terminal.Output.WriteLine(Printable.Line($"done: {goal.Address} {role}, and {goal.OldName} is no longer a member"));
            return ToolExitCode.Done;
        }
        catch (OperationCanceledException)
        {
            return terminal.Refuse(ToolExitCode.Failed, $"interrupted, and the cluster will not remove {goal.OldName} by itself{Again}");
        }
    }

    /// <summary>Repeats the step until the replacement is done, is refused for good, or makes no progress for too long.</summary>
    private async Task<(ReplaceJson Last, Reply? Refused)> LoopAsync(TimeSpan interval, Action<ReplaceJson> show, CancellationToken end)
    {
        long moved = clock.GetTimestamp(); // the time of the last progress
        while (true)
        {
            (ReplaceJson seen, Reply? refused) = await StepAsync(end).ConfigureAwait(false);
            if (seen.Waits is null) moved = clock.GetTimestamp();
            show(seen);
            if (seen.State == States.Replaced) return (seen, refused);
            if (refused is { IsForNow: false } || clock.GetElapsedTime(moved) > StandstillBound) return (seen, refused);
            await Task.Delay(interval, clock, end).ConfigureAwait(false);
        }
    }

    /// <summary>Looks at the shard and takes the next possible step.</summary>
    /// <returns>The state of the replacement, and the cluster's answer if it refused something.</returns>
    private async Task<(ReplaceJson Seen, Reply? Refused)> StepAsync(CancellationToken end)
    {
        (ShardJson? shard, Reply last) = await sight.LookAsync(end).ConfigureAwait(false);
        if (shard is null) return (new ReplaceJson(States.Joining, null, null, null, WhyBlind(last)), last.IsSuccess ? null : last);
        if (goal.NewIn(shard) is not { } fresh)
        {
            string absent = $"shard {ClusterView.Name(shard)} does not list a new member at {goal.Address}";
            return (new ReplaceJson(States.Joining, null, null, null, absent), null);
        }
        string? waits = shard.Leader.Length == 0 ? $"shard {ClusterView.Name(shard)} has no leader now" : Unheard(fresh);

        // A joiner without space for the data stays a learner. The swap is then refused, and says why.
        bool votes = MemberSubcommands.IsVoter(fresh);
        caughtUpPolls = fresh.Lag == 0 ? caughtUpPolls + 1 : caughtUpPolls;
        bool maySwap = fresh.Spare || (caughtUpPolls > MaxCaughtUpPolls && goal.IsOldIn(shard));
        if (!votes && !maySwap) return (Seen(States.CatchingUp, fresh, waits), null);
        staysSpare = !votes && !shard.Members.Any(one => one.Id == goal.Old.Id && MemberSubcommands.IsVoter(one));
        if (!goal.IsOldIn(shard)) return (Seen(States.Replaced, fresh, null), null);
        if (waits is not null) return (Seen(States.Removing, fresh, waits), null);

        Reply reply = await sight.SendAsync(votes ? goal.Removal : goal.SwapWith(fresh), end).ConfigureAwait(false);
        bool isOut = reply.IsSuccess || reply.Code == RemoveProgress.Unknown; // the shard may just have replaced it by itself
        return isOut ? (Seen(States.Replaced, fresh, null), null) : (Seen(States.Removing, fresh, reply.Words), reply);
    }

    private string WhyBlind(Reply last) => last.IsSuccess ? $"{last.From} shows no shard {ClusterView.Short(goal.Shard)} with members" : last.Words;

    private static ReplaceJson Seen(string state, MemberJson fresh, string? waits) => new(state, fresh.Id, fresh.Lag, fresh.Reachable, waits);

    private static string? Unheard(MemberJson fresh) => fresh.Reachable is false
        ? $"the new member {ClusterView.Name(fresh)} does not respond: check that it runs, and that its --raft-join names a live member"
        : null;

    private Task<(ReplaceJson Last, Reply? Refused)> DrawAsync(CancellationToken end) => Screen.Of(terminal).Status().StartAsync(
        "looking", line => LoopAsync(ScreenInterval, seen => line.Status = Markup.Escape(Printable.Line(Line(seen))), end));

    private static string Line(ReplaceJson seen)
    {
        string member = seen.Member is { } id ? $" {ClusterView.Short(id)}" : "";
        string lag = seen.Lag is > 0 and { } entries ? string.Create(CultureInfo.InvariantCulture, $", behind by {entries}") : "";
        return $"{seen.State}{member}{lag}{(seen.Waits is { } why ? $": {why}" : "")}";
    }

    private static class States
    {
        public const string Joining = "joining";
        public const string CatchingUp = "catching-up";
        public const string Removing = "removing";
        public const string Replaced = "replaced";
    }
}
