using System.Globalization;

namespace Gache.Compare.Loads;

/// <summary>Sends HTTP's POST with <c>wrk</c>, to 10,000 keys in turn.</summary>
internal sealed class WrkLoad(string tool, string address, string folder) : ILoad
{
    private const string Script = """
        local requests, last = {}, 0
        function init(args)
          for key = 1, 10000 do requests[key] = wrk.format("POST", "/key/" .. key, nil, args[1]) end
        end
        function request()
          last = last % #requests + 1
          return requests[last]
        end
        function done(summary)
          local e = summary.errors
          print(string.format("%d %d %d", summary.requests, summary.duration, e.connect + e.read + e.write + e.status + e.timeout))
        end
        """;

    private readonly string scriptFile = Path.Combine(folder, "post.lua");

    public Task PrepareAsync(TimeSpan duration, CancellationToken stop) => File.WriteAllTextAsync(scriptFile, Script, stop);

    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        string[] arguments =
        [
            "-t", "1", "-c", $"{LoadProgram.Clients}", "-d", $"{(int)Math.Ceiling(duration.TotalSeconds)}", "-s", scriptFile,
            $"http://{address}", "--", LoadProgram.Value,
        ];
        string line = await LoadProgram.RunAsync(tool, arguments, stop).ConfigureAwait(false);
        if (line.Split(' ') is not [string answered and not "0", string microseconds, "0"])
            throw new CompareException($"wrk got errors or no answers from {address}. Requests, microseconds and errors: {line}");

        long requests = long.Parse(answered, CultureInfo.InvariantCulture);
        return (requests, requests * 1e6 / long.Parse(microseconds, CultureInfo.InvariantCulture));
    }
}
