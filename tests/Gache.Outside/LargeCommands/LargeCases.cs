using static Gache.Outside.LargeCommands.Agreement;

namespace Gache.Outside.LargeCommands;

/// <summary>The commands of each type in an order in which they share their data. Reads of whole keys check the writes.</summary>
/// <param name="all">The number of items. A command that names pairs takes half of them.</param>
internal sealed class LargeCases(int all)
{
    private const string CountScript = "return #redis.call('LRANGE', KEYS[1], 0, -1)";
    private const string CountHash = "cca9c044f8d658c3d51c02d4b4e64cc254cf69a1";
    private const string Elements = "redis.call('LRANGE', KEYS[1], 0, -1)";
    private const string ScanScript = "local n, page = 0, {'0'} repeat page = redis.call('SCAN', page[1], 'COUNT', 1000) "
        + "n = n + #page[2] until page[1] == '0' return n";

    private readonly int half = all / 2;
    private readonly int tenth = all / 10;
    private readonly int few = all / 1_000;

    /// <summary>The groups by their names. Each begins and ends without keys.</summary>
    public (string Name, LargeCase[] Cases)[] Groups =>
    [
        ("keys", Keys), ("strings", Strings), ("hashes", Hashes), ("lists", Lists), ("sets", Sets), ("sorted-sets", SortedSets),
        ("streams", Streams), ("scripts", Scripts), ("positions", Positions),
    ];

    private LargeCase[] Keys =>
    [
        $"MSET [0 {half} k:% %]", $"MSETNX [{half} {all} k:% %]", $"EXISTS [0 {all} k:%]", $"TOUCH [0 {all} k:%]", "DBSIZE",
        new("KEYS *", AnyOrder), new("RANDOMKEY", Shape),
        "EVAL_RO \"return #redis.call('KEYS', '*')\" 0", $"EVAL_RO \"{ScanScript}\" 0",
        $"RPUSH l [0 {all} %]", $"SORT l BY k:* DESC LIMIT 0 {few} GET k:*",
        "INCR k:1", "DECR k:2", "INCRBY k:3 9", "DECRBY k:4 9", "INCRBYFLOAT k:5 0.5", $"MGET [0 {all} k:%]",
        $"WATCH [0 {all / 40} k:%]", "MULTI", $"UNLINK [0 {tenth} k:%]", "EXEC", $"DEL [0 {half} k:%]", new("KEYS *", AnyOrder), "FLUSHDB",
        "DBSIZE",
    ];

    private LargeCase[] Strings =>
    [
        $"MSETEX {half} [0 {half} k:% b] NX", "DIGEST k:1", $"MSET k:1 {Text(all)} k:2 {Text(all)}",
        new($"DELIFEQ k:1 {Text(all)}") { Equivalent = "DEL k:1" }, $"DELEX k:2 IFEQ {Text(all)}", "INCREX k:1 BYINT 7",
        $"DEL [0 {half} k:%]",
        $"SET a {Text(all)}", $"SETNX b {Text(all)}", $"SETEX c 9999 {Text(all)}", $"PSETEX d 9999999 {Text(all)}", "GETSET d x",
        $"APPEND a {Text(all)}", $"SETRANGE a {half} {Text(all)}", "STRLEN a", "GETRANGE a 1 -2", $"SUBSTR a {half} -1", "GETEX c PERSIST",
        $"SETBIT b {all * 40L} 1", $"GETBIT b {all}", "BITCOUNT b", $"BITPOS b 1 {all}", "BITOP XOR c a b",
        $"BITFIELD c [0 {tenth} INCRBY u8 %0 1]", $"BITFIELD_RO c [0 {tenth} GET u8 %1]", "GET a", "GET b", "GETDEL c",
        $"MSET a {Text(all / 100)} b x{Text(all / 100)}", "LCS a b IDX",
        $"PFADD p [0 {all} m:#]", $"PFADD q [0 {half} n:#]", "PFMERGE r p q", "PFCOUNT p", "PFCOUNT r",
        $"PUBLISH news {Text(all)}", $"SPUBLISH news {Text(all)}", $"PUBSUB NUMSUB [0 {tenth} c:%]", "FLUSHALL",
    ];

