using Gache.Store.Commands;

namespace Gache.Simulation.Redis;

/// <summary>Draws commands of all kinds. A new command needs a sample here; a test checks that.</summary>
internal sealed class CommandSamples(RedisWorld redis, SeededRandom random)
{
    /// <summary>The number of keys that the commands use.</summary>
    public const int Keys = 9;

    // Lower-case letters stand for the key of a string (s), a hash (h), a list (l), a set (t), a sorted set (z), a stream (x), a copy (o)
    // or any of them (k), for a field or a member (f), for a number (n), and for a brief wait (b). No reply depends on the time.
    // A path (p) is a long member that differs from others only at its end.
    // Only the keys of strings (w) get values that may be long (v), so that every transaction fits into an entry.
    // No key expires while a world lasts: a time to live has more than a day, and a date is in 1970 or in 2070.
    public static readonly string[] All =
    [
        "GET s", "SET s n", "SET k n NX", "SET s n XX KEEPTTL", "SET s n GET", "SET s n EX 900000", "SET s n PXAT 3155760000000",
        "SETNX s n", "SETEX s 900000 n", "PSETEX s 900000000 n", "GETSET s n", "GETDEL s",
        "GETEX s", "GETEX s EX 900000", "GETEX s PERSIST",
        "MGET k k k", "MSET s n s n", "MSETNX s n k n", "APPEND s n", "STRLEN s", "GETRANGE s 0 1",
        "SET w v", "SET w v GET", "GETSET w v", "APPEND w v", "MSET w v w v",
        "INCR s", "DECR s", "INCRBY s n", "DECRBY s n", "INCRBYFLOAT s 0.5",
        "SET s n IFEQ n", "SET s 1", "SET s n IFEQ 1 GET", "SETRANGE s n n", "SUBSTR s 0 1", "LCS s s LEN",
        "SETBIT s n 1", "GETBIT s n", "BITCOUNT s", "BITPOS s 1", "BITOP XOR w s s", "BITFIELD s INCRBY u8 n n", "BITFIELD_RO s GET u8 n",
        "HSET h f n f n", "HMSET h f n", "HSETNX h f n", "HDEL h f f", "HGET h f", "HMGET h f f", "HGETALL h", "HEXISTS h f", "HLEN h",
        "HKEYS h", "HVALS h", "HSTRLEN h f", "HINCRBY h f n", "HINCRBYFLOAT h f 0.5",
        "HEXPIRE h 900000 FIELDS 2 f f", "HPEXPIRE h 900000000 NX FIELDS 1 f", "HEXPIREAT h 3155760000 FIELDS 1 f", "HPERSIST h FIELDS 1 f",
        "HPEXPIREAT h 1 FIELDS 1 f", "HTTL h FIELDS 1 f", "HPTTL h FIELDS 1 f", "HEXPIRETIME h FIELDS 1 f", "HPEXPIRETIME h FIELDS 1 f",
        "HSETEX h EX 900000 FIELDS 1 f n", "HGETEX h EXAT 3155760000 FIELDS 1 f", "HGETDEL h FIELDS 1 f",
        "HRANDFIELD h", "HSCAN h 0", "PFADD s f", "PFCOUNT s", "PFMERGE s s",
        "RPUSH l f n", "LPUSH l n f", "LPUSHX l f", "RPUSHX l f", "LRANGE l 0 -1", "LLEN l", "LINDEX l 1", "LPOS l f", "LSET l 0 f",
        "LINSERT l BEFORE f n", "LREM l 1 f", "LTRIM l 1 12", "LPOP l", "RPOP l 2", "LMPOP 2 o l LEFT", "LMOVE l l LEFT RIGHT",
        "RPOPLPUSH l o", "BLPOP l b", "BRPOP o l b", "BLMOVE o l LEFT LEFT b", "BRPOPLPUSH l l b", "BLMPOP b 1 l RIGHT COUNT 2",
        "SADD t f f n", "SREM t f", "SCARD t", "SMEMBERS t", "SISMEMBER t f", "SMISMEMBER t f f", "SMOVE t o f", "SPOP t", "SRANDMEMBER t",
        "SSCAN t 0", "SINTER t t", "SINTERCARD 2 t t", "SUNION t o", "SDIFF t o", "SINTERSTORE o t t", "SUNIONSTORE t t o",
        "SDIFFSTORE o t o",
        "ZADD z n f n n", "ZINCRBY z n f", "ZREM z f", "ZCARD z", "ZSCORE z f", "ZMSCORE z f f", "ZRANK z f", "ZREVRANK z f",
        "ZCOUNT z 10 60", "ZLEXCOUNT z - +", "ZRANGE z 0 -1 WITHSCORES", "ZREVRANGE z 0 2", "ZRANGEBYSCORE z n +inf",
        "ZREVRANGEBYSCORE z n 0", "ZRANGEBYLEX z - +", "ZREVRANGEBYLEX z + -", "ZRANGESTORE o z 0 3", "ZREMRANGEBYRANK z 6 -1",
        "ZREMRANGEBYSCORE z 80 +inf", "ZREMRANGEBYLEX z [g +", "ZPOPMIN z", "ZPOPMAX z 2", "ZMPOP 1 z MIN", "BZPOPMIN z b", "BZPOPMAX z b",
        "BZMPOP b 1 z MAX", "ZRANDMEMBER z", "ZSCAN z 0", "ZUNION 2 z t", "ZINTER 2 z t", "ZINTERCARD 2 z t", "ZDIFF 2 z t",
        "ZUNIONSTORE o 2 z t", "ZINTERSTORE o 2 z z", "ZDIFFSTORE z 2 z t",
        "GEOADD z n 50 f", "GEOPOS z f", "GEOHASH z f", "GEODIST z f f", "GEOSEARCH z FROMLONLAT n 50 BYRADIUS 3000 km",
        "GEOSEARCHSTORE o z FROMMEMBER f BYBOX n n km", "GEORADIUS z n 50 3000 km STORE o", "GEORADIUS_RO z n 50 3000 km ASC",
        "GEORADIUSBYMEMBER z f n km", "GEORADIUSBYMEMBER_RO z f n km", "FCALL swap 1 s s n", "FCALL_RO read 1 k k",
        "MSETEX 2 s n s n XX EX 900000", "DELIFEQ s 1", "DELEX s IFNE 1", "DIGEST s", "XREAD STREAMS x +",
        "XADD x 1-* f n", "XADD x MAXLEN 4 1-* f n", "XLEN x", "XRANGE x - +", "XREVRANGE x + - COUNT 2", "XDEL x 1-2", "XTRIM x MAXLEN 2",
        "XSETID x 1-50", "XREAD STREAMS x 1-1", "XGROUP CREATE x g 0 MKSTREAM", "XGROUP DELCONSUMER x g f", "XINFO GROUPS x",
        "XREADGROUP GROUP g f COUNT 2 STREAMS x >", "XACK x g 1-0 1-1", "XPENDING x g", "XCLAIM x g f 0 1-1 1-2", "XAUTOCLAIM x g f 0 0",
        "XACKDEL x g ACKED IDS 2 1-0 1-1", "XDELEX x DELREF IDS 1 1-1", "XTRIM x MAXLEN 1 ACKED", "XADD x DELREF MAXLEN 3 1-* f n",
        "EVAL claim 1 x f", "INCREX s BYINT n UBOUND 99 SATURATE EX 900000 ENX", "SET s n IFNE 1", "SET s n IFDNE 0000000000000000",
        "BITOP ONE w s s", "BITOP DIFF w s s", "ZUNIONSTORE o 2 z t AGGREGATE COUNT",
        "SORT l ALPHA LIMIT 0 9 STORE o", "SORT_RO t ALPHA DESC",
        "RENAME k o", "RENAME h o", "RENAME t o", "RENAME z o", "COPY l o REPLACE", "COPY x o REPLACE", "EVAL there-and-back 2 k o",
        "DUMP k", "EVAL dump-and-restore 2 k o", "RESTORE t 0 \u0002\u0001\u0006126043\u0006\u00007X9eAvbI REPLACE", // a set
        "DEL k", "DEL k k", "UNLINK k k k", "EXISTS k k", "TOUCH k", "TYPE k",
        "EXPIRE k 900000", "EXPIRE k 900000 NX", "EXPIRE k 0", "PEXPIRE k 900000000 XX", "EXPIREAT k 3155760000", "EXPIREAT k 1",
        "PEXPIREAT k 3155760000000", "TTL k", "PTTL k", "PERSIST k", "EXPIRETIME k", "PEXPIRETIME k",
        "RENAME s w", "RENAMENX k w", "COPY k w", "COPY s w REPLACE", "OBJECT ENCODING k", "MEMORY USAGE k",
        "MOVE s 1", "COPY s w DB 2", "EVAL swap 1 s s n", "EVALSHA fail 1 s n", "EVAL_RO read 1 k k", "EVALSHA_RO read 1 s k",
    ];

