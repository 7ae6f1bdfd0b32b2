using Gache.Store;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Compares <c>MEMORY USAGE</c> with the memory that the store takes.</summary>
public sealed class MemoryUsageTests
{
    private const int Keys = 200;

    /// <summary>K stands for the key, N for the number of the round, and V for 600 bytes.</summary>
    [Theory]
    [InlineData(10, 1, "INCR K")]
    [InlineData(10, 1, "SET K 1 EX 100")]
    [InlineData(1_500, 1, "SET K V")]
    [InlineData(2_050, 1, "SET K 1")]
    [InlineData(5_000, 1, "SET K V EX 100")]
    [InlineData(1_500, 8, "RPUSH K V")]
    [InlineData(10, 40, "RPUSH K N N N N")]
    [InlineData(10, 5, "SADD K N")]
    [InlineData(10, 2, "ZADD K N V")]
    [InlineData(10, 1, "XADD K * a N")]
    [InlineData(10, 1, "HSETEX K EX 100 FIELDS 1 N 1")]
    [InlineData(10, 12, "HSETEX K EX 100 FIELDS 1 N 1")]
    [InlineData(10, 12, "HSET K N 1", "HEXPIRE K 100 FIELDS 1 0")]
    public void The_reply_is_within_a_fifth_of_the_memory_of_a_key(int keyBytes, int rounds, params string[] lines)
    {
        using var keys = new TestKeys();
        (long empty, long reported) = (keys.Store.Bytes, 0);

        // The keys share a slot, so that their blocks have little free space.
        foreach (string key in Enumerable.Range(0, Keys).Select(i => $"{{a}}{i}".PadRight(keyBytes, '~')))
        {
            for (int round = 0; round < rounds; round++)
                foreach (string line in lines) keys.Ask([.. line.Split(' ').Select(word => Expand(word, key, round))]);

            reported += long.Parse(keys.Ask("MEMORY", "USAGE", key)[1..], null);
            if (keys.Ask("TTL", key) != ":-1") reported -= KeyMemory.OfOrder(keyBytes); // limits count it, but it takes no memory
        }

        Assert.InRange(reported / (double)(keys.Store.Bytes - empty), 0.8, 1.2);
    }

    private static string Expand(string word, string key, int round) => word switch
    {
        "K" => key,
        "N" => $"{round}",
        "V" => new string('v', 600),
        _ => word,
    };
}
