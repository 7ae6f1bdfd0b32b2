namespace Gache.EndToEnd.Scenarios;

/// <summary>A valid example of each Redis command, for keys of its own.</summary>
internal static class RedisExamples
{
    /// <summary>The command that loads the functions of the examples. Its library has tabs, because blanks divide arguments.</summary>
    public const string LoadLibrary = "FUNCTION LOAD REPLACE #!lua\tname=examples\n"
        + "redis.register_function('add',function(k)return(redis.call('INCR',k[1]))end)"
        + "redis.register_function{function_name='get',flags={'no-writes'},callback=function(k)return(redis.call('GET',k[1]))end}";

    /// <summary>Commands that have no example, each with the reason.</summary>
    public static IReadOnlyDictionary<string, string> Excluded { get; } = new Dictionary<string, string>
    {
        ["AUTH"] = "a node without users refuses every login, and a login asks no leader",
        ["MONITOR"] = "it asks no leader, and its replies never end",
        ["SYNC"] = "its answer is a file, and no reply of the protocol",
        ["FLUSHALL"] = "it would remove the keys of all other examples, so it has a test of its own",
    };

    /// <summary>The command that fills a key before an example uses it, by the key's letter.</summary>
    public static IReadOnlyDictionary<string, string[]> Fillings { get; } = new Dictionary<string, string[]>
    {
        ["@s"] = ["SET @s 10"],
        ["@e"] = ["SET @e 10 EXAT 3155760000"],
        ["@b"] = ["SETRANGE @b 100000 x", "BITOP OR @b @b"], // one large value, without items
        ["@h"] = ["HSET @h f 1 g 2"],
        ["@l"] = ["RPUSH @l a b c"],
        ["@t"] = ["SADD @t a"],
        ["@z"] = ["ZADD @z 1 a 2 b 3 c"],
        ["@j"] = ["""JSON.SET @j $ {"n":2,"on":true,"text":"a","list":[1,2,3]}"""],
        ["@p"] = ["PFADD @p a"],
        ["@x"] = ["XADD @x 1-1 f 1", "XADD @x 1-2 f 2", "XGROUP CREATE @x g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS @x >"],
    };

