using System.Buffers;
using System.Text;
using System.Text.Json;
using Gache.Commands;
using Gache.Node.Problems;
using Gache.Node.Sessions;
using Gache.Server.Http;
using Gache.Server.Http.Many;

namespace Gache.Server.Rest;

/// <summary>Checks the commands of a request, and writes them in the Redis protocol.</summary>
/// <param name="output">Takes the commands. None may run if the request is declined.</param>
/// <param name="route">The request's <see cref="RedisPath"/>.</param>
/// <param name="rows">The commands that the session will know.</param>
/// <param name="maxBytes">The most bytes that the written commands may have (P10).</param>
internal sealed class RestCommands(IBufferWriter<byte> output, string route, CommandIndex<RedisCommand> rows, int maxBytes)
{
    /// <summary>The commands without keys that only read. A list, so that a new command is closed to GET.</summary>
    private static readonly string[] ReadsOfNode = ["SCAN", "KEYS", "RANDOMKEY", "DBSIZE", "PING", "ECHO", "TIME", "INFO"];

    private readonly RespWriter writer = new(output);
    private RedisCommand? row; // of the last command; null if its name is unknown

    /// <summary>The number of commands, without MULTI and EXEC.</summary>
    public int Count { get; private set; }

    /// <summary>The bytes that were written.</summary>
    public int Bytes => writer.Unflushed;

    /// <summary>True if a command may wait for items or messages.</summary>
    public bool MayWait { get; private set; }

    /// <summary>True if the replies of the last command have no end.</summary>
    public bool IsEndless => row is { Name: "SUBSCRIBE" or "PSUBSCRIBE" or "SSUBSCRIBE" or "MONITOR" };

    /// <summary>True if the last command surely changes nothing.</summary>
    public bool OnlyReads =>
        row is null or { IsOnKeys: true, IsOnValues: true, IsWrite: false } || IsEndless || ReadsOfNode.Contains(row.Name);

    private bool TakesMany => route is RedisPath.Pipeline or RedisPath.Transaction;

    private Declined WrongShape => Malformed(TakesMany
        ? """the body must be a JSON array of commands, such as [["SET","a",1],["GET","a"]]"""
        : $"""the body must be one command as a JSON array, such as ["SET","a",1]; {RedisPath.Pipeline} takes several""");

    /// <summary>Takes the commands of a JSON body. Returns null if all may run.</summary>
    public Declined? ReadJson(ReadOnlySpan<byte> body)
    {
        if (!body.Contains((byte)'[')) return WrongShape;
        try
        {
            var json = new Utf8JsonReader(body);
            json.Read();
            if (JsonFault.OfEncoding(body) is { } encoding) return Malformed(encoding);
            if ((TakesMany ? ReadMany(ref json) : ReadOne(ref json)) is { } declined) return declined;
            json.Read(); // throws if more text follows
            return null;
        }
        catch (JsonException)
        {
            return Malformed(JsonFault.OfBody(body));
        }
        catch (InvalidOperationException)
        {
            return Malformed($"command {Count} has an escape that is not a character, such as half of a surrogate pair");
        }
    }

    /// <summary>Takes one command: the segments of the path, then the body, then the query. Returns null if it may run.</summary>
    public Declined? ReadTarget(Target target, ReadOnlyMemory<byte> body)
    {
        string[] path = target.Path[(RedisPath.Root.Length + 1)..].ToString().Split('/');
        IEnumerable<string> query = target.Query.ToString().Split('&', StringSplitOptions.RemoveEmptyEntries)
            .SelectMany(static parameter => parameter.Split('=', 2));
        List<ReadOnlyMemory<byte>> args = [];
        foreach (string encoded in path.Concat(query))
        {
            int length = PercentDecoding.Length(encoded);
            if (length < 0) return new(ProblemTable.ParameterMalformed, "percent-encode each argument: % is %25, and é is %C3%A9");
            byte[] decoded = new byte[length];
            PercentDecoding.Decode(encoded, decoded);
            args.Add(decoded);
        }

        row = rows.Find(args[0].Span);

        // An empty body is a value if the command needs one. Otherwise /set/key?NX would store "NX".
        bool lacksValue = path.Length > 1 && row is { IsWrite: true } && Math.Abs(row.Arity) == path.Length + 1;
        if (lacksValue || (!body.IsEmpty && !IsEndless)) args.Insert(path.Length, body); // Upstash's client subscribes with the body []
        Begin(args.Count);
        for (int i = 0; i < args.Count; i++)
            if (Add(i, args[i].Span) is { } declined) return declined;

        return null;
    }

