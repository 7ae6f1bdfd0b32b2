using System.Diagnostics;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Moving;

/// <summary>Fills a server with keys of all types, and changes them. Most changes give another result if they are applied twice.</summary>
internal sealed class SourceLoad(RespClient source, int keys)
{
    private const int Types = 6;

    private const string Fill = """
        for i = tonumber(ARGV[1]), ARGV[2] - 1 do
          if i % 2 == 0 then redis.call('SET', 's' .. i, i, 'EX', 90000) else redis.call('SET', 's' .. i, i) end
          redis.call('HSET', 'h' .. i, 'a', 1, 'b', 2, 'c', 'text')
          if i % 5 == 0 then redis.pcall('HEXPIRE', 'h' .. i, 90000, 'FIELDS', 1, 'b') end
          redis.call('RPUSH', 'l' .. i, 'a', i, 'c')
          redis.call('SADD', 'e' .. i, 'a', i, 'c')
          redis.call('ZADD', 'z' .. i, 1.5, 'a', i, 'b')
          redis.call('XADD', 'x' .. i, '*', 'f', i)
          redis.call('XGROUP', 'CREATE', 'x' .. i, 'g', 0)
          if i < 2500 then redis.call('RPUSH', 'long', i, i, i) end
        end
        return 1
        """;

    private static readonly string[] Changes =
    [
        "INCR s#", "INCRBYFLOAT f# 0.1", "APPEND a# x", "SET t# v EX 90000", "SETEX u# 90000 v", "EXPIRE h# 90000", "PERSIST h#",
        "GETEX s# EX 80000", "SET short# v PX 30", "GETDEL t#", "MSET m# 1 n# 2", "DEL m# a#", "HINCRBY h# a 1", "HINCRBYFLOAT h# b 0.5",
        "RPUSH l# x;BLMOVE l# queue LEFT RIGHT 1", "SADD e# x y;SPOP e#", "ZINCRBY z# 0.25 a", "ZADD z# 0 c;BZPOPMIN z# 1",
        "XADD x# MAXLEN ~ 1000 LIMIT 10 * LIMIT 1", "XREADGROUP GROUP g c COUNT 1 STREAMS x# >",
        "XGROUP CREATECONSUMER x# g d;XAUTOCLAIM x# g d 0 0", // Valkey does not replicate a consumer that has claimed nothing
        "PFADD p #;PFCOUNT p", "SETBIT bits # 1", "GEOADD places 13.3 52.5 #", "PUBLISH news #", "COPY l# copy# DB 2 REPLACE",
        "SET r# v EX 90000;RENAME r# renamed#", "SET v# v;MOVE v# 1", "MULTI;INCR left;SELECT 3;INCR other;SELECT 0;INCR right;EXEC",
        "EVAL redis.call('INCR','left')redis.call('INCR','right') 0",

        // Only newer servers have these.
        "HEXPIRE h# 90000 GT FIELDS 2 a b", "HEXPIRE h# 80000 FIELDS 1 c", "HSETEX h# PX 30 FIELDS 1 short v", "HGETDEL h# FIELDS 1 c",
        "HGETEX h# PERSIST FIELDS 1 b", "HSETEX h# EX 90000 FIELDS 1 d v", "MSETEX 2 m# 1 n# 2 EX 90000",
    ];

    private static readonly string[] ChangesOfRedis8 =
    [
        "INCREX i# UBOUND 3 EX 90000 ENX", "INCREX f# BYFLOAT 0.1", "SET t# w IFNE w", "SET u# w IFDNE 0000000000000000 EX 90000",
        "BITOP ONE o# o# s# bits", "BITOP DIFF d# s# d#", "ZUNIONSTORE c# 2 z# e# AGGREGATE COUNT", "XADD x# ACKED MAXLEN 2 * f 1",
        "XREADGROUP GROUP g e COUNT 2 CLAIM 5 STREAMS x# >", "XTRIM x# MAXLEN ~ 2 DELREF",
        "EVAL redis.call('XDELEX','x#','DELREF','IDS',1,redis.call('XADD','x#','*','f',1)) 0",
        "EVAL redis.call('XACKDEL','x#','g','ACKED','IDS',1,redis.call('XPENDING','x#','g')[2]or'1') 0",
    ];

    /// <summary>The number of changes that were answered without an error.</summary>
    public long Writes { get; private set; }

    public async Task FillAsync()
    {
        for (int first = 0; first < keys / Types; first += 1_000)
            Assert.Equal(":1", await source.AskAsync("EVAL", Fill, "0", $"{first}", $"{Math.Min(first + 1_000, keys / Types)}"));
    }

    public async Task WriteAsync(int perSecond, CancellationToken stop)
    {
        (var random, var time) = (new Random(1), Stopwatch.StartNew());
        bool isRedis8 = (await source.AskLineAsync("COMMAND INFO XNACK")).Contains("xnack", StringComparison.Ordinal); // 8.8 or later
        string[] changes = isRedis8 ? [.. Changes, .. ChangesOfRedis8] : Changes;
        while (!stop.IsCancellationRequested)
        {
            if (Writes > time.Elapsed.TotalSeconds * perSecond)
            {
                await Task.Delay(5, CancellationToken.None);
                continue;
            }

            IEnumerable<string> lines = changes.SelectMany(
                change => change.Replace("#", $"{random.Next(keys / Types)}", StringComparison.Ordinal).Split(';'));
            string[] errors = [.. (await source.AskLinesAsync([.. lines])).Where(static reply => reply.StartsWith('-'))];
            Assert.All(errors, static error => Assert.StartsWith("-ERR unknown command", error, StringComparison.Ordinal));
            Writes += changes.Length - errors.Length;
        }
    }
}
