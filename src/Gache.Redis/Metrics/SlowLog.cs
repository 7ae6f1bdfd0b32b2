using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Redis.Sessions;
using Gache.Store;
using Gache.Store.Settings;

namespace Gache.Redis.Metrics;

/// <summary>Keeps the last commands that ran longer than <c>slowlog-log-slower-than</c>, and answers SLOWLOG.</summary>
/// <remarks>
/// Only a client that may read all keys sees arguments (P13). A token is never kept: commands on the connection keep only their name, and
/// unknown commands, such as a misspelt AUTH, are left out. An application sees only its own entries, and others see no arguments there.
/// </remarks>
internal sealed class SlowLog
{
    private const int MaxArguments = 32;
    private const int MaxArgumentBytes = 128;
    private const int MaxEntryBytes = (MaxArguments * (MaxArgumentBytes + 48)) + 512; // as a reply
    private const int DefaultCount = 10;

    /// <summary>Each scope has a log of the full length. Beyond so many lengths together, the longest log loses entries (P10).</summary>
    private const int MaxFullLogs = 8;

    private readonly Dictionary<Scope, Queue<SlowCommand>> entries = [];
    private readonly TimeProvider time;
    private readonly bool hasPeers;
    private long nextId;
    private long leastMicroseconds = long.MaxValue;
    private int maxEntries;

    /// <summary>Creates the log.</summary>
    /// <param name="nodes">Brings the questions about it.</param>
    /// <param name="time">Gives entries their time.</param>
    /// <param name="hasPeers">True if there may be other nodes. An entry's id is its time then, so that ids rise across nodes.</param>
    public SlowLog(AllNodes nodes, TimeProvider time, bool hasPeers)
    {
        (this.time, this.hasPeers) = (time, hasPeers);
        nodes.ReplyTo(NodeQuestion.ReadSlowLog, body => EncodeNewest(new ByteReader(body.Span)));
        nodes.ReplyTo(NodeQuestion.ReadApplicationSlowLog, body => EncodeNewest(new ByteReader(body.Span)));
        nodes.ReplyTo(NodeQuestion.ResetSlowLog, _ => Forget(Scope.All));
        nodes.ReplyTo(NodeQuestion.ResetApplicationSlowLog, body => Forget(new ByteReader(body.Span)));
    }

    /// <summary>Returns the newest entries of the nodes that reply, the newest first. The caller checks the rights.</summary>
    public static async Task<SlowCommand[]> NewestAsync(AllNodes nodes, Scope scope, int count, TimeSpan? timeout = null)
    {
        var body = new ByteWriter();
        body.WriteUInt32((uint)count);
        if (scope.IsApplication) scope.WriteTo(body);
        NodeQuestion question = scope.IsApplication ? NodeQuestion.ReadApplicationSlowLog : NodeQuestion.ReadSlowLog;
        NodeReply[] replies = await nodes.AskAsync(question, body.WrittenMemory, timeout).ConfigureAwait(false);
        return [.. replies.SelectMany(SlowCommand.ReadAll).OrderByDescending(static entry => entry.Id).Take(count)];
    }

    /// <summary>Answers GET, LEN and RESET.</summary>
    public static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        long count = DefaultCount;
        int all = session.Host.Live.Values.SlowLogLength;
        if (args.Is(1, "LEN"u8)) reply.Number((await AskAsync(all).ConfigureAwait(false)).Length);
        else if (args.Is(1, "RESET"u8)) await ResetAsync(session, reply).ConfigureAwait(false);
        else if (args.Count == 3 && (!Numbers.TryParse(args.Span(2), out count) || count < -1))
            reply.Error("ERR count should be greater than or equal to -1");
        else Write(session, await AskAsync(count == -1 || count > all ? all : (int)count).ConfigureAwait(false), reply);

