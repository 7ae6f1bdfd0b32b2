using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Gache.Primitives;

/// <summary>Reads addresses that people type. All programs of gache accept the same spellings and give the same error messages.</summary>
public static class Addresses
{
    /// <summary>The environment variable from which all tools take the addresses of nodes.</summary>
    public const string Variable = "GACHE_AT";

    private const string Form = "an address is HOST:PORT, as in 127.0.0.1:8001 or [::1]:8001, with a port from 1 to 65535";
    private static readonly string[] Schemes = ["http://", "https://"]; // whether a node speaks TLS follows from the login, not from the address

    /// <summary>The longest host name that DNS allows.</summary>
    private const int MaxHostLength = 253;

    /// <summary>Reads an address. Spaces and quotes around it, <c>http://</c> or <c>https://</c> before it and a slash after it are ignored.</summary>
    /// <param name="typed">The typed text.</param>
    /// <param name="address">The address. Its port is not 0, so a client can connect to it.</param>
    /// <returns>Null, or what is wrong and how an address looks.</returns>
    public static string? Read(string typed, out HostPort address)
    {
        address = default;
        string text = TypedText.Clean(typed);
        text = text[(Array.Find(Schemes, scheme => text.StartsWith(scheme, StringComparison.OrdinalIgnoreCase))?.Length ?? 0)..];
        text = text.TrimEnd('/');
        if (WhatElse(text) is { } other) return $"{other}; {Form}";

        int colon = text.LastIndexOf(':');
        int bracket = text.LastIndexOf(']');
        if (colon < 0 || colon < bracket) return text.All(char.IsAsciiDigit) ? $"the host is missing; {Form}" : $"the port is missing; {Form}";
        if (colon == 0) return $"the host is missing; {Form}";

        (string host, string port) = (text[..colon], text[(colon + 1)..]);
        bool isNumber = int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number is >= 1 and <= IPEndPoint.MaxPort;
        if (host[0] != '[' && host.Contains(':'))
        {
            string meant = isNumber && IsV6(host) ? $"[{host}]:{port}" : IsV6(text) ? $"[{text}]:8001" : "[::1]:8001";
            return $"an IPv6 address with a port needs brackets, as in {meant}; {Form}";
        }

        if (ReadHost(host, out string known) is { } wrong) return $"{wrong}; {Form}";
        if (!isNumber) return port.Length == 0 ? $"the port is missing; {Form}" : $"'{port}' is not a port; {Form}";
        address = new HostPort(known, number);
        return null;
    }

    /// <summary>Reads several addresses, separated by commas or spaces.</summary>
    /// <param name="typed">The typed text.</param>
    /// <param name="addresses">The addresses, without duplicates.</param>
    /// <param name="defaultPort">The port of an address that has none; null if each must have one.</param>
    /// <returns>Null, or which address is wrong, and why.</returns>
    public static string? ReadList(string typed, out IReadOnlyList<HostPort> addresses, int? defaultPort = null)
    {
        List<HostPort> read = [];
        addresses = read;
        if (typed.Contains('@')) return $"{WhatElse(typed)}; {Form}"; // a part of the list may be a part of a password
        IReadOnlyList<string> parts = TypedText.Split(typed);
        foreach (string one in parts)
        {
            if (Read(one, out HostPort address) is { } wrong)
            {
                // A plain number is a port without its host, although IPAddress would accept it.
                if (defaultPort is not { } port || one.All(char.IsAsciiDigit) || ReadHostOrAddress(one, out string host, out _) is not null)
                    return parts.Count == 1 ? wrong : $"'{one}': {wrong}";
                address = new HostPort(host, port);
            }

            if (!read.Contains(address)) read.Add(address);
        }

        return read.Count == 0 ? $"it contains no address; {Form}" : null;
    }

