using Gache.Store;

namespace Gache.Simulation.Redis;

/// <summary>
/// Clients write, read and flush one database, whose flushes take many entries. Each key is a register, and a flush writes null to
/// all of them. A read must not return a value that a later write or flush has replaced. One command sets a group of keys, so no
/// command may find only some of them.
/// </summary>
internal sealed class SweptFlushes(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private const int Registers = 8;
    private const int GroupKeys = 120;
    private const int Requests = 8;

    private Database? present;
    private int values;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        Database used = present ??= NewDatabase(redis.World.FlushesDatabase0 ? 0 : 1);
        string select = $"SELECT {used.Number}";
        string[] setup = redis.World.IsCluster ? ["CLIENT STANDALONE", select] : [select];
        if (!(await connection.SendAsync(setup).ConfigureAwait(false))[^1].IsExecuted) return;
        for (int i = 0; i < Requests; i++)
        {
            await (random.Next(16) switch
            {
                0 => FlushAsync(connection, used),
                < 3 => connection.SendAsync($"MSET {string.Join(" 1 ", used.Group)} 1"),
                < 5 => CountAsync(connection, used),
                < 10 => WriteAsync(connection, random.Pick(used.Registers)),
                _ => ReadAsync(connection, used, random.Pick(used.Registers)),
            }).ConfigureAwait(false);
        }

        await connection.SendAsync("SELECT 0").ConfigureAwait(false);
    }

    private Database NewDatabase(int number)
    {
        string? tag = redis.World.IsCluster ? redis.NewTag() : null;
        return new Database(
            number, [.. Enumerable.Range(0, Registers).Select(_ => new Register(redis.NewKey()))],
            [.. Enumerable.Range(0, GroupKeys).Select(_ => redis.NewKey(tag))]);
    }

    private async Task FlushAsync(RedisSocket connection, Database used)
    {
        string command = random.Pick(["FLUSHDB", "FLUSHDB ASYNC"]);
        bool isQueued = redis.World is { FlushesDatabase0: true, IsCluster: false } && random.Chance(0.5);
        Func<Task<RedisReply>> send = isQueued ? () => ReplaceAsync(connection, command, used) : () => SendAsync(connection, command);
        RedisReply reply = await ChangeAsync(send, command, used.Flushes, value: "").ConfigureAwait(false);
        if (reply.IsExecuted) redis.Count(RedisCounts.Flushes);

        // Such a flush may come at any later time, and so would excuse each lost key.
        if (reply.IsUnknown && used == present && used.Number + 1 < Databases.Count) present = NewDatabase(used.Number + 1);
    }

    private Task<RedisReply> WriteAsync(RedisSocket connection, Register register)
    {
        string value = $"{++values}", expiry = random.Chance(0.3) ? " EX 100000" : "";
        string command = $"SET {register.Key} {value}{expiry}";
        return ChangeAsync(() => SendAsync(connection, command), command, register.Writes, value);
    }

    private static async Task<RedisReply> SendAsync(RedisSocket connection, string command) =>
        (await connection.SendAsync(command).ConfigureAwait(false))[0];

    /// <summary>Flushes between two writes of a transaction. Only the later one may stay.</summary>
    private async Task<RedisReply> ReplaceAsync(RedisSocket connection, string flush, Database used)
    {
        string early = $"SET {used.Registers[0].Key} early", late = $"MSET {string.Join(" 1 ", used.Group)} 1";
        RedisReply[] replies = await connection.ExecAsync(early, flush, late, "DBSIZE").ConfigureAwait(false);
        if (replies[^1].IsExecuted && replies[^1].Number != GroupKeys)
            redis.World.Fail(new("a flush is not atomic", string.Join<RedisReply>("; ", replies)));

        return replies[1];
    }

    private async Task<RedisReply> ChangeAsync(Func<Task<RedisReply>> send, string command, List<Change> changes, string value)
    {
        var change = new Change(value, redis.NextPlace());
        changes.Add(change);
        RedisReply reply = await send().ConfigureAwait(false);
        if (reply.IsRefused) changes.Remove(change);
        else if (reply.IsExecuted && reply.IsError) redis.World.Fail(new("a flush makes a command fail", $"{command} -> {reply}"));
        else if (reply.IsExecuted) change.Answered = reply.Places.Answered;
        return reply;
    }

    private async Task ReadAsync(RedisSocket connection, Database used, Register register)
    {
        bool isSweeping = connection.Machine.Run?.Store?.HasFlushedKeys is true;
        RedisReply reply = (await connection.SendAsync($"GET {register.Key}").ConfigureAwait(false))[0];
        if (!reply.IsExecuted) return;
        if (isSweeping) redis.Count(RedisCounts.ReadsBesideSweeps);

        // A change is replaced if another one began after its end, and ended before the read began.
        Change[] all = [new("", Sent: 0) { Answered = 0 }, .. register.Writes, .. used.Flushes];
        long lastSent = all.Where(one => one.Answered < reply.Places.Sent).Max(static one => one.Sent);
        if (!Array.Exists(all, one => one.Value == reply.Text && one.Answered >= lastSent))
            redis.World.Fail(new("a read beside a flush is not linearizable", $"GET {register.Key} -> {reply}"));
    }

    /// <summary>Counts in a rehearsal or in a read. A rehearsal may first replace a flushed key.</summary>
    private async Task CountAsync(RedisSocket connection, Database used)
    {
        List<string> commands = [$"EXISTS {string.Join(' ', used.Group)}"];
        if (!redis.World.IsCluster)
        {
            if (random.Chance(0.5)) commands.Add("INCR counter");
            commands.AddRange($"EXISTS counter {string.Join(' ', used.Registers.Select(static one => one.Key))}", "DBSIZE");
        }

        RedisReply[] replies = await connection.ExecAsync([.. commands]).ConfigureAwait(false);
        if (!replies[0].IsExecuted) return;
        bool hasWrongSize = replies is [var group, .., var others, var size] && group.Number + others.Number != size.Number;
        if (replies[0].Number is not (0 or GroupKeys) || hasWrongSize)
            redis.World.Fail(new("a flush is not atomic", string.Join<RedisReply>("; ", replies)));
    }

    private sealed record Database(int Number, Register[] Registers, string[] Group)
    {
        public List<Change> Flushes { get; } = [];
    }

    private sealed record Register(string Key)
    {
        public List<Change> Writes { get; } = [];
    }

    /// <summary>A write, or a flush with the empty value. One without an answer may take effect at any later time.</summary>
    private sealed record Change(string Value, long Sent)
    {
        public long Answered { get; set; } = long.MaxValue;
    }
}
