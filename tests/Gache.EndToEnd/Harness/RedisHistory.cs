using System.Net.Sockets;

namespace Gache.EndToEnd.Harness;

/// <summary>
/// Lets Redis clients send random pipelines on a few keys at the same time, and looks for one order that explains all replies (P14).
/// </summary>
/// <remarks>
/// Each round has new keys. The first two are in one slot. An order must keep each client's commands in their order, except for two reads
/// or two writes on different shards. A command with an unknown outcome may take effect at any time, or never.
/// </remarks>
/// <param name="connect">Opens a connection for the client with this number.</param>
/// <param name="shardOf">Returns the shard of a key; null if there is only one.</param>
internal sealed class RedisHistory(Func<int, Task<RespClient>> connect, Func<string, int>? shardOf = null) : IDisposable
{
    private const int Clients = 3;
    private const int Keys = 4;
    private const int CommandsOfPipeline = 5;
    private const int KeysBetween = 600; // more than a node reads at once, or sends in one call
    private const string Lost = "-UNKNOWN the connection was lost";

    private static readonly string NilsBetween = string.Concat(Enumerable.Repeat(" nil", KeysBetween));

    private readonly RespClient?[] clients = new RespClient?[Clients];
    private readonly Random random = new(14);
    private readonly string name = Guid.NewGuid().ToString("N")[..6];
    private int rounds;
    private int values;

    /// <summary>Changes the values of the keys, in which "" stands for a missing key, and returns the reply.</summary>
    private delegate string Model(string[] state);

    /// <summary>The number of commands that were carried out.</summary>
    public int Answered { get; private set; }

    /// <summary>Plays rounds until one has no order, or until this many further commands were carried out.</summary>
    /// <returns>The commands and replies of the round that has no order; null if all have one.</returns>
    public async Task<string?> FindFaultAsync(int commands)
    {
        using var late = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        for (int goal = Answered + commands; Answered < goal; late.Token.ThrowIfCancellationRequested())
            if (await PlayRoundAsync() is { } fault) return fault;

        return null;
    }

    public void Dispose()
    {
        foreach (RespClient? client in clients) client?.Dispose();
    }

    private async Task<string?> PlayRoundAsync()
    {
        string tag = $"{name}.{rounds++}";
        string[] keys = [$"{{{tag}}}a", $"{{{tag}}}b", $"c{tag}", $"d{tag}"];
        Call[][] pipelines =
            [.. clients.Select((_, client) => Enumerable.Range(0, CommandsOfPipeline).Select(_ => Choose(keys)).ToArray())];
        await Task.WhenAll(pipelines.Select((pipeline, client) => SendAsync(client, pipeline)));
        Call[] last = [.. Enumerable.Range(0, Keys).Select(key => Get(keys, key))];
        await SendAsync(0, last);

        List<Call> calls = [];
        List<int> before = []; // for each call, the bits of those that must take effect earlier
        foreach (Call[] pipeline in pipelines.Append(last))
        {
            int first = calls.Count;
            foreach (Call call in pipeline.Where(static call => !call.IsRefused))
            {
                bool Precedes(int i) => !calls[i].IsUnknown && (i < first ? pipeline == last : KeepOrder(calls[i], call));
                before.Add(Enumerable.Range(0, calls.Count).Where(Precedes).Sum(static i => 1 << i));
                calls.Add(call);
            }
        }

        Answered += calls.Count(static call => !call.IsUnknown);
        if (HasOrder(calls, before, 0, [.. Enumerable.Repeat("", Keys)], [])) return null;
        return string.Join("\n\n",
            pipelines.Append(last).Select(static pipeline => string.Join('\n', pipeline.Select(static call => call.ToString()))));
    }

    private bool KeepOrder(Call earlier, Call later) =>
        earlier.IsRead != later.IsRead || shardOf?.Invoke(earlier.Key) == shardOf?.Invoke(later.Key);

