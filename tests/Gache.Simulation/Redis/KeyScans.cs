namespace Gache.Simulation.Redis;

/// <summary>
/// Lists keys with SCAN and KEYS while others set and delete them. Each page may come from another node. A listing has each key that
/// existed all the time, and none that never existed in that time.
/// </summary>
internal sealed class KeyScans(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private const int MaxLiveKeys = 24;
    private const int MaxFailedPages = 3;

    private readonly List<ListedKey> keys = [];

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        List<ListedKey> live = keys.FindAll(static key => key is { Set.IsError: false, DeletedFrom: long.MaxValue });
        if (random.Chance(0.4))
        {
            await ListAsync(connection).ConfigureAwait(false);
        }
        else if (live.Count < MaxLiveKeys)
        {
            var key = new ListedKey($"scan:{redis.NewKey()}");
            keys.Add(key);
            key.Set = (await connection.SendAsync($"SET {key.Name} v").ConfigureAwait(false))[0];
        }
        else
        {
            ListedKey key = random.Pick(live);
            key.DeletedFrom = redis.NextPlace();
            key.Delete = (await connection.SendAsync($"DEL {key.Name}").ConfigureAwait(false))[0];
        }
    }

    private async Task ListAsync(RedisSocket connection)
    {
        long began = redis.NextPlace();
        HashSet<string> found = [];
        (string cursor, int failures, bool isScan) = ("0", 0, random.Chance(0.8));
        while (true)
        {
            // A client that sees a cluster lists only the shard of its node.
            string line = isScan ? $"SCAN {cursor} MATCH scan:* COUNT {1 + random.Next(8)}" : "KEYS scan:*";
            RedisReply[] replies = await connection.SendAsync("CLIENT STANDALONE", line).ConfigureAwait(false);
            if (random.Chance(0.3)) connection = redis.Connect(connection.Client) ?? connection;
            bool isTooSlow = replies[1].Wire.StartsWith("-ERR KEYS takes longer", StringComparison.Ordinal);
            if (isTooSlow || !Array.TrueForAll(replies, static reply => reply.IsExecuted))
            {
                if (++failures == MaxFailedPages) return;
                continue; // a cursor stays valid after an error
            }

            RedisReply[] items = replies[1].Items();
            found.UnionWith((isScan ? items[1].Items() : items).Select(static key => key.Text));
            if (!isScan || (cursor = items[0].Text) == "0") break;
        }

        Check(found, began, ended: redis.NextPlace());
        redis.Count(failures > 0 ? RedisCounts.ResumedScans : RedisCounts.Scans);
    }

    private void Check(HashSet<string> found, long began, long ended)
    {
        foreach (ListedKey key in keys)
        {
            bool wasSet = key.Set is { IsError: false } set && set.Places.Answered < began;
            bool wasGone = key.Set is { IsRefused: true } || (key.Delete is { IsError: false } delete && delete.Places.Answered < began);
            if (wasSet && key.DeletedFrom > ended && !found.Contains(key.Name)) redis.World.Fail(new("a scan missed a key", key.Name));
            if (wasGone && found.Contains(key.Name)) redis.World.Fail(new("a scan found a key that does not exist", key.Name));
        }
    }

    /// <summary>A key that is set once, and deleted at most once. Its times are positions in the order of all events.</summary>
    private sealed record ListedKey(string Name)
    {
        public RedisReply? Set { get; set; }

        public long DeletedFrom { get; set; } = long.MaxValue;

        public RedisReply? Delete { get; set; }
    }
}
