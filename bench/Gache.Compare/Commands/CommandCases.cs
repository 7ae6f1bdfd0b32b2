namespace Gache.Compare.Commands;

/// <summary>Commands that share their data.</summary>
/// <remarks>
/// Commands are separated by commas. In them <c>#</c> is the number of the repeat, from 1 on, <c>%</c> is half of the size,
/// and <c>PAYLOAD</c> is the dump of the key <c>k</c>.
/// </remarks>
/// <param name="Name">The name in <c>--works</c>.</param>
/// <param name="Fill">Lua code that stores data of the size <c>n</c>. <c>r</c> calls a command.</param>
/// <param name="Constant">Commands whose time Redis documents as constant or logarithmic.</param>
/// <param name="Linear">Commands whose time may grow with the size.</param>
/// <param name="Once">Such commands that use up their data.</param>
internal sealed record CommandCases(string Name, string Fill, string Constant, string Linear = "", string Once = "")
{
    private const string Far = "9999999999";
    private const string Copies = "COPY k t REPLACE, DUMP k, RESTORE t 0 PAYLOAD REPLACE";
    private const string Renames = "RENAME k t, MOVE k 1, DEL k";
    private const string Field = "FIELDS 1 f#";

    /// <summary>All cases.</summary>
    public static IReadOnlyList<CommandCases> All { get; } =
    [
        new(
            "keys", "for i = 1, n do r('SET', 'k' .. i, i, 'EX', 99999) end",
            "GET k#, DIGEST k#, STRLEN k#, MGET k# k1 k2, GETSET k# v, DELIFEQ k# #, APPEND k# v, GETDEL k#, INCR k#, DECR k#, "
            + "GETEX k# EX 999, DELEX k# IFEQ #, INCRBY k# 2, DECRBY k# 2, INCRBYFLOAT k# 0.5, INCREX k# BYINT 2, SET k# v, SETNX t# v, "
            + "SETEX k# 999 v, PSETEX k# 999999 v, MSET k# v t# v, MSETNX t# v u# v, MSETEX 1 k# v EX 999, EXISTS k#, TOUCH k#, TYPE k#, "
            + "TTL k#, PTTL k#, EXPIRETIME k#, PEXPIRETIME k#, OBJECT ENCODING k#, MEMORY USAGE k#, RENAMENX k# t#, UNLINK k#, "
            + $"EXPIRE k# 999, PEXPIRE k# 999999, EXPIREAT k# {Far}, PEXPIREAT k# {Far}000, PERSIST k#, DBSIZE, RANDOMKEY, "
            + "SCAN 0 COUNT 100, EVAL return(redis.call('DBSIZE')) 0",
            "KEYS *x", "FLUSHDB SYNC, FLUSHALL SYNC"),
        new(
            "strings",
            "r('SET', 'k', string.rep('v', 50 * n), 'EX', 99999) r('COPY', 'k', 'j') r('SET', 'a', string.rep('ab', math.sqrt(n)))",
            "GETRANGE k # 200, SUBSTR k # 200, GETBIT k #, BITFIELD_RO k GET u8 #, SETRANGE k # x, SETBIT k # 1, BITFIELD k INCRBY u8 # 1, "
            + "BITPOS k 1",
            $"GET k, BITCOUNT k, BITOP XOR t k j, LCS a a LEN, {Copies}", "RENAME k t, PERSIST k"),
        new(
            "hyperloglogs", "for i = 1, 5 * n do r('PFADD', 'k', i) r('PFADD', 'j', -i) end",
            "PFADD k e#, PFCOUNT k, PFCOUNT k j, PFMERGE t k j"),
        new(
            "hashes", "for i = 1, n do r('HSET', 'k', 'f' .. i, i) end",
            "HGET k f#, HEXISTS k f#, HSTRLEN k f#, HMGET k f# f1, HLEN k, HRANDFIELD k 10, HSCAN k 0 COUNT 100, HSET k g# v, "
            + $"HMSET k g# v, HSETNX k g# v, HDEL k f#, HINCRBY k f# 1, HINCRBYFLOAT k f# 0.5, HTTL k {Field}, HPTTL k {Field}, "
            + $"HEXPIRETIME k {Field}, HPEXPIRETIME k {Field}, HEXPIRE k 999 {Field}, HPEXPIRE k 999999 {Field}, "
            + $"HEXPIREAT k {Far} {Field}, HPEXPIREAT k {Far}000 {Field}, HPERSIST k {Field}, HGETDEL k {Field}, "
            + $"HSETEX k EX 999 {Field} v, HGETEX k EX 999 {Field}",
            $"HGETALL k, HKEYS k, HVALS k, {Copies}", Renames),
        new(
            "lists", "for i = 1, n do r('RPUSH', 'k', i) end",
            "LLEN k, LRANGE k 0 99, LPUSH k v, RPUSH k v, LPUSHX k v, RPUSHX k v, LPOP k, RPOP k, LMPOP 1 k LEFT, LMOVE k t LEFT RIGHT, "
            + "RPOPLPUSH k t, BLPOP k 1, BRPOP k 1, BLMPOP 1 1 k LEFT, BLMOVE k t LEFT RIGHT 1, BRPOPLPUSH k t 1",
            $"LINDEX k %, LPOS k %, LINSERT k BEFORE % v, LREM k 0 #, LSET k % v, SORT_RO k DESC, SORT k DESC STORE t, {Copies}",
            $"LTRIM k % -1, {Renames}"),
        new(
            "sets", "for i = 1, n do r('SADD', 'k', 'm' .. i) r('SADD', 'j', 'm' .. 2 * i) end",
            "SISMEMBER k m#, SMISMEMBER k m# m1, SCARD k, SSCAN k 0 COUNT 100, SRANDMEMBER k 10, SADD k n#, SREM k m#, SPOP k, "
            + "SMOVE k t m#",
            "SMEMBERS k, SINTER k j, SUNION k j, SDIFF k j, SINTERCARD 2 k j, SINTERSTORE t k j, SUNIONSTORE t k j, SDIFFSTORE t k j, "
            + Copies, Renames),
        new(
            "sorted-sets",
            "for i = 1, n do r('ZADD', 'k', i, 'm' .. i) r('ZADD', 'j', i, 'm' .. 2 * i) r('ZADD', 'x', 0, 'm' .. i) end",
            "ZSCORE k m#, ZMSCORE k m# m1, ZCARD k, ZRANK k m#, ZREVRANK k m#, ZRANDMEMBER k 10, ZSCAN k 0 COUNT 100, ZCOUNT k 1 %, "
            + "ZLEXCOUNT x - [m5, ZRANGE k 0 99, ZREVRANGE k 0 99, ZRANGEBYSCORE k 1 100, ZREVRANGEBYSCORE k 100 1, "
            + "ZRANGEBYLEX x - + LIMIT 0 100, ZREVRANGEBYLEX x + - LIMIT 0 100, ZADD k # n#, ZINCRBY k % m#, ZREM k m#, ZPOPMIN k, "
            + "ZPOPMAX k, ZMPOP 1 k MIN, BZPOPMIN k 1, BZPOPMAX k 1, BZMPOP 1 1 k MIN",
            "ZUNION 2 k j, ZINTER 2 k j, ZINTERCARD 2 k j, ZDIFF 2 k j, ZRANGESTORE t k 0 -1, ZUNIONSTORE t 2 k j, ZINTERSTORE t 2 k j, "
            + $"ZDIFFSTORE t 2 k j, {Copies}",
            $"ZREMRANGEBYRANK k 0 %, ZREMRANGEBYSCORE k 0 %, ZREMRANGEBYLEX x - [m5, {Renames}"),
        new(
            "positions", "for i = 1, n do r('GEOADD', 'k', i % 100 / 100, i / n, 'm' .. i) end",
            "GEOPOS k m#, GEOHASH k m#, GEODIST k m1 m#, GEOADD k 1 1 n#",
            "GEOSEARCH k FROMMEMBER m% BYRADIUS 30 KM, GEORADIUS_RO k 0.5 0.5 30 KM, GEORADIUSBYMEMBER_RO k m% 30 KM, "
            + "GEOSEARCHSTORE t k FROMMEMBER m% BYRADIUS 30 KM, GEORADIUS k 0.5 0.5 30 KM, GEORADIUSBYMEMBER k m% 30 KM"),
        new(
            "streams",
            "for i = 1, n do r('XADD', 'k', i .. '-0', 'f', i) end r('XGROUP', 'CREATE', 'k', 'g', 0) "
            + "for i = 1, n / 20 do r('XREADGROUP', 'GROUP', 'g', 'c' .. i, 'COUNT', 10, 'STREAMS', 'k', '>') end",
            "XLEN k, XRANGE k % + COUNT 100, XREVRANGE k % - COUNT 100, XREAD COUNT 100 STREAMS k %, XPENDING k g - + 100, XINFO STREAM k, "
            + "XREADGROUP GROUP g c COUNT 1 STREAMS k >, XREADGROUP GROUP g c COUNT 1 CLAIM 0 STREAMS k >, XCLAIM k g c 0 #-0, "
            + $"XAUTOCLAIM k g c 0 #-0 COUNT 1, XADD k * f v, XDEL k #-0, XSETID k {Far}-#, XDELEX k IDS 1 #-0, XACKDEL k g IDS 1 #-0, "
            + "XGROUP CREATE k g# 0, XACK k g #-0",
            $"XPENDING k g, {Copies}", $"XTRIM k MAXLEN %, {Renames}"),
    ];

    /// <summary>Each command, with the number of its repeats, and whether its time may grow with the size.</summary>
    public IEnumerable<(string Line, int Repeats, bool MayGrow)> Lines =>
        Split(Constant, 100, mayGrow: false).Concat(Split(Linear, 5, mayGrow: true)).Concat(Split(Once, 1, mayGrow: true));

    private static IEnumerable<(string, int, bool)> Split(string lines, int repeats, bool mayGrow) =>
        lines.Split(", ", StringSplitOptions.RemoveEmptyEntries).Select(line => (line, repeats, mayGrow));
}
