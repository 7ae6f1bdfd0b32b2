using System.Net;
using System.Net.Sockets;
using Gache.Server.Http;
using Gache.Server.Options;

namespace Gache.Server.Hosting;

/// <summary>
/// Handles a <c>--raft-addr</c> with the machine's own name, if <c>/etc/hosts</c> maps that name to loopback, as Debian does.
/// Other machines get another address for the name, and this one cannot know which.
/// </summary>
internal static class OwnHostName
{
    /// <summary>Chooses where the raft and cluster ports listen.</summary>
    /// <param name="given">The operator's options.</param>
    /// <param name="hasLogins">True if the API does not serve everybody.</param>
    /// <param name="machine">The host name of this machine.</param>
    /// <param name="lookUp">Returns the addresses of a name; none if it is unknown.</param>
    /// <returns>The options to run with, and a warning if one is due. Or no options, and the reason.</returns>
    public static (ServerOptions? Options, string? Text) Apply(
        ServerOptions given, bool hasLogins, string machine, Func<string, IPAddress[]> lookUp)
    {
        IPAddress[] api = [.. given.Listen.Where(static ip => !IPAddress.IsLoopback(ip))];
        if (api is [] || given.RaftListen is not { } raft || HostNames.IsLoopback(raft.Host) || !IsOwn(raft.Host)) return (given, null);
        IPAddress[] found = [.. lookUp(raft.Host).OrderBy(static ip => ip.AddressFamily)];
        if (found is [] || !IPAddress.IsLoopback(found[0])) return (given, null);
        if (Array.Find(found, static ip => !IPAddress.IsLoopback(ip)) is { } real) return (ListenOn(real), null);

        // A raft port without the key has no login. It may follow the API only if that opens nothing new.
        string cause = $"--raft-addr {raft} is a loopback address on this machine (see the line \"{found[0]} {raft.Host}\" in /etc/hosts)";
        const string Fix = "Put the machine's real address into that line";
        IPAddress wide = api is [var only] ? only
            : Array.Exists(api, static ip => ip.AddressFamily == AddressFamily.InterNetworkV6) ? IPAddress.IPv6Any
            : IPAddress.Any;
        if (given is { ClusterKeyFile: not null, AllowsInsecureCluster: false } || (!hasLogins && api.Contains(wide)))
            return (ListenOn(wide), $"{cause}. The raft port listens on {wide} instead, so that other machines reach it. {Fix}");

        bool listsOtherMachines = given.RaftJoin.Concat(given.ClusterMembers).Concat(given.AddTo)
            .Any(peer => !IsOwn(peer.Host) && !HostNames.IsLoopback(peer.Host));
        string advice = $"{Fix}, or use --raft-addr {raft with { Host = wide.ToString() }} --advertise {raft.Host}";
        return (listsOtherMachines ? null : given, $"{cause}, so no other machine can reach the raft port. {advice}");

        bool IsOwn(string host) => host.Split('.')[0].Equals(machine.Split('.')[0], StringComparison.OrdinalIgnoreCase);

        ServerOptions ListenOn(IPAddress ip) => given with
        {
            RaftListen = raft with { Host = ip.ToString() },
            ClusterListen = given.ClusterListen is { } cluster ? cluster with { Host = ip.ToString() } : null,
        };
    }
}
