using System.Globalization;
using System.Net;

namespace Gache.Primitives;

/// <summary>An address of the form <c>host:port</c>. The host is a name, an IPv4 address, or an IPv6 address in brackets.</summary>
/// <param name="Host">The host's name or address, without brackets.</param>
/// <param name="Port">0 to 65,535.</param>
public readonly record struct HostPort(string Host, int Port)
{
    private const int MaxHostLength = 253;

    /// <summary>Reads <c>host:port</c> in the format of <see cref="ToString"/>. For text that a person typed use <see cref="Addresses"/>.</summary>
    public static bool TryParse(string? text, out HostPort address)
    {
        address = default;
        int colon = text?.LastIndexOf(':') ?? -1;
        if (colon <= 0 || !int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port)) return false;
        string host = text![..colon];
        if (host is ['[', .., ']']) host = host[1..^1];
        else if (host.Contains(':')) return false;
        if (port > IPEndPoint.MaxPort || host.Length is 0 or > MaxHostLength) return false;
        address = new HostPort(host, port);
        return true;
    }

    /// <summary>Returns <c>host:port</c>, with an IPv6 address in brackets.</summary>
    public override string ToString() => Host.Contains(':') ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}
