using System.Net;

namespace Gache.Primitives;

/// <summary>Gives a client's address one form, whichever socket it came through.</summary>
public static class IPAddressExtensions
{
    /// <summary>Returns the IPv4 address that a dual-stack socket shows as <c>::ffff:a.b.c.d</c>, and any other one as it is.</summary>
    public static IPAddress Unmapped(this IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
}
