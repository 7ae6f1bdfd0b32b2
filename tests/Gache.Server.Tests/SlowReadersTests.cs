using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Server.Hosting.Clients;
using Gache.Server.Hosting.Sockets;
using Gache.Tests;
using Microsoft.AspNetCore.Connections;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks at real sockets which slow reader is disconnected, and what the log says (P10).</summary>
public sealed class SlowReadersTests : IDisposable
{
    private const int Disconnected = 562;

    private readonly LoopTransport transport = new(MemoryPool<byte>.Shared, 16 * 1024);
    private readonly QuickClock clock = new();
    private readonly KeptLog log = new();
    private readonly SlowClients clients;
    private readonly ClientSweep sweep;
    private readonly List<IDisposable> attached = [];
    private volatile bool isShort;

    public SlowReadersTests()
    {
        clients = new SlowClients(clock, log: new SlowClientLog(log, clock));
        sweep = new ClientSweep(clients, clock, _ => isShort);
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        foreach (IDisposable one in attached) one.Dispose();
        transport.Dispose();
        log.Dispose();
    }

    [Fact]
    public Task A_reader_keeps_its_memory_while_the_kernel_sends_to_it_although_its_flush_has_not_ended() =>
        StallMeter.RoundAsync(SlowClients.LongestStandstill, async () =>
    {
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await using LoopConnection connection = await ConnectAsync(client, new IPEndPoint(IPAddress.Loopback, 0));
        (object memory, List<string> aborted) = (new(), []);
        using IDisposable steady = clients.Begin(() => aborted.Add("steady"), connection.Socket, resource => resource == memory);
        using IDisposable stuck = clients.Begin(() => aborted.Add("stuck"), socket: null, resource => resource == memory);
        clock.Pass(TimeSpan.FromMinutes(5));
        long began = TimeProvider.System.GetTimestamp();
        connection.Socket.Send([1]);
        Assert.True(clients.MakeRoom(memory));
        TimeLimitException.ThrowIfLonger(TimeProvider.System.GetElapsedTime(began), SlowClients.LongestStandstill);
        Assert.Equal(["stuck"], aborted);
    });