    /// <summary>Reads a host, with or without a port.</summary>
    /// <param name="typed">The typed text.</param>
    /// <param name="host">The host, as <see cref="ReadHost"/> returns it.</param>
    /// <param name="port">The port, or null if none was typed.</param>
    /// <returns>Null, or what is wrong.</returns>
    public static string? ReadHostOrAddress(string typed, out string host, out int? port)
    {
        string? wrong = Read(typed, out HostPort address);
        (host, port) = (address.Host ?? "", wrong is null ? address.Port : null);
        if (wrong is null) return null;

        // In fd00::1:8001 the last part can be a port or a part of the address.
        string text = TypedText.Clean(typed);
        int colon = text.LastIndexOf(':');
        bool isAmbiguous = colon > 0 && text[0] != '[' && IsV6(text[..colon]);
        return isAmbiguous || ReadHost(text, out host) is not null ? wrong : null;
    }

    /// <summary>Reads a host without a port: a DNS name, an IPv4 address, or an IPv6 address with or without brackets.</summary>
    /// <param name="typed">The typed text.</param>
    /// <param name="host">The host, without brackets. A name with letters outside ASCII is returned in the form that DNS uses.</param>
    /// <returns>Null, or what is wrong.</returns>
    public static string? ReadHost(string typed, out string host)
    {
        host = TypedText.Clean(typed);
        if (WhatElse(host) is { } other) return other;
        if (host[0] == '[' || host.Contains(':'))
        {
            if (host is ['[', .., ']']) host = host[1..^1];
            int zone = host.IndexOf("%25", StringComparison.Ordinal);
            if (zone >= 0 && zone + 3 < host.Length) host = host.Remove(zone + 1, 2); // a URL writes % as %25
            return IsV6(host) ? null : $"'{host}' is not an IPv6 address";
        }

        if (!host.All(char.IsAscii) && host.All(c => char.IsLetterOrDigit(c) || c is '-' or '.' or '_'))
        {
            try
            {
                host = new IdnMapping().GetAscii(host);
            }
            catch (ArgumentException)
            {
                return $"'{host}' is not a host name";
            }
        }

        foreach (char c in host)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('-' or '.' or '_')) return $"a host name cannot contain '{c}'";
        }

        if (host.Length > MaxHostLength || host[0] is '-' or '.') return $"'{host}' is not a host name";
        return !host.Any(char.IsAsciiLetter) && !IPAddress.TryParse(host, out _) ? $"'{host}' is not an IPv4 address" : null;
    }

    /// <summary>Reads an address that a program wrote. It must have the format of <see cref="HostPort.ToString"/> and a port that is not 0.</summary>
    public static bool TryParse(string? text, out HostPort address) =>
        HostPort.TryParse(text, out address) && address.Port > 0
        && (text![0] == '[' ? IsV6(address.Host) : address.Host.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_') && char.IsAsciiLetterOrDigit(text[0]));

    /// <summary>Returns true if the address means "all addresses". A server can listen on it, but a client cannot connect to it.</summary>
    public static bool IsWildcard(string host) => IPAddress.TryParse(host, out IPAddress? address) && IsWildcard(address);

    /// <summary>Returns true if the address means "all addresses".</summary>
    public static bool IsWildcard(IPAddress address) => IPAddress.Any.Equals(address) || IPAddress.IPv6Any.Equals(address);

    private static bool IsV6(string text) => IPAddress.TryParse(text, out IPAddress? address) && address.AddressFamily == AddressFamily.InterNetworkV6 && !text.StartsWith('[');

    /// <summary>Returns what a text contains that is not allowed in an address or a host, or null if there is nothing.</summary>
    private static string? WhatElse(string text)
    {
        if (text.Length == 0) return "it is empty";
        if (text.Contains('@')) return "leave out the login before '@'";
        int scheme = text.IndexOf("://", StringComparison.Ordinal);
        if (scheme >= 0) return $"leave out '{text[..(scheme + 3)]}'";
        int path = text.AsSpan().IndexOfAny('/', '?', '#');
        if (path >= 0) return $"leave out '{text[path..]}'";
        if (text.Any(char.IsWhiteSpace)) return "it contains a space";
        return text.Contains(',') ? "give one address, not several" : null;
    }
}
