using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Makes random requests from the <see cref="RedisExamples"/>, with large arguments and on large keys.</summary>
internal sealed class LargeRequests(Random random)
{
    private const int MaxBytes = 3 << 20;
    private const int SmallItems = 3_000;
    private const int LargeItemBytes = 200_000;

    private static readonly string[] Numbers = ["1000", "1000000", "-1000000", "8388607", "2000000000", "-2000000000"];
    private static readonly int[] Lengths = [1_000, 60_000, 1_000_000];
    private static readonly int[] Counts = [3, 100, 5_000];

    /// <summary>Most scripts run the command in their arguments, and drop, keep or return its replies. The others fill memory.</summary>
    private static readonly string[] Scripts =
    [
        "while true do redis.pcall(unpack(ARGV)) end",
        "local t = {} while true do t[#t + 1] = redis.pcall(unpack(ARGV)) end",
        "local t = {} for i = 1, 40 do t[i] = redis.pcall(unpack(ARGV)) end return t",
        "local r = redis.pcall(unpack(ARGV)) return #cjson.encode({r, r, r, r}) + #cmsgpack.pack(r, r, r, r)",
        "for i = 1, 4 do redis.call('SETRANGE', '@o' .. i, 0, string.rep('x', 1000000)) end",
        "for i = 1, 8 do redis.call('SETRANGE', '@o' .. i, 0, string.rep('x', 1000000)) end",
        "return #string.rep('x', 20000000)",
    ];

    /// <summary>Returns commands that give each key of the examples many small items and some large ones.</summary>
    public static IEnumerable<string[]> Fillings()
    {
        string[] small = [.. Enumerable.Range(0, SmallItems).Select(static i => $"item{i}")];
        string[] large = [.. "abc".Select(static last => new string('x', LargeItemBytes) + last)];
        yield return ["DEL", "@s", "@e", "@b", "@h", "@l", "@t", "@z", "@p", "@x", "@j", "@o"];
        foreach (string key in (string[])["@s", "@e", "@b"]) yield return ["SET", key, new string(key[1], 1_000_000)];
        yield return ["JSON.SET", "@j", "$", $$"""{"n":2,"list":[{{string.Join(',', Enumerable.Range(0, 100_000))}}]}"""];
        yield return ["PFADD", "@p", .. small];
        foreach (string[] items in (string[][])[small, large])
        {
            yield return ["HSET", "@h", .. items.SelectMany(static item => (string[])[item, item])];
            yield return ["RPUSH", "@l", .. items];
            yield return ["SADD", "@t", .. items];
            yield return ["ZADD", "@z", .. items.SelectMany(static item => (string[])["1", item])];
            foreach (string item in items.Take(200)) yield return ["XADD", "@x", "*", "f", item];
        }

        yield return ["XGROUP", "CREATE", "@x", "g", "0"];
    }

    /// <summary>Returns one command, or many of it in a pipeline, a transaction or a script.</summary>
    public (string Description, byte[] Bytes) Next()
    {
        string[] words = Enlarge(Pick(RedisExamples.CommandsOf(Pick(RedisExamples.All))).Split(' '));
        bool isInScript = random.Next(3) == 0, isInTransaction = random.Next(3) == 0;
        if (isInScript) words = ["EVAL", Pick(Scripts), "0", .. words];
        byte[] command = RespClient.Encode(words);

        // Each script of a pipeline may take its whole time.
        int count = isInScript && !isInTransaction ? 1 : Math.Clamp(Pick(Counts), 1, Math.Max(1, MaxBytes / command.Length));
        if (!isInTransaction) count = Math.Min(count, 3);
        IEnumerable<byte[]> commands = Enumerable.Repeat(command, count);
        if (isInTransaction) commands = [RespClient.Encode("MULTI"), .. commands, RespClient.Encode("EXEC")];

        using var bytes = new MemoryStream();
        foreach (byte[] one in commands) bytes.Write(one);
        string shown = string.Join(' ', words.Take(12).Select(static word => word.Length > 200 ? $"({word.Length} bytes)" : word));
        return ($"{count} times{(isInTransaction ? " in a transaction" : "")}, {words.Length} words: {shown}", bytes.ToArray());
    }

    /// <summary>Replaces some numbers and names by large ones, and may repeat the keys or the last words.</summary>
    private string[] Enlarge(string[] example)
    {
        List<string> words = [example[0], .. example.Skip(1).Select(word => random.Next(3) == 0 ? Enlarge(word) : word)];
        int firstKey = words.FindIndex(static word => word[0] == '@');
        if (words.Count < 3 || random.Next(2) == 0) return [.. words];

        if (firstKey > 1 && int.TryParse(example[firstKey - 1], CultureInfo.InvariantCulture, out int keys))
        {
            int more = Pick(Counts);
            words.InsertRange(firstKey, Enumerable.Repeat(words[firstKey], more));
            words[firstKey - 1] = $"{keys + more}";
            return [.. words];
        }

        string[] last = [.. words.TakeLast(random.Next(1, 3))];
        int times = Math.Min(Pick(Counts), MaxBytes / last.Sum(static word => word.Length + 8));
        return [.. words, .. Enumerable.Repeat(last, times).SelectMany(static some => some)];
    }

    private string Enlarge(string word) =>
        word[0] == '@' || char.IsAsciiLetterUpper(word[0]) ? word
        : double.TryParse(word, CultureInfo.InvariantCulture, out _) ? Pick(Numbers)
        : word[0] + new string('x', Pick(Lengths));

    private T Pick<T>(IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];
}
