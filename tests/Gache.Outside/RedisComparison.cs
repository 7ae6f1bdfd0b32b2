using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Sends the same random commands to gache and to Redis 8, and compares replies and notifications.</summary>
internal static class RedisComparison
{
    /// <summary>The seed with which gache keeps its data on disk (P21).</summary>
    public const int OnDisk = 5;

    private const int Commands = 10_000;
    private const int MostDifferences = 20;
    private const int CommandsBetweenEvents = 50;
    private const int CharactersBeforeDifference = 60;

    /// <summary>Runs one comparison on new servers.</summary>
    /// <param name="seed">Chooses the commands. An even seed uses version 3 of the protocol. Seed 1 turns notifications on.</param>
    /// <param name="next">Returns the next command.</param>
    /// <param name="normalize">Takes a command and its reply, and removes what may differ, such as the order of a set.</param>
    public static async Task RunAsync(int seed, Func<Random, string[]> next, Func<string[], string, string> normalize)
    {
        using var folder = new TestFolder();
        await using RealRedis redis = RealRedis.ForComparison(folder.Path);
        await using var node = new Node("node", folder["node"], null, "--request-timeout", "2m") { HasRaft = false };
        await using PagedNode? paged = seed == OnDisk ? new PagedNode(node.Arguments) : null;
        await (paged is null ? node.StartReadyAsync() : Wait.UntilAsync("the node is ready", IsReadyAsync));
        using RespClient theirs = await redis.ConnectAsync();
        using RespClient ours = await RespClient.OpenAsync(node.Port);
        using KeyspaceListener? theirEvents = seed == 1 ? await KeyspaceListener.StartAsync(redis.Port) : null;
        using KeyspaceListener? ourEvents = seed == 1 ? await KeyspaceListener.StartAsync(node.Port) : null;
        if (seed % 2 == 0)
        {
            await theirs.AskAsync("HELLO", "3");
            await ours.AskAsync("HELLO", "3");
        }

        var random = new Random(seed);
        var log = new List<string>();
        var differences = new List<string>();
        int compared = 0;
        while (log.Count < Commands)
        {
            string[][] batch = [.. Enumerable.Range(0, random.Next(1, 20)).Select(_ => next(random))];
            byte[][] bytes = [.. batch.Select(RespClient.Encode)];
            await Task.WhenAll(theirs.SendAllAsync(bytes), ours.SendAllAsync(bytes));
            foreach (string[] words in batch)
            {
                string expected = await theirs.ReadAsync();
                string answer = await ours.ReadAsync();
                string command = string.Join(' ', words.Select(word => word.Length is > 0 and < 30 ? word : $"({word.Length} bytes)"));
                log.Add($"{Shorten(command)} => {Shorten(expected)}");
                if (DifferenceOf(normalize(words, expected), normalize(words, answer)) is { } found && differences.Count < MostDifferences)
                    differences.Add($"{found} after:\n{string.Join('\n', log.TakeLast(8))}");
            }

            if (theirEvents is null || ourEvents is null || log.Count < Math.Min(Commands, compared + CommandsBetweenEvents)) continue;
            string wanted = string.Join(", ", await theirEvents.TakeAsync()), heard = string.Join(", ", await ourEvents.TakeAsync());
            if (wanted != heard && differences.Count < MostDifferences)
                differences.Add($"Redis notified {wanted}\ngache notified {heard}\nof {string.Join('\n', log.Skip(compared))}");

            compared = log.Count;
        }

        Assert.True(differences.Count == 0, string.Join("\n\n", differences));
        if (paged is not null) Assert.InRange(paged.LoadedCount, Commands / 20, long.MaxValue);

        async Task<bool> IsReadyAsync() => (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/readyz")).Status == 200;
    }

    /// <summary>Returns both replies from shortly before their first difference on; null if they are equal.</summary>
    private static string? DifferenceOf(string theirs, string ours)
    {
        if (theirs == ours) return null;
        int from = Math.Max(0, theirs.AsSpan().CommonPrefixLength(ours) - CharactersBeforeDifference);
        return $"gache answered {Shorten(ours[from..])}\nRedis answered {Shorten(theirs[from..])}";
    }

    private static string Shorten(string text) => text.Length < 200 ? text : text[..200] + "…";
}
