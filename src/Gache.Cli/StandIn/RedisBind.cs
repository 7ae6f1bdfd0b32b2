using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Server.Options;

namespace Gache.Cli.StandIn;

/// <summary>Turns <c>bind</c> and <c>protected-mode</c> into addresses. No client gets in that Redis would keep out.</summary>
internal static class RedisBind
{
    private const string Protected =
        "protected mode accepts only clients on this machine. To accept remote clients, set requirepass or protected-mode no";

    private const string OnlyLoopback = $"this node listens only on loopback: {Protected}";

    /// <summary>Sets the addresses of a draft that has its port and its password.</summary>
    public static void Apply(OptionsDraft draft, Directive? bind, Directive? protection, bool needsLogin)
    {
        if (bind is { Items: [] }) draft.Port = 0;
        bool listensByVariable = bind is null && draft.Given.Contains("--listen"); // it wins over a default, but never over a line
        draft.IsProtected = (protection?.IsOn ?? !listensByVariable) && draft.ClusterKeyFile is null;
        bool isLocal = draft.IsProtected && !needsLogin && !draft.HasPassword;
        if (draft.Port == 0) return;
        if (listensByVariable)
        {
            if (!isLocal) return;
            bind = new Directive("GACHE_LISTEN", "bind", [.. draft.Listen.Select(static address => $"{address}")]);
        }

        if (bind is null && isLocal)
        {
            draft.Warnings = [.. draft.Warnings, OnlyLoopback];
            return;
        }

        bind ??= new Directive("the default", "bind", ["*", "-::*"]);
        IPAddress[] addresses = [.. bind.Items.SelectMany(item => AddressesOf(bind, item))];
        if (addresses.Length == 0) throw bind.Refuse("this machine has none of these addresses");
        if (isLocal && !addresses.All(IPAddress.IsLoopback))
        {
            addresses = [.. addresses.Select(LoopbackOfWildcard).Where(IPAddress.IsLoopback).Where(Exists)];
            if (addresses.Length == 0) throw bind.Refuse(Protected);
            draft.Warnings = [.. draft.Warnings, OnlyLoopback];
        }

        if (addresses.Contains(IPAddress.IPv6Any) && !addresses.Contains(IPAddress.Any))
            throw bind.Refuse(
                "on the address ::, gache accepts both IPv6 and IPv4 clients. To allow both, add * to this setting. "
                + "To allow only IPv6, list the machine's IPv6 addresses instead of ::");
        bind.Check(OptionValues.Listen(draft, string.Join(',', addresses.AsEnumerable())));
    }

    private static IEnumerable<IPAddress> AddressesOf(Directive bind, string item)
    {
        string host = item.TrimStart('-') switch { "*" => "0.0.0.0", "::*" => "::", var other => other };
        IPAddress[] found = Uri.CheckHostName(host) == UriHostNameType.Unknown ? [] : LookUp(host);
        if (found.Length == 0) throw bind.Refuse($"'{item}' is not an address: separate addresses by spaces, as in 127.0.0.1 -::1");
        return found.Take(1).Where(address => item[0] != '-' || Exists(address)); // a dash marks an address that may be missing
    }

    private static IPAddress[] LookUp(string host)
    {
        try
        {
            return [.. AddressRace.ResolveAsync(host, CancellationToken.None).GetAwaiter().GetResult().OrderBy(ip => ip.AddressFamily)];
        }
        catch (SocketException)
        {
            return [];
        }
    }

    private static IPAddress LoopbackOfWildcard(IPAddress address) =>
        address.Equals(IPAddress.Any) ? IPAddress.Loopback : address.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback : address;

    private static bool Exists(IPAddress address)
    {
        try
        {
            using var probe = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
