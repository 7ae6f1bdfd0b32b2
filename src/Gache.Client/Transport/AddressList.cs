using System.Globalization;

namespace Gache.Client.Transport;

/// <summary>Reads the addresses that a user has written.</summary>
internal static class AddressList
{
    /// <summary>Returns the root URI of each node.</summary>
    /// <exception cref="ArgumentException">There is no address, or one is not valid.</exception>
    public static Uri[] Parse(string? text, bool prefersTls)
    {
        string[] parts = (text ?? "").Split([',', ';', ' ', '\t', '\r', '\n', '"', '\''], StringSplitOptions.RemoveEmptyEntries);
        if (parts.Length == 0)
            throw new ArgumentException("The gache client has no address. Set the address of a node, for example 127.0.0.1:8000.");
        return [.. parts.Select(part => ParseOne(part, prefersTls)).Distinct()];
    }

    /// <summary>Returns <c>host:port</c>.</summary>
    public static string NameOf(Uri uri) => string.Create(CultureInfo.InvariantCulture, $"{uri.Host}:{uri.Port}");

    private static Uri ParseOne(string text, bool prefersTls)
    {
        // The message must not repeat a password.
        if (text.Contains('@', StringComparison.Ordinal))
            throw new ArgumentException(
                "An address of the gache client must not contain a login. Use the option Password, Token or LoginFile instead.");

        bool hasScheme = text.Contains("://", StringComparison.Ordinal);
        bool hasPort = text.LastIndexOf(':') > text.LastIndexOf(']');
        if (Uri.TryCreate(hasScheme ? text : $"{(prefersTls ? "https" : "http")}://{text}", UriKind.Absolute, out Uri? uri)
            && uri is { Scheme: "http" or "https", PathAndQuery: "/", Port: > 0 }
            && (hasScheme || hasPort))
        {
            return uri;
        }

        throw new ArgumentException($"'{text}' is not the address of a gache node. Write host:port, [::1]:8000 or https://host:port.");
    }
}
