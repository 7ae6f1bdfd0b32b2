namespace Gache.Cli.Playground;

/// <summary>A line of a node's log, in the server's plain format: <c>2026-01-31 12:00:00.000Z info  message [100]</c>.</summary>
internal static class NodeLine
{
    private static readonly string[] RoutineLevels = ["trace", "debug", "info"];

    /// <summary>Returns true for the line with which a leader reports a repair.</summary>
    public static bool IsRepair(string line) => line.EndsWith(" [170]", StringComparison.Ordinal);

    /// <summary>Returns true for a log line below warning level. Other output counts as important, because it may say why a node does not start.</summary>
    public static bool IsRoutine(string line) =>
        line.Split(' ', 4, StringSplitOptions.RemoveEmptyEntries) is [_, var time, var level, _] && time.EndsWith('Z') && RoutineLevels.Contains(level, StringComparer.Ordinal);
}
