using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Gache.Cli.Terminals;

namespace Gache.Cli.Operate.Act;

/// <summary>Writes progress as JSON lines, for scripts. A line that says nothing new is written again after pauses that double, up to a minute.</summary>
internal sealed class ProgressLines(Terminal terminal, TimeProvider clock)
{
    /// <summary>How often callers look at the state and write a line.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private string? last;
    private long written; // when the last line was written
    private TimeSpan pause;

    /// <summary>Writes the state, unless the last line says the same and is recent.</summary>
    public void Write<T>(T seen, JsonTypeInfo<T> type)
    {
        string line = JsonSerializer.Serialize(seen, type);
        if (line != last) pause = Interval;
        else if (clock.GetElapsedTime(written) < pause) return;
        (last, written, pause) = (line, clock.GetTimestamp(), pause * 2 < LongestPause ? pause * 2 : LongestPause);
        terminal.WriteJson(line);
    }
}