    private LargeCase[] Hashes =>
    [
        $"HSET h [0 {half} f:# %]", $"HMSET h [{half} {all} f:# %]", "HSETNX h n 1", "HINCRBY h n 2", "HINCRBYFLOAT h n 0.5",
        "HGET h n", "HEXISTS h n", "HSTRLEN h n", "HLEN h", $"HMGET h [0 {all} f:#]", new("HGETALL h", AnyOrderOfPairs),
        new("HKEYS h", AnyOrder), new("HVALS h", AnyOrder),
        new($"HRANDFIELD h {half} WITHVALUES", Shape), new($"HSCAN h 0 COUNT {2 * all}", AnyOrderOfPairs), "TYPE h", "OBJECT ENCODING h",
        new("MEMORY USAGE h", Shape),
        "EXPIRE h 9999", new("TTL h", Shape), "PEXPIRE h 9999999", new("PTTL h", Shape), "EXPIREAT h 9999999999", "EXPIRETIME h",
        "PEXPIREAT h 9999999999001", "PEXPIRETIME h", "PERSIST h",
        OnFields("HEXPIRE h 9999"), OnFields("HPEXPIRE h 99999999 GT"), OnFields("HPERSIST h"), OnFields("HTTL h"),
        OnFields("HPTTL h"), OnFields("HEXPIREAT h 9999999999"), OnFields("HEXPIRETIME h"),
        OnFields("HPEXPIREAT h 9999999999001"), OnFields("HPEXPIRETIME h"),
        $"HGETEX h EX 9999 FIELDS {half} [0 {half} f:#]", $"HSETEX h EX 9999 FIELDS {half} [0 {half} g:# %]",
        $"HGETDEL h FIELDS {half} [0 {half} g:#]",
        "MOVE h 1", "SELECT 1", $"HDEL h [0 {half} f:#]", new("HGETALL h", AnyOrderOfPairs), "DEL h", "SELECT 0",
    ];

    private LargeCase[] Lists =>
    [
        $"RPUSH l [0 {all} %]", "LLEN l", $"LINDEX l {half}", $"LSET l {half} 7", $"LINSERT l BEFORE {all} 7", "LPOS l 7 COUNT 0",
        "LMOVE l l LEFT RIGHT", "BLMOVE l l LEFT RIGHT 1", "RPOPLPUSH l l", "BRPOPLPUSH l l 1", "BLPOP l 1", "BRPOP l 1", "LRANGE l 0 -1",
        "SORT_RO l ALPHA", "SORT l DESC STORE m", "COPY m c", $"LTRIM c {half} {half + few}", "LRANGE c 0 -1",
        $"LPOP l {half}", $"LPUSHX l [0 {half} %]", $"RPOP l {half}", $"RPUSHX l [0 {half} %]", $"LMPOP 1 l LEFT COUNT {all - few}",
        "LRANGE l 0 -1",
        new("DUMP m", Agreement.Shape), "EVAL \"return redis.call('RESTORE', 'c', 0, redis.call('DUMP', 'm'), 'REPLACE')\" 2 c m",
        "LRANGE c 0 -1", "RESTORE c 0 \u0002\u0001\u0006126043\u0006\u00007X9eAvbI REPLACE", "SMEMBERS c",
        "RENAMENX m n", $"BLMPOP 1 1 n RIGHT COUNT {all - few}", $"LPUSH n [0 {half} x %]", "LREM n 0 x", "LRANGE n 0 -1", "DEL l m n c",
    ];

    private LargeCase[] Sets =>
    [
        $"SADD s [0 {all} m:#]", $"SADD t [0 {half} m:#]", "SMOVE s t m:00000001", "SCARD s", "SISMEMBER s m:00000002",
        $"SMISMEMBER s [0 {all} m:#]",
        new($"SSCAN s 0 COUNT {2 * all}", AnyOrder), new($"SRANDMEMBER s {half}", Shape), new($"SRANDMEMBER s -{all}", Shape),
        new("SINTER s t", AnyOrder), new("SUNION s t", AnyOrder), new("SDIFF s t", AnyOrder), "SINTERCARD 2 s t",
        "SINTERSTORE u s t", new("SMEMBERS u", AnyOrder), "SDIFFSTORE u s t", new("SMEMBERS u", AnyOrder), "SUNIONSTORE u s t",
        new("SMEMBERS u", AnyOrder),
        new($"SPOP u {half}", Shape), "SCARD u", $"SREM s [0 {half} m:#]", new("SMEMBERS s", AnyOrder), "DEL s t u",
    ];

