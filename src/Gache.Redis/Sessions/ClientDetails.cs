using System.Net;
using Gache.Commands.Channels;
using Gache.Node.Channels;
using Gache.Node.Top;
using Gache.Redis.Tracking;

namespace Gache.Redis.Sessions;

/// <summary>The facts that CLIENT LIST and log lines show about a session.</summary>
internal sealed class ClientDetails(RedisSession session, EndPoint? remote, EndPoint? local)
{
    private readonly long began = session.Host.NowMilliseconds;

    /// <summary>The name that the client gave the connection.</summary>
    public string Name { get; set; } = "";

    /// <summary>The name of the client's library.</summary>
    public string Library { get; set; } = "";

    /// <summary>The version of the client's library.</summary>
    public string LibraryVersion { get; set; } = "";

    /// <summary>The name of the last command, with its subcommand; null before the first.</summary>
    public string? LastCommand { get; set; }

    /// <summary>True while the client gets a dump.</summary>
    public bool IsDumping { get; set; }

    /// <summary>When the last command came.</summary>
    public long LastAt { get; set; } = session.Host.NowMilliseconds;

    /// <summary>The timestamp since which the client is connected to a node that cannot serve; null while the node can.</summary>
    public long? UnservedSince { get; set; }

    /// <summary>True if the node has called itself a replica only because of an outage. Clients remember that.</summary>
    public bool WasToldOfOutage { get; set; }

    /// <summary>The client's machine.</summary>
    public IPAddress? Host => (remote as IPEndPoint)?.Address;

    /// <inheritdoc cref="ClientLabel"/>
    public ClientLabel Label => field ??= new ClientLabel("redis", remote);

    /// <summary>The client's address.</summary>
    public string Address => IsUnixSocket ? LocalAddress : remote?.ToString() ?? "unknown";

    /// <summary>The address that the client has connected to.</summary>
    public string LocalAddress => IsUnixSocket ? $"{local}:0" : local?.ToString() ?? "unknown";

    /// <summary>The kind of the connection, as CLIENT LIST TYPE names it.</summary>
    public string Type => session.Subscriber is { Count: > 0 } ? "pubsub" : "normal";

    /// <summary>The seconds since the client connected.</summary>
    public long AgeSeconds => (session.Host.NowMilliseconds - began) / 1_000;

    private bool IsUnixSocket => local is not (null or IPEndPoint);

    private char Flag =>
        session.Monitor is not null ? 'O' : session.Blocked is not null ? 'b' : session.Subscriber is { Count: > 0 } ? 'P' : 'N';

    private string Flags => session.Tracking is { Tracker.Mode: var mode } tracking
        ? $"{Flag}t{(tracking.IsRedirectBroken ? "R" : "")}{(mode == TrackingMode.Broadcast ? "B" : "")}".TrimStart('N')
        : $"{Flag}";

    /// <summary>Returns the line that CLIENT INFO and CLIENT LIST show.</summary>
    public string Describe()
    {
        long idleSeconds = (session.Host.NowMilliseconds - LastAt) / 1_000;
        (int used, int free) = session.Connection.Arriving;
        Subscriber? subscriber = session.Subscriber;
        (long queuedBytes, long unsentBytes) = (session.Queue?.Bytes ?? 0, (subscriber?.WaitingBytes ?? 0) + session.ReplyMemory.Bytes);
        return $"id={session.Id} addr={Address} laddr={LocalAddress} fd={session.Connection.Descriptor} name={Name} "
            + $"age={AgeSeconds} idle={idleSeconds} flags={Flags} "
            + $"db={Store.Databases.NumberOf(session.Database)} sub={subscriber?.CountOf(TopicKind.Channel) ?? 0} "
            + $"psub={subscriber?.CountOf(TopicKind.Pattern) ?? 0} ssub={subscriber?.CountOf(TopicKind.Shard) ?? 0} "
            + $"multi={session.Queue?.Calls.Count ?? -1} "
            + $"watch={session.Watch.Count} qbuf={used} qbuf-free={free} argv-mem=0 multi-mem={queuedBytes} rbs=0 rbp=0 obl=0 "
            + $"oll={subscriber?.Waiting.Count ?? 0} omem={unsentBytes} tot-mem={used + free + queuedBytes + unsentBytes} "
            + $"events={(session.Connection.WaitsForClient ? "rw" : "r")} "
            + $"cmd={LastCommand?.ToLowerInvariant() ?? "NULL"} user={session.Login.User} "
            + $"redir={session.Tracking?.RedirectId ?? -1} "
            + $"resp={(session.Reply.IsVersion3 ? 3 : 2)} lib-name={Library} lib-ver={LibraryVersion}";
    }
}
