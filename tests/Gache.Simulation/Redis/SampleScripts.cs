using System.Text;
using Gache.Commands.Scripts;

namespace Gache.Simulation.Redis;

/// <summary>The scripts of simulated clients. A command line has the name of its script in place of the text or the hash.</summary>
internal static class SampleScripts
{
    private const string Transfer = """
        redis.call('DECRBY', KEYS[1], ARGV[1])
        redis.call('INCRBY', ARGV[2], ARGV[1])
        return redis.call('MGET', unpack(ARGV, 3))
        """;

    private const string LongRead = """
        local first = redis.call('GET', KEYS[1]) or 0
        redis.call('PTTL', KEYS[3])
        for i = 1, 3e6 do end
        local counters = {first, redis.call('GET', KEYS[2]) or 0}
        """;

    private static readonly Dictionary<string, Script> All = new()
    {
        ["read"] = Compile("return {redis.pcall('GET', KEYS[1]), redis.call('EXISTS', ARGV[1])}"),
        ["swap"] = Compile("return redis.call('SET', ARGV[1], redis.call('GETSET', KEYS[1], ARGV[2]) and 1 or 2)"),
        ["fail"] = Compile("redis.call('SET', KEYS[1], ARGV[1]) redis.call('SELECT', 3) redis.call('INCR', KEYS[1]) error('late')"),
        ["has-member"] = Compile("return redis.call('ZSCORE', KEYS[1], ARGV[1]) and 1 or 0"),
        ["there-and-back"] = Compile("redis.call('RENAME', KEYS[1], KEYS[2]) return redis.call('RENAME', KEYS[2], KEYS[1])"),
        ["dump-and-restore"] = Compile("return redis.call('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]) or '', 'REPLACE')"),
        ["grow-hash"] = Compile("""
            for i = 0, 9 do redis.call('HSET', KEYS[1], 'f' .. i, i) end
            redis.call('HSET', KEYS[1], 'long', string.rep('x', 2950))
            return redis.call('HDEL', KEYS[1], 'long')
            """),
        ["grow-compact-hash"] = Compile("""
            for i = 0, 39 do redis.call('HSET', KEYS[1], 'f' .. i, string.rep('x', 100)) end
            for i = 4, 39 do redis.call('HDEL', KEYS[1], 'f' .. i) end
            """),
        ["grow-list"] = Compile("""
            local items = {}
            for i = 1, 129 do items[i] = 'f' .. i % 4 end
            redis.call('RPUSH', KEYS[1], unpack(items))
            return redis.call('LTRIM', KEYS[1], 0, 11)
            """),
        ["store-many"] = Compile("""
            redis.call('DEL', KEYS[1])
            for i = 1, 129 do redis.call('SADD', KEYS[1], i) end
            redis.call('ZUNIONSTORE', KEYS[2], 1, KEYS[1])
            return {redis.call('DEL', KEYS[1]), redis.call('ZREMRANGEBYRANK', KEYS[2], 6, -1)}
            """),
        ["remove-many"] = Compile("""
            local long = string.rep('x', 150)
            for i = 1, 14 do redis.call('RPUSH', KEYS[1], long, long .. i) end
            return {redis.call('LREM', KEYS[1], 0, long), redis.call('LTRIM', KEYS[1], -4, -1)}
            """),
        ["grow-stream"] = Compile("""
            redis.pcall('XGROUP', 'CREATE', KEYS[1], 'g', 0, 'MKSTREAM')
            for i = 1, 8 do redis.call('XADD', KEYS[1], 'MAXLEN', 8, '1-*', 'f', i) end
            """),
        ["claim"] = Compile("""
            local found = redis.call('XREADGROUP', 'GROUP', 'g', ARGV[1], 'CLAIM', 0, 'STREAMS', KEYS[1], '>')
            return found and #found[1][2] -- the entries have idle times
            """),
        ["transfer"] = Compile(Transfer),
        ["long-transfer"] = Compile($"for i = 1, 3e6 do end {Transfer}"),
        ["long-read"] = Compile($"{LongRead} return counters"),
        ["long-read-and-write"] = Compile($"{LongRead} redis.call('SET', KEYS[3], 1, 'PX', 10) return counters"),
        ["publish"] = Compile("redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', ARGV[1], ARGV[2])"),
    };

    /// <summary>Has two of the scripts as functions.</summary>
    public static Script Library { get; } = Script.CompileLibrary(
    [
        .. "#!lua name=samples\nredis.register_function('swap', function(KEYS, ARGV) "u8, .. All["swap"].Text, .. " end)\n"u8,
        .. "redis.register_function{function_name='read', flags={'no-writes'}, callback=function(KEYS, ARGV) "u8,
        .. All["read"].Text, .. " end}"u8,
    ]);

    /// <summary>Returns the script with this name.</summary>
    public static Script Named(string name) => All[name];

    private static Script Compile(string text) => Script.Compile(Encoding.ASCII.GetBytes(text));
}
