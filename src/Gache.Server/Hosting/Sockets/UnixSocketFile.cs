using System.Net;
using System.Net.Sockets;
using Gache.Primitives.Files;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Gache.Server.Hosting.Sockets;

/// <summary>The Unix socket of <c>--unix-socket</c>. Its file goes when the socket is closed.</summary>
/// <param name="Path">The absolute path.</param>
/// <param name="Mode">The rights of the file.</param>
internal sealed record UnixSocketFile(string Path, UnixFileMode Mode)
{
    /// <summary>Binds any socket of the API. A Unix socket gets its rights here, before it listens.</summary>
    /// <exception cref="UnixSocketException">The Unix socket cannot be created.</exception>
    public Socket Bind(EndPoint endpoint)
    {
        if (endpoint is not UnixDomainSocketEndPoint) return SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
        try
        {
            if (!Directory.Exists(System.IO.Path.GetDirectoryName(Path))) throw new IOException("its directory does not exist");
            if (UserFile.IsSocket(Path)) RemoveIfUnused(endpoint);
            if (System.IO.Path.Exists(Path))
                throw new IOException("a file with this name already exists; remove it, or choose another name");
            Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(Path, Mode);
            return socket;
        }
        catch (Exception failure) when (failure is IOException or SocketException or UnauthorizedAccessException)
        {
            throw new UnixSocketException($"cannot listen on the Unix socket {Path}: {failure.Message}");
        }
    }

    /// <summary>Removes the file that a killed process has left.</summary>
    private void RemoveIfUnused(EndPoint endpoint)
    {
        using var probe = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            probe.Connect(endpoint);
            throw new IOException("the socket is in use; stop the program that listens on it, or choose another name");
        }
        catch (SocketException failure) when (failure.SocketErrorCode == SocketError.ConnectionRefused)
        {
            File.Delete(Path);
        }
    }
}

/// <summary>Tells the user why the Unix socket cannot be created.</summary>
internal sealed class UnixSocketException(string message) : IOException(message);
