using System.Net.Sockets;
using Gache.Server.Hosting.Sockets;
using Gache.Server.Options;
using Microsoft.AspNetCore.Connections;

namespace Gache.Server.Hosting;

/// <summary>Says why the API port or the Sentinel port could not be opened, and what to do.</summary>
internal static class BindFailure
{
    /// <summary>Returns true for an exception that binding a port throws.</summary>
    public static bool Is(Exception failure) => failure is IOException or SocketException or AddressInUseException;

    /// <summary>Returns the error text for the user, in one line.</summary>
    public static string Words(Exception failure, ServerOptions options)
    {
        if (failure is UnixSocketException) return failure.Message;
        SocketError? error = Chain(failure).OfType<SocketException>().FirstOrDefault()?.SocketErrorCode;
        bool IsAbout(int other) => error == SocketError.AccessDenied
            ? other < options.Port
            : failure.Message.Contains($":{other}: ", StringComparison.Ordinal); // only Kestrel's text names the port
        (int port, string name, string flag) =
            options.Sentinel is { } sentinel && IsAbout(sentinel.Port) ? (sentinel.Port, "Sentinel", "--sentinel-port")
            : options.Tls.SecondPort is { } second && IsAbout(second) ? (second, "TLS", "--tls-port")
            : (options.Port, "API", "--port");
        string where = options.Listen.Count == 0
            ? $"localhost:{port}"
            : string.Join(", ", options.Listen.Select(address => new System.Net.IPEndPoint(address, port)));
        return error switch
        {
            SocketError.AddressAlreadyInUse =>
                $"the {name} port is in use: {where}; choose another port with {flag}, or stop the program that uses the port",
            SocketError.AddressNotAvailable => $"this machine does not have the address {where}; give one of its addresses with --listen",
            SocketError.AccessDenied => $"this user has no permission to listen on {where}; choose a port above 1023 with {flag}",
            _ => $"cannot listen on {where}: {failure.GetBaseException().Message}",
        };
    }

    private static IEnumerable<Exception> Chain(Exception? failure)
    {
        for (; failure is not null; failure = failure.InnerException) yield return failure;
    }
}