    // The letter j stands for the key of a document.
    public static readonly string[] OnDocuments =
    [
        .. Enumerable.Repeat("""JSON.SET j $ {"name":"long-enough-for-a-splice","n":1,"on":true,"list":[1,{"n":2.5},3]}""", 4),
        "JSON.SET j $.new n NX", "JSON.MSET j $.n n o $ n", """JSON.MERGE j $ {"on":false,"new":null}""", "JSON.GET j", "JSON.GET k $",
        "JSON.GET j $..n .name", "JSON.MGET j o k $..n", "JSON.DEL j $.list[?(@>50)]", "JSON.FORGET j .new", "JSON.CLEAR j $.list[*]",
        "JSON.TOGGLE j $.on", "JSON.NUMINCRBY j $..n n", "JSON.NUMMULTBY j .n 2", "JSON.NUMPOWBY j $.n 1", "JSON.STRAPPEND j $.name \"s\"",
        "JSON.ARRAPPEND j $.list n n", "JSON.ARRINSERT j $.list 0 n", "JSON.ARRPOP j $.list", "JSON.ARRTRIM j $.list 0 5", "JSON.RESP j",
        "JSON.TYPE j $.*", "JSON.STRLEN j .name", "JSON.ARRLEN j $.list", "JSON.ARRINDEX j $.list 3", "JSON.OBJLEN j", "JSON.OBJKEYS j $",
        "JSON.DEBUG MEMORY j", "COPY j o REPLACE", "EVAL dump-and-restore 2 j o",
    ];

