using System.Text.Json;

namespace Gache.EndToEnd.Harness;

/// <summary>Checks that a node whose operator follows a recipe logs that it is ready, and nothing that worries without need.</summary>
internal static class CalmLog
{
    /// <summary>A little less than the time after which a node reports that it waits, or that a peer is missing.</summary>
    private static readonly TimeSpan Lasting = TimeSpan.FromSeconds(9);

    private static readonly string[] OfBusyMachine = ["identify itself in time", "alarm slow-leader", "alarm member-missing"];

    /// <summary>Returns the message with which the node became ready.</summary>
    public static async Task<string> CheckAsync(ChildProcess node)
    {
        await Wait.UntilAsync($"{node.Name} logs that it is ready", () => node.Errors.Contains("\"event\":500,"));
        Line[] lines = [.. node.Errors.Lines.Where(line => line.Contains("\"event\":", StringComparison.Ordinal)).Select(Parse)];
        foreach (Line line in lines)
        {
            if (line.Message.StartsWith("alarm insecure", StringComparison.Ordinal)) continue; // it always asks for an action
            bool isAboutPeer = line.Event is 303 or 304 or 308 or 330;
            bool isCalm = line.Level == "info" && !isAboutPeer && !line.Message.Contains("slots none", StringComparison.Ordinal);
            bool mayHaveLasted = (isAboutPeer || line.Event == 132) && line.Time - lines[0].Time > Lasting;
            bool isAboutSpeed = line.Event is 160 or 404 or 416 or 568 or 592 || OfBusyMachine.Any(line.Message.Contains);
            if (!isCalm && !mayHaveLasted && !isAboutSpeed) throw new InvalidOperationException($"{node.Name} logs without need: {line}");
        }

        return lines.Single(line => line.Event == 500).Message;
    }

    private static Line Parse(string line) => JsonSerializer.Deserialize<Line>(line, JsonSerializerOptions.Web)!;

    private sealed record Line(DateTimeOffset Time, string Level, int Event, string Message);
}
