using System.Collections;
using System.Net;
using Gache.Primitives;

namespace Gache.Server.Options;

/// <summary>
/// Finds the node on this machine by the variables that configure it. A service or a container gives them to its tools, too.
/// </summary>
internal static class LocalNode
{
    /// <summary>
    /// Returns the API address that <c>GACHE_PORT</c> and <c>GACHE_LISTEN</c> give a node. Ignores values that a node refuses.
    /// </summary>
    public static HostPort Address(IDictionary environment)
    {
        var draft = new OptionsDraft();
        foreach (OptionRow row in OptionTable.Rows.Where(static row => row.Name is "port" or "listen"))
        {
            if (environment[row.Variable] is string value && TypedText.Clean(value) is { Length: > 0 } clean) _ = row.Set(draft, clean);
        }

        // Loopback comes first, because a node always takes clear text there.
        IPAddress host = draft.Listen.Select(ReachedAt).OrderByDescending(IPAddress.IsLoopback).FirstOrDefault(IPAddress.Loopback);
        return new HostPort(host.ToString(), draft.Port);
    }

    /// <summary>Returns an address that reaches a listener. The wildcard of IPv6 accepts IPv4, too.</summary>
    private static IPAddress ReachedAt(IPAddress listened) => Addresses.IsWildcard(listened) ? IPAddress.Loopback : listened;
}
