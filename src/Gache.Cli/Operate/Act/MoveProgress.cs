using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Spectre.Console;

namespace Gache.Cli.Operate.Act;

/// <summary>Follows slots until each has reached its target shard. Draws a bar on a terminal. Elsewhere writes JSON lines.</summary>
internal sealed class MoveProgress(ClusterClient client, Terminal terminal, TimeProvider clock, IReadOnlyDictionary<int, string> goal)
{
    private static readonly TimeSpan BarInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a node may be silent. It may be restarting.</summary>
    private static readonly TimeSpan SilenceBound = TimeSpan.FromSeconds(30);

    /// <summary>How long slots may be away from their target while no move is running. What nodes know about each other is slightly old.</summary>
    private static readonly TimeSpan SettleBound = TimeSpan.FromSeconds(10);

    private readonly ProgressLines lines = new(terminal, clock);

    /// <summary>Follows the moves to their end.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> FollowAsync(CancellationToken end)
    {
        try
        {
            return terminal.IsScreen
                ? await DrawAsync(end).ConfigureAwait(false)
                : await LoopAsync(ProgressLines.Interval, seen => lines.Write(seen, Wire.Default.ProgressJson), end).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return terminal.Refuse(ToolExitCode.Failed, "interrupted, but the moves continue in the cluster: to see them, run gache cluster show");
        }
    }

    private async Task<int> LoopAsync(TimeSpan interval, Action<ProgressJson> show, CancellationToken end)
    {
        long answered = clock.GetTimestamp();
        long moving = answered; // when a move was last running, or nobody could say
        while (true)
        {
            (ProgressJson? seen, bool isMoving, Reply reply) = await LookAsync(end).ConfigureAwait(false);
            long now = clock.GetTimestamp();
            if (isMoving || seen is null) moving = now;
            if (seen is not null)
            {
                answered = now;
                show(seen);
                if (seen.Left == 0) return ToolExitCode.Done;
                if (clock.GetElapsedTime(moving) > SettleBound) return RefuseStanding(seen.Left);
            }
            else if (!reply.IsForNow || clock.GetElapsedTime(answered) > SilenceBound)
            {
                return RefuseBlind(reply);
            }

            await Task.Delay(interval, clock, end).ConfigureAwait(false);
        }
    }

    private int RefuseStanding(int left) => terminal.Refuse(
        ToolExitCode.Failed, $"{left} slots have not moved, and no move is running. "
            + "The move was aborted or refused, or another move sent the slots elsewhere. To see the owners, run gache cluster show");

    private int RefuseBlind(Reply reply) => terminal.Refuse(
        reply.IsSuccess ? ToolExitCode.Failed : reply.ExitCode,
        $"the moves continue, but this command cannot show their progress: {(reply.IsSuccess ? $"{client.At} does not answer like a gache node" : reply.Words)}");

    /// <summary>Reads the current state: the owners as the cluster reports them, and the states of running moves.</summary>
    private async Task<(ProgressJson? Seen, bool IsMoving, Reply Reply)> LookAsync(CancellationToken end)
    {
        Reply moves = await client.GetAsync("/cluster/moves", end).ConfigureAwait(false);
        if (!moves.IsSuccess || moves.Read(Wire.Default.MovesJson) is not { } under) return (null, false, moves);
        Reply cluster = await client.GetAsync("/cluster", end).ConfigureAwait(false);
        if (!cluster.IsSuccess || cluster.Read(Wire.Default.ShardJsonArray) is not { } shards) return (null, false, cluster);

        ShardJson?[] owners = new ClusterView(shards).Owners();
        MoveJson[] ours = [.. under.Moves.Where(move => goal.ContainsKey(move.Slot))];
        int left = goal.Count(pair => owners[pair.Key]?.Shard != pair.Value);
        var states = new SortedDictionary<string, int>(ours.CountBy(move => move.State).ToDictionary(StringComparer.Ordinal), StringComparer.Ordinal);
        // Moves that are not listed may be ours.
        return (new ProgressJson(goal.Count, goal.Count - left, left, states, Waits(shards, owners)), ours.Length > 0 || under.Left > under.Moves.Length, cluster);
    }

    /// <summary>Returns why slots cannot move now: a shard that gives or takes them has no leader. Null if all have one.</summary>
    private string? Waits(ShardJson[] shards, ShardJson?[] owners)
    {
        HashSet<string> concerned = [.. goal.Where(pair => owners[pair.Key]?.Shard != pair.Value).SelectMany(pair => (string?[])[owners[pair.Key]?.Shard, pair.Value]).OfType<string>()];
        string[] leaderless = [.. shards.Where(shard => shard.Leader.Length == 0 && concerned.Contains(shard.Shard)).Select(shard => ClusterView.Short(shard.Shard))];
        return leaderless.Length == 0 ? null : $"no leader in shard {string.Join(", ", leaderless)}";
    }

    private Task<int> DrawAsync(CancellationToken end) => Screen.Of(terminal).Progress().StartAsync(bar =>
    {
        string what = $"moving {goal.Count} slots";
        ProgressTask task = bar.AddTask(what, maxValue: goal.Count);
        return LoopAsync(BarInterval, seen => (task.Value, task.Description) = (seen.Moved, seen.Waits is null ? what : $"{what}: waiting, {seen.Waits}"), end);
    });
}