    /// <summary>The kernel tells nothing about a Unix socket, so only the test's clock counts.</summary>
    [Fact]
    public async Task A_connection_that_ends_waits_for_its_client_until_another_one_needs_it()
    {
        using var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await using LoopConnection connection = await ConnectAsync(client, new UnixDomainSocketEndPoint($"\0gache-{Guid.NewGuid():N}"));
        connection.Output.Write(new byte[4 << 20]);
        await connection.Output.CompleteAsync();
        Task sent = LoopConnection.FinishSendingAsync(connection);
        Assert.False(clients.MakeRoom(Scarce.Connections));
        clock.Pass(TimeSpan.FromHours(1));
        Assert.False(clients.MakeRoom(Scarce.Backups));
        Assert.False(sent.IsCompleted);

        Assert.True(clients.MakeRoom(Scarce.Connections));
        await sent;
        Assert.Contains("no free connection", Assert.Single(log.Of(Disconnected)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_whose_machine_is_gone_is_disconnected_and_one_that_only_reads_nothing_stays()
    {
        using Socket gone = new(SocketType.Stream, ProtocolType.Tcp), full = new(SocketType.Stream, ProtocolType.Tcp);
        await using LoopConnection toFull = await ConnectAsync(full, new IPEndPoint(IPAddress.Loopback, 0));
        await using LoopConnection toGone = await ConnectAsync(gone, new IPEndPoint(IPAddress.Loopback, 0));
        using IDisposable first = sweep.Add(toFull, TimeSpan.FromMilliseconds(50)), second = sweep.Add(toGone, TimeSpan.FromSeconds(1));
        toFull.Output.Write(new byte[16 << 20]);
        await toFull.Output.CompleteAsync();
        DropAllPackets(gone);
        await toGone.Output.WriteAsync(new byte[1], Cancel);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(TimeSpan.FromMinutes(1), toGone.ConnectionClosed));
        string line = Assert.Single(log.Of(Disconnected));
        Assert.Contains($"127.0.0.1:{((IPEndPoint)gone.LocalEndPoint!).Port}: its machine", line, StringComparison.Ordinal);
        Assert.False(toFull.ConnectionClosed.IsCancellationRequested);
        toFull.Abort();
    }

    [Fact]
    public async Task A_client_whose_machine_is_gone_is_disconnected_although_its_buffer_has_space()
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Host.Parts.Connections.Sweep = new ClientSweep(clients, clock, static _ => false) { LongestSilence = TimeSpan.FromSeconds(1) };
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(node.EndPoint, Cancel);
        DropAllPackets(client);

        await client.SendAsync("PING\r\n"u8.ToArray(), Cancel);

        await Polling.UntilAsync(() => log.Of(Disconnected).Length > 0);
        Assert.Contains("its machine", Assert.Single(log.Of(Disconnected)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_idle_client_outlasts_the_limit_of_silence()
    {
        using var idle = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await using LoopConnection connection = await ConnectAsync(idle, new IPEndPoint(IPAddress.Loopback, 0));
        using IDisposable polled = sweep.Add(connection, TimeSpan.Zero);
        DropAllPackets(idle);
        connection.Socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        connection.Socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 1);

        await Polling.UntilAsync(() => TcpState.Of(connection.Socket) is null or { Probes: > 3 });

        Assert.Empty(log.Of(Disconnected));
    }

    /// <summary>The kernel's own pause takes minutes to grow, so the test reads the limit.</summary>
    [Fact]
    public async Task A_client_that_reads_nothing_gets_three_probes_within_the_limit_of_a_stream()
    {
        const int RtoMax = 44;
        using var full = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await using LoopConnection connection = await ConnectAsync(full, new IPEndPoint(IPAddress.Loopback, 0));
        connection.Output.Write(new byte[16 << 20]);
        await connection.Output.CompleteAsync();
        await Polling.UntilAsync(() => TcpState.Of(connection.Socket) is { IsReceiverFull: true });

        if (Environment.OSVersion.Version >= new Version(6, 15))
            await Polling.UntilAsync(() => 3 * LongestPause() < ClientSweep.LongestSilenceOfStream);

        Assert.False(connection.ConnectionClosed.IsCancellationRequested);
        connection.Abort();

        TimeSpan LongestPause()
        {
            byte[] milliseconds = new byte[sizeof(int)];
            connection.Socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, RtoMax, milliseconds);
            return TimeSpan.FromMilliseconds(BitConverter.ToInt32(milliseconds));
        }
    }

    [Theory]
    [InlineData("disk space")]
    [InlineData("memory")]
    public async Task A_stalled_client_loses_its_space_when_the_store_needs_it(string space)
    {
        Scarce held = space == "memory" ? Scarce.StoreMemory : Scarce.DiskSpace;
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await using LoopConnection connection = await ConnectAsync(client, new IPEndPoint(IPAddress.Loopback, 0));
        var aborted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable backup = clients.Begin(aborted.SetResult, socket: null, resource => resource == held);
        clock.Pass(held.LongestStandstill);
        int polls = clock.Timers;
        await Polling.UntilAsync(() => clock.Timers > polls + 1);
        Assert.False(aborted.Task.IsCompleted);

        isShort = true;
        await aborted.Task.WaitAsync(TimeSpan.FromMinutes(1), Cancel);
        Assert.Contains(space, Assert.Single(log.Of(Disconnected)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_full_store_ends_the_stalled_download_of_a_removed_value_but_not_that_of_a_stored_one()
    {
        const int ValueBytes = 7 << 20; // more than the kernel buffers
        await using TestNode node = await TestNode.StartRealAsync(static all => all with { MaxValueBytes = ValueBytes });
        using Socket stored = await BeginDownloadAsync("stored"), removed = await BeginDownloadAsync("removed");
        Assert.Equal(200, (await node.AskAsync("POST", "/key/removed", body: "new")).Status);

        await Polling.UntilAsync(() => node.Host.Parts.Clients.MakeRoom(Scarce.StoreMemory));

        Assert.True(await ReadRestAsync(stored) > ValueBytes);
        Assert.True(await ReadRestAsync(removed) < ValueBytes);

        async Task<Socket> BeginDownloadAsync(string key)
        {
            await node.AskAsync("POST", $"/key/{key}", body: new string('v', ValueBytes));
            var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 16 * 1024 };
            await client.ConnectAsync(node.EndPoint, Cancel);
            await client.SendAsync(Encoding.ASCII.GetBytes($"GET /key/{key} HTTP/1.0\r\n\r\n"), Cancel);
            await client.ReceiveAsync(new byte[1], Cancel);
            return client;
        }

        static async Task<long> ReadRestAsync(Socket client)
        {
            var rest = new MemoryStream();
            await using var stream = new NetworkStream(client);
            await Task.WhenAny(stream.CopyToAsync(rest, Cancel)); // a reset ends it, too
            return rest.Length;
        }
    }

    [Fact]
    public void The_log_names_each_reason_at_a_bounded_rate_and_counts_the_rest()
    {
        SlowReason[] reasons = Enum.GetValues<SlowReason>();
        for (int i = 0; i < 100; i++)
            foreach (SlowReason reason in reasons) clients.Report(socket: null, reason);

        Assert.Equal(reasons.Length * SlowClientLog.MostInAMinute, log.Of(Disconnected).Distinct().Count());
        clock.Pass(TimeSpan.FromMinutes(1));
        clients.Report(socket: null, SlowReason.Quit);
        Assert.Contains("(101 for this reason", log.Of(Disconnected)[^1], StringComparison.Ordinal);
    }

    /// <summary>Gives a socket a filter that takes no packet, so that its kernel answers nothing.</summary>
    private static void DropAllPackets(Socket socket)
    {
        const int SocketLevel = 1, AttachFilter = 26, ReturnZero = 6;
        long[] program = GC.AllocateArray<long>(1, pinned: true);
        program[0] = ReturnZero;
        long[] filter = [program.Length, Marshal.UnsafeAddrOfPinnedArrayElement(program, 0)]; // struct sock_fprog
        socket.SetRawSocketOption(SocketLevel, AttachFilter, MemoryMarshal.AsBytes(filter.AsSpan()));
        GC.KeepAlive(program);
    }

    private async Task<LoopConnection> ConnectAsync(Socket client, EndPoint address)
    {
        await using IConnectionListener listener = await transport.BindAsync(address, Cancel);
        await client.ConnectAsync(listener.EndPoint, Cancel);
        var connection = (LoopConnection)(await listener.AcceptAsync(Cancel))!;
        attached.Add(sweep.Attach(connection));
        return connection;
    }

    /// <summary>Its time stands until the test moves it, and its timers fire soon.</summary>
    private sealed class QuickClock : TimeProvider
    {
        private long ticks;
        private int timers;

        public int Timers => Volatile.Read(ref timers);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Read(ref ticks);

        public void Pass(TimeSpan time) => Interlocked.Add(ref ticks, time.Ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Interlocked.Increment(ref timers);
            return base.CreateTimer(callback, state, TimeSpan.FromMilliseconds(10), period);
        }
    }
}
