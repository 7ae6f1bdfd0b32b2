using System.Globalization;
using StackExchange.Redis;

namespace Gache.RedisLibraries;

/// <summary>Runs the scenarios of JSON and search, which need an empty server. It prints a line for each check.</summary>
internal sealed class SearchSteps
{
    private const int TimeoutMilliseconds = 60_000;

    private bool hasFailed;

    /// <summary>Returns the exit code.</summary>
    public static int Run(Uri url)
    {
        using ConnectionMultiplexer modern = Connect(url, RedisProtocol.Resp3);
        using ConnectionMultiplexer classic = Connect(url, RedisProtocol.Resp2); // this Redis OM cannot read the maps of RESP3
        var steps = new SearchSteps();
        RedisStackScenario.Play(modern.GetDatabase(), steps);
        RedisOmScenario.Play(classic, steps);
        return steps.hasFailed ? 1 : 0;
    }

    /// <summary>Compares a result with its expected text. The items of a list are joined with spaces.</summary>
    public void Expect(string name, string expected, Func<object?> run)
    {
        string? actual;
        try
        {
            object? result = run();
            actual = result is IEnumerable<string> items ? string.Join(' ', items) : Convert.ToString(result, CultureInfo.InvariantCulture);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            actual = failure.ToString();
        }

        hasFailed |= actual != expected;
        Console.WriteLine(actual == expected ? $"ok {name}" : $"FAILED {name}: expected {expected}, but got {actual}");
    }

    private static ConnectionMultiplexer Connect(Uri url, RedisProtocol protocol) => ConnectionMultiplexer.Connect(new ConfigurationOptions
    {
        EndPoints = { url.Authority },
        Protocol = protocol,
        Ssl = url.Scheme == "rediss",
        SslHost = url.Scheme == "rediss" ? url.Host : null,
        Password = url.UserInfo is [':', .. var password] ? password : null,
        ConnectTimeout = TimeoutMilliseconds,
        SyncTimeout = TimeoutMilliseconds,
    });
}
