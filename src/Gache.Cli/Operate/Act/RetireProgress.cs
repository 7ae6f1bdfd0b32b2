using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Spectre.Console;

namespace Gache.Cli.Operate.Act;

/// <summary>A shard that is retired.</summary>
/// <param name="Shard">The id of the shard.</param>
/// <param name="NextSteps">Tells the operator what to do when the shard has no slots any more.</param>
internal sealed record Retirement(string Shard, string NextSteps)
{
    /// <summary>Returns the next steps for the emptied shard. Without its last entries, the archive would have a hole.</summary>
    public string Advise(ShardJson? shard) => shard?.ArchivedUntil is not { } archived ? NextSteps
        : $"Warning: the archive ends at {archived}, and lacks the last entries of this shard. "
            + "Keep the shard's nodes running, check that gache backup --follow runs, and run this command again";
}

/// <summary>Follows a shard until its nodes may stop. Updates a line on a terminal. Elsewhere writes JSON lines.</summary>
/// <remarks>A node may show the new owner of a slot before that owner has confirmed it. So only the shard's own log counts.</remarks>
internal sealed class RetireProgress(ClusterClient client, Terminal terminal, TimeProvider clock, Retirement goal)
{
    private const string Repeat = "Keep the shard's nodes running, and run the same command again";

    /// <summary>How long the shard may be silent, or seem to have slots after its last move. Gossip lags behind the logs.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly ProgressLines lines = new(terminal, clock);
    private ShardJson? shard; // as it was seen last

    /// <summary>Returns the moves in a shard's own log, or null with the reply that has none.</summary>
    public static async Task<(MovesJson? Moves, Reply Reply)> MovesOfAsync(ClusterClient client, string shard, CancellationToken end)
    {
        Reply reply = await client.GetAsync($"/cluster/moves?shard={shard}", end).ConfigureAwait(false);
        return (reply.IsSuccess ? reply.Read(Wire.Default.MovesJson) : null, reply);
    }

    /// <summary>Follows the moves that this command began, and then all others of the shard.</summary>
    /// <param name="moves">The target shard of each slot that this command moves.</param>
    /// <param name="end">Cancelled by a signal.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> FollowAsync(IReadOnlyDictionary<int, string> moves, CancellationToken end)
    {
        if (moves.Count > 0)
        {
            int code = await new MoveProgress(client, terminal, clock, moves).FollowAsync(end).ConfigureAwait(false);
            if (code != ToolExitCode.Done) return code;
        }

        try
        {
            string? fault = terminal.IsScreen
                ? await DrawAsync(end).ConfigureAwait(false)
                : await WaitAsync(seen => lines.Write(seen, Wire.Default.RetireJson), end).ConfigureAwait(false);
            if (fault is not null) return terminal.Refuse(ToolExitCode.Failed, $"{fault}. {Repeat}");
            terminal.Output.WriteLine(Printable.Line($"shard {ClusterView.Short(goal.Shard)} has no slots any more. {goal.Advise(shard)}"));
            return ToolExitCode.Done;
        }
        catch (OperationCanceledException)
        {
            return terminal.Refuse(ToolExitCode.Failed, $"interrupted, but the moves continue. {Repeat}");
        }
    }

    /// <returns>Null once the shard has neither moves nor slots, else the reason why it still has.</returns>
    private async Task<string?> WaitAsync(Action<RetireJson> show, CancellationToken end)
    {
        long lastMove = clock.GetTimestamp();
        while (true)
        {
            (MovesJson? moves, Reply reply) = await MovesOfAsync(client, goal.Shard, end).ConfigureAwait(false);
            string? fault = null;
            if (moves is null)
            {
                fault = $"this command cannot get the shard's status: {reply.Words}";
            }
            else if (Math.Max(moves.Left, moves.Moves.Length) is > 0 and var unfinished)
            {
                show(new RetireJson(goal.Shard, unfinished));
                lastMove = clock.GetTimestamp();
            }
            else if ((fault = await WhyNotEmptyAsync(end).ConfigureAwait(false)) is null)
            {
                if (shard?.ArchivedUntil is null || clock.GetElapsedTime(lastMove) > Timeout) return null;
            }

            if (fault is not null && clock.GetElapsedTime(lastMove) > Timeout) return fault;
            await Task.Delay(ProgressLines.Interval, clock, end).ConfigureAwait(false);
        }
    }

    private async Task<string?> WhyNotEmptyAsync(CancellationToken end)
    {
        Reply reply = await client.GetAsync("/cluster", end).ConfigureAwait(false);
        if (!reply.IsSuccess || reply.Read(Wire.Default.ShardJsonArray) is not { } shards)
            return $"this command cannot get the shard's status: {reply.Words}";
        shard = Array.Find(shards, candidate => candidate.Shard == goal.Shard);
        return shard is { Slots.Length: > 0 } ? $"shard {ClusterView.Name(shard)} still has slots" : null;
    }

    private Task<string?> DrawAsync(CancellationToken end) => Screen.Of(terminal).Status().StartAsync(
        "finishing the moves", line => WaitAsync(seen => line.Status = $"finishing the moves: {seen.Unfinished} left", end));
}
