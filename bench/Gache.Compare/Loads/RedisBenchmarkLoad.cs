using System.Globalization;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Loads;

/// <summary>Sends a work with <c>redis-benchmark</c>, so that anybody can repeat the measurement.</summary>
/// <remarks>The tool runs without <c>--threads</c>. With that option it rounds the length of a run up to a quarter of a second.</remarks>
internal sealed class RedisBenchmarkLoad(string tool, string address, RedisWork work) : ILoad
{
    private const int ItemsOfPush = 1_000;

    // The tool takes a number of requests and no time. The rate of the last run gives that number.
    private double perSecond = work.IsSlow || work.Options.Contains("-k") ? 500 : Math.Min(500 * work.Clients, 10_000) * work.Pipeline;
    private string[] command = work.Command;

    /// <summary>A command that starts the tool, for example on another host; empty for none.</summary>
    public string[] Launcher { get; init; } = [];

    /// <summary>Returns the path of the tool.</summary>
    public static string FindTool() => Workbench.Find("redis-benchmark") ?? Workbench.Find("valkey-benchmark")
        ?? throw new CompareException("redis-benchmark is not installed. To install it: apt-get install redis-tools");

    public async Task PrepareAsync(TimeSpan duration, CancellationToken stop)
    {
        if (work.IsPlain) return;
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        await connection.AskAsync(["DEL", RedisWork.HotKey], stop).ConfigureAwait(false);
        if (command.Contains(RedisWork.LimiterHash))
        {
            string hash = (await connection.AskAsync(["SCRIPT", "LOAD", RedisWork.Limiter], stop).ConfigureAwait(false)).Split("\r\n")[1];
            command = [.. command.Select(argument => argument == RedisWork.LimiterHash ? hash : argument)];
        }

        if (command[0] != "RPOP") return;
        string[] push = ["RPUSH", RedisWork.HotKey, .. Enumerable.Repeat(LoadProgram.Value, ItemsOfPush)];
        for (long items = 0; items < RequestsIn(duration) + ItemsOfPush; items += ItemsOfPush)
            await connection.AskAsync(push, stop).ConfigureAwait(false);
    }

    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        long requests = RequestsIn(duration);
        return (requests, await SendAsync(requests, stop).ConfigureAwait(false));
    }

    /// <summary>Sends this many requests, and returns how many were answered in a second.</summary>
    public async Task<double> SendAsync(long requests, CancellationToken stop)
    {
        string[] server = address.Split(':');
        string[] arguments =
        [
            .. Launcher, tool, "-h", server[0], "-p", server[1], "-c", $"{work.Clients}", "-P", $"{work.Pipeline}", "-r", $"{work.Range}",
            "-n", $"{requests}", "--csv", .. work.IsForCluster ? ["--cluster"] : (string[])[], .. work.Options, .. command,
        ];

        // The fields are the command, the rate and six latencies. The tool does not escape the quotes of a command.
        string line = await LoadProgram.RunAsync(arguments[0], arguments[1..], stop).ConfigureAwait(false);
        if (line.Split("\",\"") is not [.., string rate, _, _, _, _, _, _]
            || !double.TryParse(rate, CultureInfo.InvariantCulture, out perSecond))
            throw new CompareException($"{tool} printed no rate for {work.Name} at {address}: {line}");

        return perSecond;
    }

    /// <summary>Returns the number of requests that take about this long.</summary>
    public long RequestsIn(TimeSpan duration)
    {
        int atOnce = work.Clients * work.Pipeline;
        return (long)Math.Ceiling(perSecond * duration.TotalSeconds / atOnce) * atOnce;
    }
}