    /// <summary>
    /// The examples. Each is a pipeline whose commands stand between bars. The key <c>@o</c> does not exist. An example that begins with
    /// <c>~</c> has replies that differ from one run to the next.
    /// </summary>
    public static IReadOnlyList<string> All { get; } =
    [
        "GET @s", "SET @s 1", "SET @o 1 NX", "SETNX @o 1", "SETEX @s 900 1", "PSETEX @s 900000 1", "GETSET @s 1", "GETDEL @s",
        "GETEX @s EX 900", "MGET @s @o", "MSET @s 1 @o 2", "MSETNX @o 1", "APPEND @s 1", "STRLEN @s", "GETRANGE @s 0 0", "SUBSTR @s 0 0",
        "SETRANGE @s 1 1", "LCS @s @e", "INCR @s", "DECR @s", "INCRBY @s 2", "DECRBY @s 2", "INCRBYFLOAT @s 0.5",
        "MSETEX 1 @o 1 NX EX 900", "DELIFEQ @s 10", "DELEX @s IFNE 1", "DIGEST @s", "SET @s 1 | WAITAOF 1 1 0", "INCREX @s EX 900",
        "GET @b | EXPIRE @b 900", "INCR @s | GET @b | GET @s",
        "SETBIT @s 0 1", "GETBIT @s 2", "BITCOUNT @s", "BITPOS @s 1", "BITOP NOT @o @s", "BITFIELD @s INCRBY u8 0 1",
        "BITFIELD_RO @s GET u8 0", "PFADD @p b", "PFCOUNT @p", "PFMERGE @o @p",

        "HSET @h n 1", "HMSET @h n 1", "HSETNX @h n 1", "HDEL @h f", "HGET @h f", "HMGET @h f n", "HGETALL @h", "HEXISTS @h f", "HLEN @h",
        "HKEYS @h", "HVALS @h", "HSTRLEN @h f", "HINCRBY @h f 1", "HINCRBYFLOAT @h f 0.5", "~HRANDFIELD @h", "HSCAN @h 0",
        "HEXPIRE @h 900 FIELDS 1 f | HPERSIST @h FIELDS 1 f", "HPEXPIRE @h 900000 FIELDS 1 f", "HTTL @h FIELDS 1 f", "HPTTL @h FIELDS 1 f",
        "HEXPIREAT @h 3155760000 FIELDS 1 f | HEXPIRETIME @h FIELDS 1 f", "HSETEX @h EX 900 FIELDS 1 n 1", "HGETDEL @h FIELDS 1 f",
        "HPEXPIREAT @h 3155760000000 FIELDS 1 f | HPEXPIRETIME @h FIELDS 1 f", "HGETEX @h EX 900 FIELDS 1 f",

        "RPUSH @l d", "LPUSH @l d", "LPUSHX @l d", "RPUSHX @l d", "LRANGE @l 0 -1", "LLEN @l", "LINDEX @l 1", "LPOS @l b", "LSET @l 0 d",
        "LINSERT @l BEFORE b d", "LREM @l 1 b", "LTRIM @l 1 -1 | LLEN @l", "LPOP @l", "RPOP @l", "LMPOP 1 @l LEFT",
        "LMOVE @l @o LEFT RIGHT", "RPOPLPUSH @l @o", "BLPOP @l 0", "BLPOP @o 0.01", "BRPOP @o @l 0", "BLMOVE @l @o LEFT LEFT 0",
        "BRPOPLPUSH @l @o 0", "BLMPOP 0 1 @l RIGHT", "SORT @l ALPHA STORE @o", "SORT_RO @l ALPHA DESC",

        "SADD @t b", "SREM @t a", "SCARD @t", "SMEMBERS @t", "SISMEMBER @t a", "SMISMEMBER @t a b", "SMOVE @t @o a", "SPOP @t",
        "SRANDMEMBER @t", "SSCAN @t 0", "SINTER @t @t", "SINTERCARD 2 @t @t", "SUNION @t @o", "SDIFF @t @o", "SINTERSTORE @o @t @t",
        "SUNIONSTORE @o @t", "SDIFFSTORE @o @t",

        "ZADD @z 4 d", "ZINCRBY @z 1 a", "ZREM @z a", "ZCARD @z", "ZSCORE @z a", "ZMSCORE @z a d", "ZRANK @z b", "ZREVRANK @z a",
        "ZCOUNT @z 1 2", "ZLEXCOUNT @z - +", "ZRANGE @z 0 -1", "ZREVRANGE @z 0 1", "ZRANGEBYSCORE @z 2 +inf", "ZREVRANGEBYSCORE @z 2 0",
        "ZRANGEBYLEX @z - +", "ZREVRANGEBYLEX @z + -", "ZRANGESTORE @o @z 0 1", "ZREMRANGEBYRANK @z 0 1", "ZREMRANGEBYSCORE @z 2 3",
        "ZREMRANGEBYLEX @z - +", "ZPOPMIN @z", "ZPOPMAX @z", "ZMPOP 1 @z MIN", "BZPOPMIN @z 0", "BZPOPMAX @z 0", "BZMPOP 0 1 @z MAX",
        "~ZRANDMEMBER @z", "ZSCAN @z 0", "ZUNION 2 @z @t", "ZINTER 2 @z @t", "ZINTERCARD 2 @z @t", "ZDIFF 2 @z @t",
        "ZUNIONSTORE @o 2 @z @t", "ZINTERSTORE @o 2 @z @t", "ZDIFFSTORE @o 2 @z @t",
        "GEOADD @z 1 2 d", "GEOPOS @z a", "GEOHASH @z a", "GEODIST @z a b", "GEOSEARCH @z FROMMEMBER a BYRADIUS 1 km",
        "GEOSEARCHSTORE @o @z FROMMEMBER a BYBOX 1 1 km", "GEORADIUS @z -180 -85 9 km STORE @o", "GEORADIUS_RO @z -180 -85 9 km",
        "GEORADIUSBYMEMBER @z a 1 km", "GEORADIUSBYMEMBER_RO @z a 1 km",

        "XADD @x 1-* f 3", "XLEN @x", "XRANGE @x - +", "XREVRANGE @x + -", "XDEL @x 1-2", "XTRIM @x MAXLEN 1", "XSETID @x 1-50",
        "XREAD STREAMS @x 1-1", "XREAD BLOCK 10 STREAMS @x $", "XGROUP CREATE @x other 0", "XINFO GROUPS @x",
        "XREADGROUP GROUP g d BLOCK 0 STREAMS @x >", "XACK @x g 1-1", "XPENDING @x g", "XCLAIM @x g d 0 1-1", "XAUTOCLAIM @x g d 0 0",
        "XACKDEL @x g ACKED IDS 1 1-1", "XDELEX @x DELREF IDS 1 1-1",

        "JSON.GET @j", "JSON.MGET @j @o $.n", "JSON.SET @o $ 1", "JSON.SET @j $.m 1 NX", "JSON.MSET @j $.n 1 @o $ 1", "JSON.MERGE @j $.n 1",
        "JSON.DEL @j $.n", "JSON.FORGET @j", "JSON.CLEAR @j $.*", "JSON.TOGGLE @j $.on", "JSON.NUMINCRBY @j $.n 1", "JSON.RESP @j",
        "JSON.NUMMULTBY @j $.n 2", "JSON.NUMPOWBY @j $.n 2", "JSON.STRAPPEND @j $.text \"b\"", "JSON.ARRAPPEND @j $.list 4",
        "JSON.ARRINSERT @j $.list 0 4", "JSON.ARRPOP @j $.list", "JSON.ARRTRIM @j $.list 1 -1", "JSON.TYPE @j", "JSON.STRLEN @j $.text",
        "JSON.ARRLEN @j $.list", "JSON.ARRINDEX @j $.list 2", "JSON.OBJLEN @j", "JSON.OBJKEYS @j", "JSON.DEBUG MEMORY @j",

        "DUMP @z", "RESTORE @o 0 \u0002\u0001\u0006126043\u0006\u00007X9eAvbI", // a set
        "DEL @s @l", "UNLINK @s", "EXISTS @s @o", "TOUCH @s", "TYPE @s", "RENAME @s @o", "RENAMENX @s @o", "COPY @s @o", "MOVE @s 1",
        "EXPIRE @s 900 NX", "PEXPIRE @s 900000 NX", "EXPIREAT @s 3155760000 NX", "PEXPIREAT @s 3155760000000 NX", "TTL @s", "PTTL @s",
        "PERSIST @e", "EXPIRETIME @e", "PEXPIRETIME @e", "OBJECT ENCODING @s", "~MEMORY USAGE @s",
        "~SCAN 0", "KEYS @s", "~RANDOMKEY", "~DBSIZE", "SELECT 2 | FLUSHDB",

        "MULTI | INCR @s | LPOP @l | EXEC", "WATCH @s | MULTI | INCR @s | EXEC", "WATCH @s | UNWATCH", "MULTI | DISCARD",

        "EVAL return(redis.call('INCR',KEYS[1])) 1 @s", "EVAL_RO return(redis.call('GET',KEYS[1])) 1 @s",
        "EVALSHA @sha 1 @s", "EVALSHA_RO @sha 1 @s", "~SCRIPT LOAD return('@o')", "SCRIPT EXISTS @sha",
        $"{LoadLibrary} | FCALL add 1 @s", "FCALL add 1 @s", "FCALL_RO get 1 @s", "FUNCTION STATS",

        "~FT.CREATE @o PREFIX 1 @h SCHEMA f TAG | FT.ALTER @o SCHEMA ADD g NUMERIC | FT.INFO @o | FT._LIST | FT.DROP @o",
        "FT.CREATE @o PREFIX 1 @h SCHEMA f TAG | FT.SEARCH @o * LIMIT 0 0 | FT.AGGREGATE @o * | FT.TAGVALS @o f | FT.DROPINDEX @o",
        "FT.CREATE @o PREFIX 1 @h SCHEMA f TAG | FT.ALIASADD @s @o | FT.ALIASUPDATE @s @o | FT.ALIASDEL @s | FT.ALIASLIST @o",
        "FT.CREATE @o PREFIX 1 @h SCHEMA f TAG | FT.ADD @o @h 1 REPLACE FIELDS f v | FT.DEL @o @h | FT.DROPINDEX @o",
        "FT.CONFIG GET MINPREFIX", "FT.CURSOR GC @o 0",

        "PUBLISH @o hello", "SPUBLISH @o hello", "PUBSUB NUMSUB @o", "~PUBSUB CHANNELS", "~PUBSUB NUMPAT", "PUBSUB SHARDNUMSUB @o",
        "~PUBSUB SHARDCHANNELS", "SUBSCRIBE @o | UNSUBSCRIBE", "PSUBSCRIBE @o | PUNSUBSCRIBE", "SSUBSCRIBE @o | SUNSUBSCRIBE",

        "~HELLO 3", "PING", "ECHO text", "QUIT", "RESET", "CLIENT SETNAME name", "READONLY | GET @o | READWRITE", "ASKING", "~ROLE",
        "ACL WHOAMI", "~IMPORT STATE 0", "REPLCONF capa eof", "~CLIENT LIST TYPE pubsub", "LASTSAVE",
        "MODULE LIST", "LATENCY HISTORY command | LATENCY RESET",
        "CLUSTER KEYSLOT key", "~CLUSTER COUNTKEYSINSLOT 1", "~CLUSTER SLOTS", "~CLUSTER SHARDS", "~CLUSTER NODES", "~CLUSTER INFO",
        "COMMAND COUNT", "CONFIG GET databases", "~INFO", "~SLOWLOG LEN", "LATENCY LATEST", "~TIME", "SET @s 1 | WAIT 1 0",
    ];

    /// <summary>Returns the commands of an example, with the placeholders of their keys.</summary>
    public static string[] CommandsOf(string example) => example.TrimStart('~').Split(" | ");
}
