using System.Net.Sockets;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Debian's <c>redis-server</c> on a free port. It writes no files, unless options say so.</summary>
internal sealed class RealRedis : IAsyncDisposable
{
    private readonly ChildProcess process;

    public RealRedis(string folder, params string[] options)
        : this(folder, options, "redis-server")
    {
    }

    public RealRedis(string folder, string[] options, string program) =>
        process = new ChildProcess("redis", program, ["--port", $"{Port}", "--bind", "127.0.0.1", "--save", "", .. options], folder);

    public int Port { get; } = Ports.Free();

    /// <summary>Waits until the server listens, and returns a connection to it.</summary>
    public Task<RespClient> ConnectAsync() => Wait.ForAsync("redis-server listens", async () =>
    {
        try
        {
            return await RespClient.OpenAsync(Port);
        }
        catch (SocketException)
        {
            return null;
        }
    });

    public ValueTask DisposeAsync() => process.DisposeAsync();
}
