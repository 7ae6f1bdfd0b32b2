using System.Net;
using System.Net.Sockets;
using Gache.Client.Transport;
using Xunit;
using static Gache.Client.Tests.ScriptedNodes;

namespace Gache.Client.Tests;

/// <summary>Checks connections to a name with two addresses. Linux has both on its loopback.</summary>
public sealed class NodeDiallerTests : IDisposable
{
    private static readonly IPAddress First = IPAddress.Parse("127.0.0.2");
    private static readonly IPAddress Second = IPAddress.Parse("127.0.0.3");

    private readonly Socket first = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Socket second = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly NodeDialler dialler = new(static (_, _) => Task.FromResult<IPAddress[]>([First, Second]));
    private readonly int port;

    public NodeDiallerTests()
    {
        first.Bind(new IPEndPoint(First, 0));
        port = ((IPEndPoint)first.LocalEndPoint!).Port;
        second.Bind(new IPEndPoint(Second, port));
    }

    [Fact]
    public async Task A_silent_first_address_is_passed()
    {
        // Linux does not answer a further connection while the queue of a listener is full.
        first.Listen(0);
        second.Listen();
        using var queued = new TcpClient();
        await queued.ConnectAsync(First, port, Cancel);
        await using NetworkStream stream = await ConnectAsync();
        Assert.Equal(Second, AddressOf(stream));
    }

    [Fact]
    public async Task The_next_address_gets_the_connections_after_one_has_ended()
    {
        first.Listen();
        second.Listen();
        await using NetworkStream one = await ConnectAsync(), two = await ConnectAsync();
        Assert.Equal(AddressOf(one), AddressOf(two));
        IPAddress paused = AddressOf(one);
        await one.DisposeAsync();
        await two.DisposeAsync();
        await using NetworkStream three = await ConnectAsync();
        Assert.NotEqual(paused, AddressOf(three));
    }

    [Fact]
    public async Task The_error_of_the_system_is_thrown_if_all_addresses_refuse() =>
        Assert.Equal(SocketError.ConnectionRefused, (await Assert.ThrowsAsync<SocketException>(ConnectAsync)).SocketErrorCode);

    public void Dispose()
    {
        first.Dispose();
        second.Dispose();
    }

    private static IPAddress AddressOf(NetworkStream stream) => ((IPEndPoint)stream.Socket.RemoteEndPoint!).Address.MapToIPv4();

    private async Task<NetworkStream> ConnectAsync() => (NetworkStream)await dialler
        .ConnectAsync(new DnsEndPoint("nodes", port), Cancel).AsTask().WaitAsync(TimeSpan.FromMinutes(1), Cancel);
}
