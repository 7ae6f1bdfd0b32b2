using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: two applications and an ordinary user send random commands on the same names. Each has a lone node as its model.</summary>
public sealed class InterleavedCommandsTests
{
    private const int Steps = 2_500;

    /// <summary>K is a key, C a channel, D a database and V a value. All keys have one tag, so that commands may name several.</summary>
    private static readonly string[] Forms =
    [
        "SET K V", "SET K V", "SET K V EX 9000", "GET K", "MGET K K", "MSET K V K V", "APPEND K V", "INCR K", "DEL K K", "EXISTS K K",
        "TYPE K", "PERSIST K", "RENAME K K", "COPY K K DB D REPLACE", "MOVE K D", "SELECT D", "HSET K f V", "HGETALL K", "RPUSH K V",
        "LRANGE K 0 -1", "LMOVE K K LEFT RIGHT", "SADD K V", "SCARD K", "ZADD K 1 V", "ZRANGE K 0 -1", "SORT K BY nosort GET {t}*",
        "KEYS *", "DBSIZE", "FLUSHDB", "PUBLISH C V", "SPUBLISH C V", "PUBSUB CHANNELS", "PUBSUB NUMSUB C", "PUBSUB NUMPAT",
        "PUBSUB SHARDCHANNELS", "CONFIG GET notify-keyspace-events", "WATCH K; SET K V; MULTI; INCR K; EXEC",
        "MULTI; SELECT D; SET K V; PUBLISH {t}c V; EXEC", "EVAL redis.call('SELECT',D)return(redis.call('GETSET',KEYS[1],'V')) 1 K",
        "EVAL return(#redis.call('KEYS','{t}*')) 1 K", "EVAL return(redis.call('PUBLISH','C','V')) 1 K",
    ];

    private static readonly string[] RareForms =
        ["FLUSHALL", .. ((string[])["KEA", "Eg", "Kg$"]).Select(static letters => $"CONFIG SET notify-keyspace-events {letters}")];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Each_gets_the_replies_and_messages_of_a_server_of_its_own(int seed)
    {
        await using ApplicationCluster cluster = await ApplicationCluster.StartAsync("--redis-flush");
        await using var models = new ServerGroup();
        string[] passwords = [await cluster.AddAsync("shop"), await cluster.AddAsync("blog"), "root"];
        var dice = new Random(seed);
        List<(RespClient Shared, RespClient Own)> senders = [], receivers = [];
        for (int i = 0; i < passwords.Length; i++)
        {
            await models.StartWithoutClusterPort(i, "--redis-flush").IsReadyAsync();
            senders.Add((await cluster.LogInAsync(dice.Next(2), passwords[i]), await models.ConnectAsync(i)));
            receivers.Add((await cluster.LogInAsync(dice.Next(2), passwords[i]), await models.ConnectAsync(i)));
            foreach (string line in (string[])["PSUBSCRIBE *", $"SUBSCRIBE {{t}}c{i}", $"SSUBSCRIBE {{t}}c{2 - i}"])
                await CompareAsync(receivers[i], line);
        }

        for (int step = 0; step < Steps; step++)
        {
            string form = dice.Next(40) == 0 ? RareForms[dice.Next(RareForms.Length)] : Forms[dice.Next(Forms.Length)];
            (RespClient, RespClient) sender = senders[dice.Next(senders.Count)];
            foreach (string line in form.Split("; ")) await CompareAsync(sender, Fill(line, dice));
        }

        for (int i = 0; i < passwords.Length; i++)
        {
            await CompareAsync(senders[i], "PUBLISH {t}c end");
            List<string> expected = await ReadUntilEndAsync(receivers[i].Own);
            Assert.Contains(expected, message => message.Contains("__keyevent@1__", StringComparison.Ordinal));
            Assert.Equal(expected, await ReadUntilEndAsync(receivers[i].Shared));
            senders[i].Own.Dispose();
            receivers[i].Own.Dispose();
        }
    }

    private static string Fill(string line, Random dice) => System.Text.RegularExpressions.Regex.Replace(
        line, "(?<=[ ,'])[KCDV](?=[ )']|$)", letter => letter.Value switch
        {
            "K" => $"{{t}}{dice.Next(5)}",
            "C" => $"{{t}}c{dice.Next(3)}",
            "D" => $"{(dice.Next(20) == 0 ? 16 : dice.Next(3))}",
            _ => $"{dice.Next(5)}",
        });

    private static async Task CompareAsync((RespClient Shared, RespClient Own) pair, string line)
    {
        (string expected, string got) = (await pair.Own.AskLineAsync(line), await pair.Shared.AskLineAsync(line));
        Assert.True(expected == got, $"{line}: {got}, but a server of its own gives {expected}");
    }

    private static async Task<List<string>> ReadUntilEndAsync(RespClient receiver)
    {
        List<string> messages = [await receiver.ReadAsync()];
        while (!messages[^1].Contains("\"end\"", StringComparison.Ordinal)) messages.Add(await receiver.ReadAsync());
        return messages;
    }
}