    private static Declined Malformed(string why) => new(ProblemTable.BodyMalformed, $"{why}; nothing was done");

    /// <summary>Counts the items of an array with a copy of the reader.</summary>
    private static int CountItems(Utf8JsonReader json)
    {
        int count = 0;
        for (; json.Read() && json.TokenType != JsonTokenType.EndArray; count++) json.Skip();
        return count;
    }

    private static bool TryReadArgument(scoped ref Utf8JsonReader json, out ReadOnlySpan<byte> argument)
    {
        argument = json.ValueSpan; // a number keeps its digits
        switch (json.TokenType)
        {
            case JsonTokenType.String when json.ValueIsEscaped:
                byte[] text = new byte[argument.Length];
                argument = text.AsSpan(0, json.CopyString(text));
                return true;
            case JsonTokenType.StartObject:
                if (!json.Read() || json.TokenType != JsonTokenType.PropertyName || !json.ValueTextEquals("base64"u8)) return false;
                if (!json.Read() || json.TokenType != JsonTokenType.String || !json.TryGetBytesFromBase64(out byte[]? bytes)) return false;
                argument = bytes;
                return json.Read() && json.TokenType == JsonTokenType.EndObject;
            default:
                return json.TokenType is JsonTokenType.String or JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False;
        }
    }

    private Declined? ReadMany(ref Utf8JsonReader json)
    {
        if (json.TokenType != JsonTokenType.StartArray) return WrongShape;
        if (route == RedisPath.Transaction) writer.Raw("*1\r\n$5\r\nMULTI\r\n"u8);
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
            if (ReadOne(ref json) is { } declined) return declined;

        if (route == RedisPath.Transaction) writer.Raw("*1\r\n$4\r\nEXEC\r\n"u8);
        return Count == 0 ? WrongShape : null;
    }

    private Declined? ReadOne(ref Utf8JsonReader json)
    {
        int count = json.TokenType == JsonTokenType.StartArray ? CountItems(json) : 0;
        if (count == 0) return WrongShape;
        Begin(count);
        for (int i = 0; json.Read() && i < count; i++)
        {
            if (i == 0 && json.TokenType != JsonTokenType.String) return WrongShape;
            if (!TryReadArgument(ref json, out ReadOnlySpan<byte> argument))
                return Malformed($$"""argument {{i}} of command {{Count}} must be a string, a number, true, false or {"base64":"…"}""");
            if (Add(i, argument) is { } declined) return declined;
        }

        return null;
    }

    private void Begin(int arguments)
    {
        Count++;
        writer.Array(arguments);
    }

    private Declined? Add(int index, ReadOnlySpan<byte> argument)
    {
        if (Bytes + argument.Length > maxBytes)
            return new(ProblemTable.BatchTooLarge, $"the commands have at most {maxBytes} bytes in the Redis protocol; nothing was done");

        writer.Bulk(argument);
        if (index > 1) return null;
        if (index == 0) row = rows.Find(argument);
        if (index == 0 && argument.Contains((byte)' ')) return Malformed("""give each argument on its own, as in ["SET","a",1]""");
        MayWait |= IsEndless || row?.Blocking is not null;
        return RemedyFor(index == 1 ? argument : default) is { } remedy ? Malformed($"{row!.Name} is not possible here: {remedy}") : null;
    }

    /// <summary>Returns what to do in place of a command that changes the login, or the number or form of replies; else null.</summary>
    private string? RemedyFor(ReadOnlySpan<byte> subcommand) => row switch
    {
        { Group: CommandGroup.Transactions } => $"send only the commands of a transaction to {RedisPath.Transaction}, or use a script",
        { IsForAll: true } => "each request is a connection of its own, and logs in with the header Authorization",
        _ when IsEndless => TakesMany ? $"send it alone to {RedisPath.Root}" : null,
        { IsSubscription: true } => "a subscription ends with its request",
        { Name: "SYNC" or "REPLCONF" } => "use GET /backup, or redis-cli --rdb",
        { Name: "SHUTDOWN" } => "it has no reply, so use redis-cli, or stop the process",
        { Name: "CLIENT" } when Ascii.EqualsIgnoreCase(subcommand, "REPLY"u8) || Ascii.EqualsIgnoreCase(subcommand, "TRACKING"u8) =>
            "REPLY and TRACKING need a client of the Redis protocol",
        _ => null,
    };
}
