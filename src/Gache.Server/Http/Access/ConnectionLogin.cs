using Gache.Node.Access;
using Gache.Replication.Node;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Http.Access;

/// <summary>The login of a connection. So a client that keeps its connection is looked up once, and not for each request.</summary>
internal sealed class ConnectionLogin
{
    private static readonly object Place = new();

    private ConnectionLogin(HttpContext context)
    {
        Trust = context.Features.Get<ConnectionTrust>() ?? new ConnectionTrust(IsEncrypted: false, Pair: null);
    }

    /// <summary>The port's knowledge about the connection.</summary>
    public ConnectionTrust Trust { get; }

    /// <summary>The last valid <c>Authorization</c> header; null if there was none.</summary>
    public string? Header { get; private set; }

    /// <summary>The rights of the last login; null before the first one.</summary>
    public Grant? Grant { get; private set; }

    /// <summary>The user that the certificate has named on this connection; null if none. It stays when its grant ends (P13).</summary>
    public Grant? Certified { get; set; }

    /// <summary>The permit that the client had when it sent the present request; null before the first one.</summary>
    public Permit? Permit { get; set; }

    /// <summary>The user whose login has failed in the present request, for the log; else null.</summary>
    public string? Tried { get; set; }

    /// <summary>The number of headers that were not valid.</summary>
    public int Failures { get; set; }

    /// <summary>True if the present request gets a line in the log, however it ends.</summary>
    public bool IsAudited { get; set; }

    /// <summary>The login that has last asked for an archive's log here. It asks every few seconds, and is audited once.</summary>
    public Grant? Archiver { get; set; }

    /// <summary>Returns the name of the user who sent a request, for log lines. A node that forwards a request names the user.</summary>
    public static string UserOf(HttpContext context) => ForwardedHop.CountOf(context) > 0
        ? context.Request.Headers[Headers.Caller].ToString() is { Length: > 0 } caller ? caller : "a node"
        : AccessLog.NameOf(Of(context).Grant);

    /// <summary>Returns the login of the request's connection.</summary>
    public static ConnectionLogin Of(HttpContext context)
    {
        if (context.Features.Get<IConnectionItemsFeature>() is not { } connection) return new ConnectionLogin(context);
        if (connection.Items.TryGetValue(Place, out object? known)) return (ConnectionLogin)known!;
        var login = new ConnectionLogin(context);
        connection.Items[Place] = login;
        return login;
    }

    /// <summary>Returns the permit of the present request. Ask it after a body was read, because that may have taken long.</summary>
    public static Permit PermitOf(HttpContext context) =>
        context.Features.Get<IConnectionItemsFeature>() is { } connection && connection.Items.TryGetValue(Place, out object? known)
            && known is ConnectionLogin { Permit: { } permit }
            ? permit
            : Grant.Open.Present;

    /// <summary>Remembers the login of the connection.</summary>
    public Grant Keep(string? header, Grant grant)
    {
        (Header, Grant, Tried) = (header, grant, null);
        return grant;
    }
}
