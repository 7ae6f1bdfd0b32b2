namespace Gache.Compare.Commands;

/// <summary>Usual commands that share their data. <see cref="MixMode"/> measures them in pipelines.</summary>
/// <remarks>
/// A run passes <see cref="Passes"/> times over <see cref="Keys"/> keys. In a command, <c>#</c> is the number of the key,
/// and <c>%</c> is the number of the pass. Both count from 1. <c>VALUE</c> stands for 100 bytes, and <c>PAYLOAD</c> for a dump of a key.
/// <c>;</c> separates the parts of a transaction, which counts as one command.
/// </remarks>
/// <param name="Name">The name in <c>--works</c>.</param>
/// <param name="Fill">Lua code that stores the data. <c>r</c> calls a command.</param>
/// <param name="Commands">The arguments of each command.</param>
internal sealed record MixCases(string Name, string Fill, IReadOnlyList<string[]> Commands)
{
    /// <summary>The name in <c>--works</c> for all cases.</summary>
    public const string AllNames = "mix";

    /// <summary>The number of keys that the small cases use.</summary>
    public const int Keys = 2048;

    /// <summary>How often a run sends a command to each key.</summary>
    public const int Passes = 8;

    private const string Limiter =
        "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end return n";

    private const string Unlock = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

    /// <summary>All cases. Small collections have 20 items.</summary>
    public static IReadOnlyList<MixCases> All { get; } =
    [
        Small(
            "strings", "r('SET', k, v, 'EX', 99999) r('SET', j, i)",
            "GET k#, MGET k# j# k1 k2 k3, STRLEN k#, GETRANGE k# 10 29, EXISTS k#, TYPE k#, TTL k#, GETBIT k# %, BITCOUNT k#, "
            + "SCAN 0 COUNT 10, SET k# VALUE, SET k# VALUE EX 999, SET k# VALUE NX, SET t#:% VALUE NX PX 99999, SETEX k# 999 VALUE, "
            + "SETNX t#:% VALUE, GETSET j# %, GETEX k# EX 99%, MSET k# VALUE j# % t# %, APPEND k# more, SETRANGE k# 10 %, INCR j#, "
            + "DECRBY j# 2, INCRBYFLOAT j# 0.5, SETBIT t# % 1, BITFIELD t# INCRBY u8 8 1, EXPIRE k# 99%, PEXPIREAT k# 999999999999%"),
        Small(
            "removals", $"for n = 1, {Passes} do r('SET', k .. ':' .. n, 'token', 'EX', 99999) end",
            "DEL k#:%, UNLINK k#:%, GETDEL k#:%, PERSIST k#:%", ["EVAL", Unlock, "1", "k#:%", "token"]),
        Small("transactions", "", "MULTI ; INCR k# ; EXPIRE k# 999 ; EXEC"),
        Small("scripts", "", "", ["EVAL", Limiter, "1", "k#", "999"], ["EVAL", "return redis.call('GET', KEYS[1])", "1", "k#"]),
        Small(
            "hashes", "r('HSET', k, items(function(n) return 'field' .. n, 1000 * i + n end))",
            "HGET k# field%, HMGET k# field% field11 field12, HEXISTS k# field%, HLEN k#, HGETALL k#, HKEYS k#, HVALS k#, HSCAN k# 0, "
            + "HRANDFIELD k#, DUMP k#, HSET k# field% v, HSET t#:% a 1 b 2 c VALUE, HSETNX k# new% v, HDEL k# field%, "
            + "HINCRBY k# field% 1, HINCRBYFLOAT k# field% 0.5, HEXPIRE k# 999 FIELDS 1 field%, RESTORE t#:% 0 PAYLOAD"),
        Small(
            "lists", "r('RPUSH', k, items(function(n) return 'element' .. n end))",
            "LLEN k#, LINDEX k# %, LRANGE k# 0 -1, LPOS k# element%, LPUSH k# VALUE, RPUSH k# VALUE, LPOP k#, RPOP k#, BLPOP k# 1, "
            + "LMOVE k# t# LEFT RIGHT, LSET k# % v, LINSERT k# BEFORE element% v, LREM k# 1 element%, LTRIM k# 1 -1"),
        Small(
            "sets", "r('SADD', k, items(function(n) return 'm' .. n end)) r('SADD', j, items(function(n) return 'm' .. 2 * n end))",
            "SISMEMBER k# m%, SMISMEMBER k# m% m11 x, SCARD k#, SMEMBERS k#, SRANDMEMBER k#, SSCAN k# 0, SINTER k# j#, SUNION k# j#, "
            + "SDIFF k# j#, SINTERCARD 2 k# j#, SADD k# new%, SREM k# m%, SPOP k#, SMOVE k# t# m%, SUNIONSTORE t#:% k# j#"),
        Small(
            "sorted-sets",
            "r('ZADD', k, items(function(n) return n, 'm' .. n end)) r('ZADD', j, items(function(n) return n, 'm' .. 2 * n end))",
            "ZSCORE k# m%, ZCARD k#, ZRANK k# m%, ZCOUNT k# % 15, ZRANGE k# 0 -1, ZREVRANGE k# 0 9 WITHSCORES, "
            + "ZRANGEBYSCORE k# % +inf LIMIT 0 10, ZSCAN k# 0, ZADD k# % new%, ZINCRBY k# 5 m%, ZREM k# m%, ZPOPMIN k#, "
            + "ZREMRANGEBYSCORE k# 0 %, ZREMRANGEBYRANK k# 0 0, ZINTERSTORE t#:% 2 k# j#"),
        Small(
            "streams",
            "for n = 1, 20 do r('XADD', k, n .. '-0', 'field', n) end r('XGROUP', 'CREATE', k, 'g', 0) "
            + $"r('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', {Passes}, 'STREAMS', k, '>')",
            "XLEN k#, XRANGE k# - + COUNT 10, XREAD COUNT 10 STREAMS k# %, XPENDING k# g, XADD k# * field VALUE, "
            + "XADD k# MAXLEN 20 * field VALUE, XREADGROUP GROUP g c COUNT 1 STREAMS k# >, XACK k# g %-0, XDEL k# %-0"),
        Small(
            "hyperloglogs", "r('PFADD', k, items(function(n) return n .. 'a' .. i end)) r('PFADD', j, items(tostring))",
            "PFCOUNT k#, PFCOUNT k# j#, PFADD k# new%"),
        Small(
            "positions", "r('GEOADD', k, items(function(n) return n / 100, n / 100, 'm' .. n end))",
            "GEOPOS k# m%, GEODIST k# m% m20, GEOSEARCH k# FROMMEMBER m% BYRADIUS 5 KM ASC, GEOADD k# 1 % new%"),

        // The SCAN that finds nothing passes all keys in gache, and 1,000 in Valkey. KEYS compares equal numbers of keys.
        new(
            "large", $"for i = 1, 10000 do r('SET', 'key' .. i, i) end {CpuWorks.Fill}",
            [.. CpuWorks.Costly.Where(static work => work.Name != "scan").Select(static work => work.Command)]) { IsLarge = true },
    ];

    /// <summary>True if the commands work on a few large values, which they do not use up.</summary>
    public bool IsLarge { get; private init; }

    /// <param name="name">The name in <c>--works</c>.</param>
    /// <param name="fill">Lua code for the keys <c>k</c> and <c>j</c> of the number <c>i</c>. <c>items</c> lists 20 items.</param>
    /// <param name="lines">Commands, separated by commas.</param>
    /// <param name="others">Commands whose arguments have blanks.</param>
    private static MixCases Small(string name, string fill, string lines, params string[][] others) => new(
        name,
        "local function items(of) local all = {} for n = 1, 20 do for _, x in ipairs({of(n)}) do all[#all + 1] = x end end "
        + $"return unpack(all) end local v = string.rep('v', 100) for i = 1, {Keys} do local k, j = 'k' .. i, 'j' .. i {fill} end",
        [.. lines.Split(", ", StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split(' ')), .. others]);
}
