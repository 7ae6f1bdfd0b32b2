namespace Gache.Outside;

/// <summary>Compares the commands on lists with those of a real <c>redis-server</c>.</summary>
public sealed class ListComparisonTests
{
    private static readonly string[] Keys = ["one", "two", "three"];
    private static readonly string[] Short = ["", "a", "a", "b", "c", "1", "2", "10"];
    private static readonly string[] Ends = ["LEFT", "RIGHT", "left", "right", "LEFT", "RIGHT", "up"];
    private static readonly string[] Timeouts = ["0", "0", "0.01", "5", "-1", "x", ""];

    private static readonly string[] Numbers =
    [
        "0", "0", "1", "1", "2", "3", "7", "127", "128", "-1", "-1", "-2", "-5", "-129", "500", "-500", "x", "",
        "9223372036854775807", "-9223372036854775808",
    ];

    private readonly Queue<string[]> waiting = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(RedisComparison.OnDisk)]
    public Task Random_commands_on_lists_are_answered_as_a_real_server_does(int seed) =>
        RedisComparison.RunAsync(seed, random => waiting.Count > 0 ? waiting.Dequeue() : Next(random), static (_, reply) => reply);

    private string[] Next(Random random)
    {
        string key = Key();
        return random.Next(32) switch
        {
            0 or 1 or 2 or 3 => [Pick("LPUSH", "RPUSH", "LPUSHX", "RPUSHX"), key, Element(), .. Some(3, Element)],
            4 => [Pick("LPUSH", "RPUSH"), key, .. Enumerable.Range(0, random.Next(120, 131)).Select(_ => Pick(Short))],
            5 or 6 or 7 => [Pick("LPOP", "RPOP"), key, .. Some(1, Number)],
            8 or 9 => ["LRANGE", key, Number(), Number()],
            10 or 11 => ["LRANGE", key, "0", "-1"],
            12 => [Pick("LLEN", "TYPE", "EXISTS", "PERSIST"), key],
            13 => ["LINDEX", key, Number()],
            14 => ["LSET", key, Pick(Numbers[..^2]), Element()], // Redis cuts a huge index to 32 bits, and sets that item
            15 or 16 or 17 => ["LINSERT", key, Pick("BEFORE", "AFTER", "after", "before", "x"), Element(), Element()],
            18 or 19 => ["LREM", key, Number(), Element()],
            20 => ["LTRIM", key, Number(), Number()],
            21 or 22 => ["LPOS", key, Element(), .. Options(3, "RANK", "COUNT", "MAXLEN", "rank", "count", "x")],
            23 or 24 => ["LMOVE", key, Key(), Pick(Ends), Pick(Ends)],
            25 => ["RPOPLPUSH", key, Key()],
            26 => ["LMPOP", .. Many()],
            27 or 28 => Once(random.Next(4) switch
            {
                0 => [Pick("BLPOP", "BRPOP"), key, .. Some(2, Key), Pick(Timeouts)],
                1 => ["BLMOVE", key, Key(), Pick(Ends), Pick(Ends), Pick(Timeouts)],
                2 => ["BRPOPLPUSH", key, Key(), Pick(Timeouts)],
                _ => ["BLMPOP", Pick(Timeouts), .. Many()],
            }),
            29 => random.Next(2) == 0 ? ["DEL", Pick(Keys)] : ["SET", "text", "a"],
            30 => ["EXPIRE", key, "500000"],
            _ => [Pick("LPUSH", "LPOP", "LRANGE", "LSET", "LPOS", "LTRIM", "LMOVE", "LMPOP", "LINDEX"), key, .. Some(3, () => "1")],
        };

        string Pick(params string[] from) => from[random.Next(from.Length)];

        string Key() => random.Next(20) == 0 ? Pick("text", "missing") : Pick(Keys);

        string Number() => Pick(Numbers);

        string Element() => random.Next(30) == 0 ? new string('x', random.Next(2) == 0 ? 300 : 4_070 + random.Next(30)) : Pick(Short);

        string[] Some(int most, Func<string> make) => [.. Enumerable.Range(0, random.Next(most + 1)).Select(_ => make())];

        string[] Options(int most, params string[] names) =>
            [.. Some(most, () => Pick(names)).SelectMany(name => random.Next(20) == 0 ? [name] : new[] { name, Number() })];

        string[] Many()
        {
            string[] named = [key, .. Some(2, Key)];
            return [random.Next(8) == 0 ? Number() : $"{named.Length}", .. named, Pick(Ends), .. Options(2, "COUNT", "count", "x")];
        }
    }

    /// <summary>Puts a blocking command into a transaction, where it does not wait.</summary>
    private string[] Once(string[] command)
    {
        waiting.Enqueue(command);
        waiting.Enqueue(["EXEC"]);
        return ["MULTI"];
    }
}
