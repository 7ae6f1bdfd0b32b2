using Gache.Commands;

namespace Gache.Simulation.Redis;

/// <summary>
/// All clients move amounts between documents in transactions, so the amounts of each slot add up to 0 in every state.
/// A search runs in slices beside those writes, their expiry, and moves. It must find that sum, too (P18).
/// </summary>
/// <param name="redis">The clients of the world.</param>
/// <param name="random">The random source.</param>
internal sealed class Balances(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private const string Create = "FT.CREATE booked PREFIX 1 booked: SCHEMA n NUMERIC";
    private const int Accounts = 5;
    private const int TransfersBesideSearch = 3;

    /// <summary>The slots of these tags move in a world with searches.</summary>
    private static readonly string[] Tags = ["{catalog}", "{06S}"];

    /// <summary>The index has the number "n". The store alone has its copy "m".</summary>
    private static readonly string[] Queries =
    [
        "FT.AGGREGATE booked * LOAD 1 @m GROUPBY 0 REDUCE SUM 1 @m AS m REDUCE SUM 1 @n AS n",
        "FT.SEARCH booked * SORTBY n RETURN 2 m n LIMIT 0 1000",
        "FT.SEARCH booked * FILTER n -inf +inf RETURN 2 m n LIMIT 0 1000",
    ];

    private bool isCreated;
    private int pairs;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (!isCreated)
        {
            RedisReply created = (await connection.SendAsync(Create).ConfigureAwait(false))[0];
            isCreated |= created.IsExecuted && !created.Wire.Contains(MissingCommands.JsonIsOff, StringComparison.Ordinal);
            return;
        }

        if (redis.Connect(connection.Client) is not { Node.Host.Shard.Status.IsLeaderHeard: true } other) return;
        Task<RedisReply[]> search = other.SendAsync(Queries[random.Next(Queries.Length)]);
        for (int i = 0; i < TransfersBesideSearch; i++)
        {
            RedisReply[] replies = await connection.SendAsync(["MULTI", .. Transfer(), "EXEC"]).ConfigureAwait(false);
            if (replies[^1].IsError) break;
            if (!search.IsCompleted) redis.Count(RedisCounts.WritesBesideSearches);
        }

        RedisReply reply = (await search.ConfigureAwait(false))[0];
        if (reply.IsError) return;
        RedisReply[][] rows = [.. reply.Items().Where(static item => item.Wire[0] == '*').Select(static row => row.Items())];
        if (rows.Any(static row => row.Length != 4 || row[1].Text != row[3].Text) || rows.Sum(static row => row[1].Number) != 0)
            redis.World.Fail(new("a search mixes two states", $"{reply}"));
    }

    private static string[] Book(string key, int amount) => [$"HINCRBY {key} n {amount}", $"HINCRBY {key} m {amount}"];

    /// <summary>Returns a transfer between two accounts, or between two new documents that expire together.</summary>
    private string[] Transfer()
    {
        string prefix = $"booked:{Tags[random.Next(Tags.Length)]}";
        bool expires = random.Chance(0.3);
        (string from, string to) = expires
            ? ($"{prefix}from{++pairs}", $"{prefix}to{pairs}")
            : ($"{prefix}{random.Next(Accounts)}", $"{prefix}{random.Next(Accounts)}");
        int amount = random.Next(1, 100), time = random.Next(5, 200);

        // A field with an expiry makes each field of its hash a record of its own.
        string[] expiries = expires ? [$"PEXPIRE {from} {time}", $"PEXPIRE {to} {time}"]
            : random.Chance(0.3) ? [$"HSET {to} note x", $"HPEXPIRE {to} {time} FIELDS 1 note"]
            : [];
        return [.. Book(from, -amount), .. Book(to, amount), .. expiries];
    }
}