    private LargeCase[] SortedSets =>
    [
        $"ZADD z [0 {half} % m:#]", $"ZADD z [{half} {all} % m:#]", "ZINCRBY z -1 m:00000001", "ZCARD z", $"ZSCORE z m:{half:D8}",
        $"ZMSCORE z [0 {all} m:#]",
        $"ZRANK z m:{half:D8}", $"ZREVRANK z m:{half:D8}", "ZCOUNT z 5 +inf", new($"ZRANDMEMBER z {half}", Shape),
        new($"ZSCAN z 0 COUNT {2 * all}", AnyOrderOfPairs),
        "ZREVRANGE z 0 -1", "ZRANGEBYSCORE z 5 +inf WITHSCORES", "ZREVRANGEBYSCORE z +inf 5",
        $"ZRANGESTORE y z {half} -1", "ZUNION 2 z y WITHSCORES", "ZINTER 2 z y", "ZDIFF 2 z y", "ZINTERCARD 2 z y",
        "ZINTERSTORE u 2 z y", $"ZPOPMIN u {half - few}", "ZRANGE u 0 -1", "ZDIFFSTORE u 2 z y", $"ZPOPMAX u {half - few}", "ZRANGE u 0 -1",
        "ZUNIONSTORE u 2 z y WEIGHTS 0 0", "ZLEXCOUNT u (m +", "ZRANGEBYLEX u - +", "ZREVRANGEBYLEX u + -",
        $"ZREMRANGEBYLEX u (m:{few:D8} +", "ZRANGE u 0 -1",
        "RENAME z r", "BZPOPMIN r 1", "BZPOPMAX r 1", $"ZMPOP 1 r MAX COUNT {tenth}", $"BZMPOP 1 1 r MAX COUNT {tenth}",
        $"ZREM r [0 {tenth} m:#]",
        $"ZREMRANGEBYSCORE r 0 {half}", new($"ZSCAN r 0 COUNT {2 * all}", AnyOrderOfPairs), $"ZREMRANGEBYRANK r {few} -{few}",
        "ZRANGE r 0 -1 WITHSCORES", "DEL z y u r",
    ];

    private LargeCase[] Streams =>
    [
        $"EVAL \"for i = 1, {all} do redis.call('XADD', KEYS[1], i, 'n', i) end\" 1 x", "XLEN x", "XREVRANGE x + -", "XREAD STREAMS x 0",
        "XGROUP CREATE x g 0",
        .. Enumerable.Repeat<LargeCase>($"XREADGROUP GROUP g ann COUNT {Math.Min(tenth, 100_000)} STREAMS x >", 10),
        new($"XPENDING x g - + {all}", Shape), $"XAUTOCLAIM x g bob 0 0 COUNT {half} JUSTID", $"XCLAIM x g eve 0 [0 {tenth} %]",
        "XINFO GROUPS x", "XPENDING x g",
        $"XACKDEL x g ACKED IDS {tenth} [0 {tenth} %]", $"XDELEX x DELREF IDS {tenth} [{tenth} {2 * tenth} %]",
        $"XACK x g [0 {half} %]", "XGROUP DELCONSUMER x g ann", "XPENDING x g", "XGROUP DESTROY x g",
        $"XDEL x [{half} {half + tenth} %]", $"XSETID x {all + 1}", $"XADD x MAXLEN {half} {all + 2} n 1", "XRANGE x - +",
        $"XTRIM x MAXLEN {few}", "XRANGE x - +", "DEL x",
    ];

    private LargeCase[] Positions =>
    [
        $"GEOADD g [0 {half} 13.%1 52.%7 m:%]", new($"GEOPOS g [0 {half} m:%]", Shape), $"GEOHASH g [0 {half} m:%]",
        $"GEODIST g m:1 m:{half}",
        "GEOSEARCH g FROMLONLAT 13 52 BYBOX 500 500 km WITHDIST", "GEORADIUS_RO g 13 52 90 km", "GEORADIUSBYMEMBER_RO g m:1 90 km",
        "GEOSEARCHSTORE a g FROMMEMBER m:1 BYRADIUS 500 km", "GEORADIUS a 13 52 90 km STORE a", "GEORADIUSBYMEMBER a m:1 70 km STORE a",
        "ZRANGE a 0 -1 WITHSCORES", "DEL g a",
    ];

    private LargeCase[] Scripts =>
    [
        $"EVAL \"for _, one in ipairs(ARGV) do redis.call('RPUSH', KEYS[1], one) end\" 1 l [0 {all} %]",
        $"SCRIPT LOAD \"{CountScript}\"", $"EVALSHA {CountHash} 1 l", $"EVALSHA_RO {CountHash} 1 l",
        "FUNCTION LOAD \"#!lua name=lists\n"
            + $"redis.register_function{{function_name='all', flags={{'no-writes'}}, callback=function(KEYS) return {Elements} end}}\"",
        "FCALL all 1 l", "FCALL_RO all 1 l",
        $"EVAL_RO \"return cjson.decode(cjson.encode({Elements}))\" 1 l",
        $"EVAL_RO \"return cmsgpack.unpack(cmsgpack.pack({Elements}))\" 1 l",
        $"EVAL_RO \"local t = {Elements} table.sort(t) return table.concat(t)\" 1 l",
        $"EVAL_RO \"local t = {{}} for i, one in ipairs({Elements}) do t[one] = i end return t['{half}']\" 1 l",
        "DEL l",
    ];

    private static string Text(int length) => new Random(length).GetString("abcdefgh", length);

    private string OnFields(string command) => $"{command} FIELDS {all} [0 {all} f:#]";
}
