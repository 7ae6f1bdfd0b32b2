using System.Net;
using Gache.Commands;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Redis.Connections;

/// <summary>The connections that CLIENT LIST or CLIENT KILL names. A connection must meet all conditions.</summary>
/// <param name="scope">The owner of the connections (P13).</param>
/// <param name="callerId">The connection that sent the command; 0 for none.</param>
internal sealed class ClientFilter(Scope scope, long callerId = 0)
{
    /// <summary>No address or user is this long. So a condition that is cut here still matches nothing.</summary>
    private const int LongestText = 1_024;

    private Scope scope = scope;
    private HashSet<long>? ids;
    private string? type;
    private string? address;
    private string? localAddress;
    private string? user;
    private string? name;
    private string? host;
    private long leastAgeSeconds;
    private bool skipsCaller;

    /// <summary>The connection that sent the command; 0 for none.</summary>
    public long CallerId => callerId;

    /// <summary>Returns the filter for one connection of a scope.</summary>
    public static ClientFilter Of(long id, Scope scope) => new(scope) { ids = [id] };

    /// <summary>Reads what <see cref="Encode"/> wrote. Returns null for other bytes, which may have conditions that are unknown.</summary>
    public static ClientFilter? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var filter = new ClientFilter(Scope.All, (long)reader.ReadUInt64())
        {
            skipsCaller = reader.ReadBoolean(),
            leastAgeSeconds = (long)reader.ReadUInt64(),
            type = ReadText(ref reader),
            address = ReadText(ref reader),
            localAddress = ReadText(ref reader),
            user = ReadText(ref reader),
        };
        for (uint left = reader.ReadUInt32(); left > 0 && reader.IsValid; left--) (filter.ids ??= []).Add((long)reader.ReadUInt64());
        if (reader.Remaining > 0) (filter.name, filter.host) = (ReadText(ref reader), ReadText(ref reader));
        if (reader.Remaining > 0) filter.scope = Scope.Read(ref reader);
        return reader is { IsValid: true, Remaining: 0 } ? filter : null;

        static string? ReadText(ref ByteReader reader) => reader.ReadBoolean() ? reader.ReadText() : null;
    }

    /// <summary>Encodes the filter for other nodes.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter();
        writer.WriteUInt64((ulong)callerId);
        writer.WriteBoolean(skipsCaller);
        writer.WriteUInt64((ulong)leastAgeSeconds);
        WriteTexts(type, address, localAddress, user);
        writer.WriteUInt32((uint)(ids?.Count ?? 0));
        foreach (long id in ids ?? []) writer.WriteUInt64((ulong)id);
        if ((name ?? host) is not null || scope.IsApplication) WriteTexts(name, host);
        if (scope.IsApplication) scope.WriteTo(writer);
        return writer.WrittenMemory;

        void WriteTexts(params ReadOnlySpan<string?> texts)
        {
            foreach (string? text in texts)
            {
                writer.WriteBoolean(text is not null);
                if (text is not null) writer.WriteText(text[..Math.Min(text.Length, LongestText)]);
            }
        }
    }

    /// <summary>Reads the arguments of CLIENT LIST. Returns the error, or null.</summary>
    public string? ReadList(in RespArgs args)
    {
        if (args.Count < 4 || !args.Is(2, "ID"u8)) return ReadConditions(args);
        ids = [];
        for (int i = 3; i < args.Count; i++)
        {
            if (!Numbers.TryParse(args.Span(i), out long id) || id < 1) return "ERR Invalid client ID";
            ids.Add(id);
        }

        return null;
    }

    /// <summary>Reads the arguments of CLIENT KILL: one address, or conditions with their values. Returns the error, or null.</summary>
    public string? ReadKill(in RespArgs args)
    {
        if (args.Count == 3)
        {
            address = args.Text(2);
            return null;
        }

        skipsCaller = true;
        return ReadConditions(args);
    }

    /// <summary>Returns the connections in the order of their ids, without those that are about to close.</summary>
    public RedisSession[] Find(RedisHost server) => [.. server.Sessions.Values.Where(Matches).OrderBy(static one => one.Id)];

    private static string? TextOf(IPAddress? ip) => ip?.Unmapped().ToString();

    private bool Matches(RedisSession one) =>
        (!one.IsEnding || one.Connection.WaitsForClient)
        && !(skipsCaller && one.Id == callerId)
        && scope.Includes(one.Scope)
        && (ids is null || ids.Contains(one.Id))
        && (type is null || type == one.Details.Type)
        && (address is null || address == one.Details.Address)
        && (localAddress is null || localAddress == one.Details.LocalAddress)
        && (user is null || user == one.Login.User)
        && (name is null || name == one.Details.Name)
        && (host is null || host == TextOf(one.Details.Host))
        && one.Details.AgeSeconds >= leastAgeSeconds;

    private string? ReadConditions(in RespArgs args)
    {
        if (args.Count % 2 != 0) return CommandErrors.Syntax;
        for (int i = 2; i < args.Count; i += 2)
            if (ReadCondition(args, i) is { } error) return error;

        return null;
    }

    private string? ReadCondition(in RespArgs args, int at)
    {
        bool isPositive = Numbers.TryParse(args.Span(at + 1), out long number) && number > 0;
        if (args.Is(at, "TYPE"u8)) return ReadType(args.Text(at + 1));
        if (args.Is(at, "ID"u8) && !isPositive) return "ERR client-id should be greater than 0";
        if (args.Is(at, "ID"u8)) ids = [number];
        else if (args.Is(at, "MAXAGE"u8) && isPositive) leastAgeSeconds = number;
        else if (args.Is(at, "ADDR"u8)) address = args.Text(at + 1);
        else if (args.Is(at, "LADDR"u8)) localAddress = args.Text(at + 1);
        else if (args.Is(at, "IP"u8)) host = IPAddress.TryParse(args.Text(at + 1), out IPAddress? ip) ? TextOf(ip) : args.Text(at + 1);
        else if (args.Is(at, "NAME"u8) && !args.Span(at + 1).IsEmpty) name = args.Text(at + 1);
        else if (args.Is(at, "USER"u8)) user = args.Text(at + 1); // a user that was removed may still have connections
        else if (args.Is(at, "SKIPME"u8) && (args.Is(at + 1, "YES"u8) || args.Is(at + 1, "NO"u8))) skipsCaller = args.Is(at + 1, "YES"u8);
        else return CommandErrors.Syntax;
        return null;
    }

    private string? ReadType(string given)
    {
        type = given.ToLowerInvariant();
        return type is "normal" or "pubsub" or "master" or "replica" or "slave" ? null : $"ERR Unknown client type '{given}'";
    }
}
