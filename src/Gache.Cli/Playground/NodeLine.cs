namespace Gache.Cli.Playground;

/// <summary>A line of a node's log, in the server's plain format: <c>2026-01-31 12:00:00.000Z info  message [100]</c>.</summary>
internal static class NodeLine
{
    /// <summary>Returns the playground's own sentence for a start, an election or a repair; null for any other line.</summary>
    public static string? StoryOf(string line, NodePlan node) => line[(line.LastIndexOf(' ') + 1)..] switch
    {
        "[500]" => $"{node.Name} is ready",
        "[103]" => $"{node.Name} now leads shard {node.Shard}",
        "[170]" => $"\nshard {node.Shard} has repaired itself. If you restart the replaced node, it joins as a spare\n",
        _ => null,
    };

    /// <summary>Returns true for a log line below warning level. Other output may say why a node does not start.</summary>
    public static bool IsRoutine(string line) => LevelOf(line) is "trace" or "debug" or "info";

    /// <summary>Returns true for a warning.</summary>
    public static bool IsWarning(string line) => LevelOf(line) is "warn";

    private static string? LevelOf(string line) =>
        line.Split(' ', 4, StringSplitOptions.RemoveEmptyEntries) is [_, var time, var level, _] && time.EndsWith('Z') ? level : null;
}