    private static bool HasOrder(List<Call> calls, List<int> before, int done, string[] state, HashSet<(int, string)> tried)
    {
        int[] open = [.. Enumerable.Range(0, calls.Count).Where(i => (done & (1 << i)) == 0)];
        if (open.All(i => calls[i].IsUnknown)) return true;
        if (!tried.Add((done, string.Join(' ', state)))) return false;
        foreach (int i in open.Where(i => (before[i] & ~done) == 0))
        {
            string[] next = [.. state];
            bool fits = calls[i].Model(next) == calls[i].Reply || calls[i].IsUnknown;
            if (fits && HasOrder(calls, before, done | (1 << i), next, tried)) return true;
        }

        return false;
    }

    private async Task SendAsync(int client, Call[] pipeline)
    {
        try
        {
            RespClient connection = clients[client] ??= await connect(client);
            await connection.SendAllAsync([.. pipeline.SelectMany(static call => call.Lines).Select(static line =>
                RespClient.Encode(line.Split(' ')))]);
            foreach (Call call in pipeline)
            {
                for (int queued = 1; queued < call.Lines.Length; queued++) await connection.ReadAsync();
                call.Reply = await connection.ReadAsync();
            }
        }
        catch (Exception lost) when (lost is IOException or SocketException)
        {
            clients[client]?.Dispose();
            clients[client] = null;
        }
    }

    private Call Choose(string[] keys)
    {
        int at = random.Next(Keys);
        (string key, string a, string b, string value) = (keys[at], keys[0], keys[1], $"v{values++}");
        string between = string.Join(' ', Enumerable.Range(0, KeysBetween).Select(i => $"{a}{i}"));
        return random.Next(rounds % 2 == 0 ? 6 : 14) switch // half of the rounds have only commands on single keys
        {
            0 or 1 or 2 => Get(keys, at),
            3 or 4 => new(key, false, state => Set(state, value, at), $"SET {key} {value}"),
            5 => new(key, false, state => state[at] == "" ? Set(state, value, at) : "nil", $"SET {key} {value} NX"),
            6 => new(key, false, state => $":{(state[at] += value).Length}", $"APPEND {key} {value}"),
            7 or 8 => new(a, false, state => Set(state, value, 0, 1), $"MSET {a} {value} {b} {value}"),
            9 => new(a, false, RemoveBoth, $"DEL {a} {b}"),
            10 or 11 => new(a, true, static state => $"[{Show(state[0])}{NilsBetween} {Show(state[1])}]", $"MGET {a} {between} {b}"),
            12 => new(a, true, CountBoth, $"EXISTS {a} {between} {b}"),
            _ => new(a, false, state => $"[{Show(state[0])} {Set(state, value, 1)}]", "MULTI", $"GET {a}", $"SET {b} {value}", "EXEC"),
        };
    }

    private static Call Get(string[] keys, int at) => new(keys[at], true, state => Show(state[at]), $"GET {keys[at]}");

    private static string Show(string value) => value == "" ? "nil" : $"\"{value}\"";

    private static string CountBoth(string[] state) => $":{state[..2].Count(static value => value != "")}";

    private static string RemoveBoth(string[] state)
    {
        string count = CountBoth(state);
        Set(state, "", 0, 1);
        return count;
    }

    private static string Set(string[] state, string value, params int[] keys)
    {
        foreach (int key in keys) state[key] = value;
        return "OK";
    }

    /// <summary>A command, or the commands of a transaction, with the last reply.</summary>
    private sealed record Call(string Key, bool IsRead, Model Model, params string[] Lines)
    {
        public string Reply { get; set; } = Lost;

        public bool IsUnknown =>
            Reply.StartsWith("-UNKNOWN ", StringComparison.Ordinal) || Reply.StartsWith("-ERR outcome unknown", StringComparison.Ordinal);

        public bool IsRefused =>
            (IsRead && IsUnknown) || Reply.Split(' ')[0] is "-TRYAGAIN" or "-CLUSTERDOWN" or "-LOADING" or "-NOTAPPLIED";

        public override string ToString()
        {
            string words = string.Join(", ", Lines.Select(static line => line.Length > 80 ? $"{line[..40]}…{line[^20..]}" : line));
            return $"{words}: {Reply.Replace(NilsBetween, " …", StringComparison.Ordinal)}";
        }
    }
}
