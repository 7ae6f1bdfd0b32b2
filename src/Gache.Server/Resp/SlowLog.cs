using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Sessions;

namespace Gache.Server.Resp;

/// <summary>Keeps the last commands that took longer than <c>--slow-request</c>, and answers SLOWLOG.</summary>
/// <remarks>
/// Only a client that may read all keys sees arguments (P13). A token is never kept: commands on the connection keep only their name, and
/// unknown commands, such as a misspelt AUTH, are left out.
/// </remarks>
/// <param name="time">Gives entries their time.</param>
internal sealed class SlowLog(TimeProvider time)
{
    /// <summary>The most entries (P10). The oldest one makes room.</summary>
    public const int MaxEntries = 128;

    private const int MaxArguments = 32;
    private const int MaxArgumentBytes = 128;
    private const int MaxEntryBytes = (MaxArguments * (MaxArgumentBytes + 48)) + 512; // as a reply
    private const int DefaultCount = 10;

    private readonly Queue<Entry> entries = new();
    private long nextId;

    /// <summary>Answers the command.</summary>
    public static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        SlowLog log = session.Server.SlowLog;
        long count = DefaultCount;
        if (args.Is(1, "LEN"u8) && args.Count == 2) reply.Number(log.Newest(MaxEntries).Length);
        else if (args.Is(1, "RESET"u8) && args.Count == 2) log.Reset(session, reply);
        else if (!args.Is(1, "GET"u8) || args.Count > 3) reply.Error(RedisCommands.UnknownSubcommand(args));
        else if (args.Count == 3 && (!Numbers.TryParse(args.Span(2), out count) || count < -1))
            reply.Error("ERR count should be greater than or equal to -1");
        else Write(session, log.Newest(count is -1 or > MaxEntries ? MaxEntries : (int)count), reply);
    }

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
        var entry = new Entry(time.GetUtcNow().ToUnixTimeSeconds(), microseconds, words, args.Count, client.Address, client.Name);
        lock (entries)
        {
            if (entries.Count == MaxEntries) entries.Dequeue();
            entry.Id = nextId++;
            entries.Enqueue(entry);
        }
    }

    private static void Write(RedisSession session, Entry[] newest, RespWriter reply)
    {
        if (session.ReserveReply(newest.Length * MaxEntryBytes) is { } full)
        {
            reply.Error(full);
            return;
        }

        bool showsArguments = session.Login.Identify(out Grant grant) is null && grant.ForAll(Rights.Read, []) is not null;
        reply.Array(newest.Length);
        foreach (Entry entry in newest)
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

    private Entry[] Newest(int count)
    {
        lock (entries) return [.. entries.Reverse().Take(count)];
    }

    private void Reset(RedisSession session, RespWriter reply)
    {
        if (session.Login.ErrorOfRole(Rights.Operate) is { } refused)
        {
            reply.Error(refused);
            return;
        }

        session.LogOperation("SLOWLOG", "RESET");
        lock (entries) entries.Clear();
        reply.Ok();
    }

    private sealed record Entry(long UnixSeconds, long Microseconds, byte[][] Words, int WordCount, string Address, string ClientName)
    {
        public long Id { get; set; }
    }
}
