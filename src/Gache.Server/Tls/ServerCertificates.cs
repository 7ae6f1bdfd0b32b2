using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Server.Tls;

/// <summary>
/// Makes the certificates that the API shows to clients. Each is valid for the name that the client asked for, and for the address at which the
/// client arrived. So no operator has to list the names of a node.
/// </summary>
/// <param name="keys">Signs the certificates; null if clients always get <see cref="Own"/>.</param>
/// <param name="names">More names and addresses, which every certificate has.</param>
/// <param name="clock">The clock for their dates.</param>
internal sealed class ServerCertificates(ClusterKeys? keys, IReadOnlyList<string> names, TimeProvider clock)
{
    /// <summary>The most certificates that are kept.</summary>
    public const int Most = 256;

    /// <summary>A certificate is replaced when the date has moved this far, forwards or back. It is valid from the day before.</summary>
    private static readonly TimeSpan Renewal = TimeSpan.FromHours(12);

    /// <summary>The hosts of clients that come through a published port or a tunnel. A client does not send an address as a name.</summary>
    private static readonly string[] Loopback = ["localhost", "127.0.0.1", "::1"];

    private readonly ConcurrentDictionary<(string Name, IPAddress? Address), Made> made = [];
    private volatile OwnCertificate? own;
    private volatile ApiAuthorities? authorities;

    /// <summary>The operator's own certificate, which all clients get while it is valid; null if there is none.</summary>
    public OwnCertificate? Own
    {
        get => own;
        set => own = value;
    }

    /// <summary>The CAs of <c>--api-ca</c>; null if there are none.</summary>
    public ApiAuthorities? Authorities
    {
        get => authorities;
        set => authorities = value;
    }

    /// <summary>Returns the certificate for a connection.</summary>
    /// <param name="serverName">The name that the client asked for, or null.</param>
    /// <param name="address">The address of this machine at which the client arrived, or null.</param>
    public SslStreamCertificateContext Of(string? serverName, IPAddress? address)
    {
        if (keys is null) return own!.Context;
        DateTimeOffset now = clock.GetUtcNow();
        if (own is { } given && given.IsValidAt(now)) return given.Context;
        string name = Uri.CheckHostName(serverName) == UriHostNameType.Unknown ? "" : serverName!.ToLowerInvariant();
        address = address?.Unmapped();
        ClusterKey key = keys.Current;
        if (made.TryGetValue((name, address), out Made? known) && known.Key == key && (now - known.At).Duration() < Renewal)
            return known.Context;
        if (made.Count >= Most) made.Clear();
        string[] all = name.Length > 0 ? [name, .. names] : [.. names];
        List<IPAddress> addresses = address is null ? [] : [address];
        List<string> hosts = [];
        foreach (string one in all.Concat(Loopback).Select(one => one.TrimEnd('.')).Distinct())
        {
            if (!IPAddress.TryParse(one, out IPAddress? ip)) hosts.Add(one);
            else if (!addresses.Contains(ip)) addresses.Add(ip);
        }

        var context = SslStreamCertificateContext.Create(key.MakeServerCertificate(hosts, addresses, now), null, offline: true);
        made[(name, address)] = new Made(context, key, now);
        return context;
    }

    private sealed record Made(SslStreamCertificateContext Context, ClusterKey Key, DateTimeOffset At);
}
