using System.Globalization;
using Gache.Compare.Wires;
using static Gache.Compare.Loads.LoadProgram;

namespace Gache.Compare.Loads;

/// <summary>A command that <c>redis-benchmark</c> repeats.</summary>
/// <param name="Name">Its name in <c>--works</c>.</param>
/// <param name="Title">Its name in the table.</param>
/// <param name="Command">The command and its arguments.</param>
internal sealed record RedisWork(string Name, string Title, params string[] Command)
{
    /// <summary>The number of keys that <c>SET</c> and <c>GET</c> choose from.</summary>
    public const int KeyCount = 100_000;

    /// <summary>The key of all other commands.</summary>
    public const string HotKey = "hot";

    /// <summary>A rate limiter with a fixed window.</summary>
    public const string Limiter = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end "
        + "return n <= tonumber(ARGV[2]) and 1 or 0";

    /// <summary>The argument that stands for the hash of <see cref="Limiter"/>.</summary>
    public const string LimiterHash = "HASH";

    private const string Json = "local t = {} for i = 1, 200 do "
        + "t[i] = {id = i, name = 'user' .. i, price = i * 1.25 + 0.99, active = i % 2 == 0, tags = {'a', 'b'}} end "
        + "return #cjson.decode(cjson.encode(t))";

    // redis-benchmark replaces this by twelve random digits.
    private const string Number = "__rand_int__";

    /// <summary>All works, in the order of the table.</summary>
    public static IReadOnlyList<RedisWork> All { get; } =
    [
        new("set", "`SET`", "SET", $"key:{Number}", Value),
        new("get", "`GET`", "GET", $"key:{Number}"),
        new("set16", "`SET`, 16 in a pipeline", "SET", $"key:{Number}", Value) { Pipeline = 16 },
        new("get16", "`GET`, 16 in a pipeline", "GET", $"key:{Number}") { Pipeline = 16 },
        new("incr", "`INCR` on one key", "INCR", HotKey),
        new("hset", "`HSET` on one key", "HSET", HotKey, $"item{Number}", Value),
        new("lpush", "`LPUSH` on one key", "LPUSH", HotKey, Value),
        new("rpop", "`RPOP` on one key", "RPOP", HotKey),
        new("sadd", "`SADD` on one key", "SADD", HotKey, $"item{Number}"),
        new("zadd", "`ZADD` on one key", "ZADD", HotKey, Number, $"item{Number}"),
        new("xadd", "`XADD` on one key", "XADD", HotKey, "*", "field", Value),
        new("script", "a rate limiter's script on one key", "EVALSHA", LimiterHash, "1", HotKey, "60000", "100"),
        new("json", "a script that encodes and decodes 200 records as JSON", "EVAL", Json, "1", HotKey),
    ];

    /// <summary>The number of commands that a client sends at once.</summary>
    public int Pipeline { get; init; } = 1;

    /// <summary>The number of connections.</summary>
    public int Clients { get; init; } = LoadProgram.Clients;

    /// <summary>True if a server may need milliseconds for one command. The first run then has few requests.</summary>
    public bool IsSlow { get; init; }

    /// <summary>Further options of the tool.</summary>
    public string[] Options { get; init; } = [];

    /// <summary>The number of keys that a plain work chooses from.</summary>
    public int Keys { get; init; } = KeyCount;

    /// <summary>True if the tool runs in cluster mode. It then replaces <c>{tag}</c> by the tag of a slot.</summary>
    public bool IsForCluster => Command.Any(static argument => argument.Contains("{tag}", StringComparison.Ordinal));

    /// <summary>True for <c>SET</c> and <c>GET</c>, which every contestant knows.</summary>
    public bool IsPlain => !Command.Contains(HotKey);

    /// <summary>The range of the random numbers. Nearly each item is new, because adding a known member would write nothing.</summary>
    public int Range => IsPlain ? Keys : 1_000_000_000;

    /// <summary>Returns the key with a number, as <c>redis-benchmark</c> writes it.</summary>
    public static string KeyOf(int number) => string.Create(CultureInfo.InvariantCulture, $"key:{number:D12}");

    /// <summary>Sets all keys, so that each <c>GET</c> returns a value.</summary>
    public static async Task SetKeysAsync(string address, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        await connection.SetAsync(KeyCount, static n => (KeyOf(n), Value), stop).ConfigureAwait(false);
    }
}