    /// <summary>A member that no compact collection holds.</summary>
    public static readonly string LongMember = new('m', Store.Items.CompactFormat.MaxPartBytes + 1);

    // These give a key items of its own: more than go together with their head, but few enough for the slow moves of a world.
    private static readonly string[] Growths =
    [
        "EVAL grow-hash 1 h", "EVAL grow-list 1 l", $"SADD t f0 f1 f2 n n n n n n n {LongMember}",
        $"ZADD z n f0 n f1 n f2 n n n n n {LongMember}", "EVAL grow-stream 1 x", "SETRANGE w 3070 v", "SETBIT w 160000 1",
        "EVAL grow-compact-hash 1 h", "EVAL store-many 2 t z", "EVAL remove-many 1 l", "ZADD z 1 p 1 p 1 p",
    ];

    private readonly Stack<string> deck = []; // so that even a short world meets every command
    private readonly Stack<string> documentDeck = [];

    /// <summary>Draws a command on some of <see cref="Keys"/> keys. Now and then a key has the wrong type.</summary>
    public string Draw(string[] keys) => WithPackedBytes(Draw(deck, All, keys));

    /// <summary>Draws a command on JSON documents in the same way.</summary>
    public string DrawOnDocuments(string[] keys) => Draw(documentDeck, OnDocuments, keys);

    /// <summary>Draws a command that gives a collection or a string items. It may fill most of an entry.</summary>
    public string Growth(string[] keys) => Fill(random.Pick(Growths), keys);

    private string Draw(Stack<string> rest, string[] all, string[] keys)
    {
        if (rest.Count == 0)
            foreach (string sample in all.OrderBy(_ => random.Next())) rest.Push(sample);

        return Fill(rest.Pop(), keys);
    }

    /// <summary>Turns some values into the bytes of a packed list, once all shards take those for a string.</summary>
    private string WithPackedBytes(string line)
    {
        string[] parts = line.Split(' ');
        if (parts is not ["SET" or "SETNX" or "GETSET" or "MSET" or "APPEND", _, [_, >= '5' and <= '9'], ..]) return line;
        if (!redis.World.Shards.TrueForAll(static shard => shard.Leader?.Run?.Store?.FeatureLevel >= FeatureGates.OpaqueStrings))
            return line;

        parts[2] = $"\u00FFgache\u00FE\u0001\u0002\u0002\0\0\0{parts[2]}";
        return string.Join(' ', parts);
    }

    private string Fill(string sample, string[] keys) => string.Join(' ', sample.Split(' ').Select(part => part switch
    {
        "s" or "h" or "l" or "t" or "z" or "x" or "j" when random.Chance(0.05) => random.Pick(keys),
        "s" or "w" => keys[random.Next(2)],
        "h" or "l" or "t" or "z" or "x" or "o" or "j" => keys[2 + "hltzxoj".IndexOf(part, StringComparison.Ordinal)],
        "k" => random.Pick(keys),
        "f" => $"f{random.Next(3)}",
        "p" => new string('p', random.Pick([230, 260])) + random.Next(3),
        "n" => $"{1 + random.Next(99)}",
        "b" => "0.002",
        "v" => redis.NewValue(),
        _ => part,
    }));
}