        Task<SlowCommand[]> AskAsync(int most) =>
            NewestAsync(session.Host.AllNodes, session.Scope.Observed, most, session.TimeForOtherNodes());
    }

    /// <summary>Takes new settings. The oldest entries go if there are too many (P10).</summary>
    public void Use(SettingValues values)
    {
        lock (entries)
        {
            leastMicroseconds = values.SlowLogMicroseconds < 0 ? long.MaxValue : values.SlowLogMicroseconds;
            maxEntries = values.SlowLogLength;
            Trim();
        }
    }

    /// <summary>Returns true if a command that ran so long belongs into the log.</summary>
    public bool Takes(long microseconds) => microseconds >= leastMicroseconds;

    /// <summary>Adds a slow command.</summary>
    public void Add(RedisSession session, RedisCommand command, in RespArgs args, long microseconds)
    {
        int kept = command.Group == CommandGroup.Connection ? 1 : args.Count > MaxArguments ? MaxArguments - 1 : args.Count;
        byte[][] words = new byte[kept][];
        for (int i = 0; i < kept; i++)
        {
            ReadOnlySpan<byte> word = args.Span(i);
            words[i] = word.Length <= MaxArgumentBytes ? word.ToArray()
                : [.. word[..MaxArgumentBytes], .. Encoding.ASCII.GetBytes($"... ({word.Length - MaxArgumentBytes} more bytes)")];
        }

        ClientDetails client = session.Details;
        DateTimeOffset now = time.GetUtcNow();
        lock (entries)
        {
            if (hasPeers) nextId = Math.Max(nextId, (now - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);
            if (!entries.TryGetValue(session.Scope, out Queue<SlowCommand>? own)) entries[session.Scope] = own = new();
            own.Enqueue(new(nextId++, now.ToUnixTimeSeconds(), microseconds, words, args.Count, client.Address, client.Name)
            {
                Scope = session.Scope,
            });
            Trim();
        }
    }

    private static void Write(RedisSession session, SlowCommand[] newest, RespWriter reply)
    {
        if (session.ReserveReply(newest.Length * MaxEntryBytes) is { } full)
        {
            reply.Error(full);
            return;
        }

        bool showsArguments = session.Login.Identify(out Grant grant) is null && grant.ForAll(Rights.Read, []) is not null;
        reply.Array(newest.Length);
        foreach (SlowCommand entry in newest)
        {
            int shown = showsArguments ? entry.Words.Length : 1;
            reply.Array(6);
            reply.Number(entry.Id);
            reply.Number(entry.UnixSeconds);
            reply.Number(entry.Microseconds);
            reply.Array(shown < entry.WordCount ? shown + 1 : shown);
            for (int i = 0; i < shown; i++) reply.Bulk(entry.Words[i]);
            if (shown < entry.WordCount) reply.Bulk($"... ({entry.WordCount - shown} more arguments)");
            reply.Bulk(entry.Address);
            reply.Bulk(entry.ClientName);
        }
    }

    private static async Task ResetAsync(RedisSession session, RespWriter reply)
    {
        if (session.Login.ErrorOfRoleUnlessApplication(Rights.Operate) is { } refused)
        {
            reply.Error(refused);
            return;
        }

        session.LogOperation("SLOWLOG", "RESET");
        var body = new ByteWriter();
        session.Scope.WriteTo(body);
        NodeQuestion question = session.Scope.IsApplication ? NodeQuestion.ResetApplicationSlowLog : NodeQuestion.ResetSlowLog;
        await session.Host.AllNodes.AskAsync(question, body.WrittenMemory, session.TimeForOtherNodes()).ConfigureAwait(false);
        reply.Ok();
    }

    private void Trim()
    {
        long excess = -(long)MaxFullLogs * maxEntries;
        foreach (Queue<SlowCommand> log in entries.Values)
        {
            while (log.Count > maxEntries) log.Dequeue();
            excess += log.Count;
        }

        for (; excess > 0; excess--) entries.Values.MaxBy(static log => log.Count)!.Dequeue();
        foreach ((Scope scope, Queue<SlowCommand> log) in entries)
            if (log.Count == 0) entries.Remove(scope);
    }

    private ReadOnlyMemory<byte> Forget(ByteReader question) => Forget(Scope.Read(ref question));

    private ReadOnlyMemory<byte> Forget(Scope scope)
    {
        lock (entries)
        {
            foreach (Scope one in entries.Keys.Where(scope.Includes)) entries.Remove(one);
        }

        return default;
    }

    /// <summary>The question is the most entries (4 bytes), and perhaps the application that asks (4).</summary>
    private ReadOnlyMemory<byte> EncodeNewest(ByteReader question)
    {
        int count = Math.Min((int)question.ReadUInt32(), AllNodes.MaxReplyBytes / MaxEntryBytes);
        Scope scope = question.Remaining > 0 ? Scope.Read(ref question) : Scope.All;
        SlowCommand[] seen;
        lock (entries) seen = [.. entries.Where(log => scope.Includes(log.Key)).SelectMany(static log => log.Value)];
        var writer = new ByteWriter();
        foreach (SlowCommand entry in seen.OrderByDescending(static entry => entry.Id).Take(count))
            (entry.Scope.Observed == scope ? entry : entry with { Words = entry.Words[..1] }).WriteTo(writer);

        return writer.WrittenMemory;
    }
}
