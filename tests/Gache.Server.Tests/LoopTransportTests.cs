using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Replication.Requests;
using Gache.Server.Hosting;
using Gache.Server.Hosting.Sockets;
using Microsoft.AspNetCore.Connections;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>The sockets below Kestrel lose no byte and no event, and hold only a bounded number of bytes (P10).</summary>
public sealed class LoopTransportTests : IAsyncLifetime, IDisposable
{
    private const int BufferBytes = 16 * 1024;

    private readonly LoopTransport transport = new(MemoryPool<byte>.Shared, BufferBytes);
    private readonly Socket client = new(SocketType.Stream, ProtocolType.Tcp);
    private IConnectionListener listener = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        listener = await transport.BindAsync(new IPEndPoint(IPAddress.Loopback, 0), Cancel);
        await client.ConnectAsync(listener.EndPoint, Cancel);
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return listener.DisposeAsync();
    }

    public void Dispose()
    {
        client.Dispose();
        transport.Dispose();
    }

    [Fact]
    public async Task An_accepted_socket_inherits_the_probes_of_its_port_and_sends_without_delay()
    {
        await using ConnectionContext connection = await AcceptAsync();
        Socket socket = ((LoopConnection)connection).Socket;
        Assert.True(socket.NoDelay);
        Assert.Equal(1, socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
        Assert.Equal(Keepalive.ManyProbes, socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount));
    }

    [Fact]
    public async Task An_end_that_comes_with_the_last_bytes_is_seen_and_an_answer_still_arrives()
    {
        await client.SendAsync("abc"u8.ToArray(), Cancel);
        client.Shutdown(SocketShutdown.Send);
        await using ConnectionContext connection = await AcceptAsync();
        ReadResult read = await connection.Transport.Input.ReadAtLeastAsync(4, Cancel);
        Assert.Equal(("abc", true), (Encoding.ASCII.GetString(read.Buffer), read.IsCompleted));

        await connection.Transport.Output.WriteAsync(new byte[] { 7 }, Cancel);
        Assert.Equal(1, await client.ReceiveAsync(new byte[8], Cancel));
    }

    [Fact]
    public async Task More_bytes_than_all_buffers_hold_come_back_whole_before_the_end()
    {
        byte[] sent = new byte[24 << 20];
        new Random(1).NextBytes(sent);
        Task echo = EchoAsync(await AcceptAsync());
        await using var stream = new NetworkStream(client);
        using var returned = new MemoryStream();
        Task reading = stream.CopyToAsync(returned, Cancel);
        await stream.WriteAsync(sent, Cancel);
        client.Shutdown(SocketShutdown.Send);
        await Task.WhenAll(reading, echo);
        Assert.True(returned.ToArray().AsSpan().SequenceEqual(sent));

        static async Task EchoAsync(ConnectionContext connection)
        {
            await connection.Transport.Input.CopyToAsync(connection.Transport.Output, Cancel);
            await connection.DisposeAsync();
        }
    }

    [Fact]
    public async Task Bytes_that_nobody_reads_stay_with_the_kernel()
    {
        await client.SendAsync(new byte[3 * BufferBytes], Cancel);
        await using ConnectionContext connection = await AcceptAsync();
        ReadResult read;
        do
        {
            await Task.Yield();
            read = await connection.Transport.Input.ReadAsync(Cancel);
            Assert.InRange(read.Buffer.Length, 1, 2 * BufferBytes);
            connection.Transport.Input.AdvanceTo(read.Buffer.Start);
        }
        while (read.Buffer.Length < BufferBytes);

        Assert.True(((LoopConnection)connection).Socket.Available > 0);
    }

    [Fact]
    public async Task An_abort_ends_a_read_and_a_write_that_wait()
    {
        await using ConnectionContext connection = await AcceptAsync();
        Task<ReadResult> read = connection.Transport.Input.ReadAsync(Cancel).AsTask();
        Task<FlushResult> write = connection.Transport.Output.WriteAsync(new byte[32 << 20], Cancel).AsTask();
        Assert.False(write.IsCompleted);

        connection.Abort();
        await Assert.ThrowsAsync<ConnectionAbortedException>(() => read);
        await write;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(Timeout.Infinite, connection.ConnectionClosed));
    }

    [Fact]
    public async Task An_abort_without_a_reason_closes_in_order_and_may_be_repeated()
    {
        await using ConnectionContext connection = await AcceptAsync();
        connection.Abort(null!);
        connection.Abort();
        Assert.Equal(0, await client.ReceiveAsync(new byte[1], Cancel));
    }

    [Fact]
    public async Task Bytes_arrive_before_and_after_a_connection_moves_to_another_loop()
    {
        await using ConnectionContext connection = await AcceptAsync();
        await client.SendAsync(new byte[1], Cancel);
        LoopConnection.Spread(connection);
        for (int sent = 1; sent <= 3; sent++)
        {
            ReadResult read = await connection.Transport.Input.ReadAsync(Cancel);
            Assert.Equal(1, read.Buffer.Length);
            connection.Transport.Input.AdvanceTo(read.Buffer.End);
            await client.SendAsync(new byte[1], Cancel);
        }
    }

    [Fact]
    public async Task A_reset_by_the_client_ends_a_read()
    {
        await using ConnectionContext connection = await AcceptAsync();
        client.Close(timeout: 0);
        await Assert.ThrowsAsync<ConnectionResetException>(async () => await connection.Transport.Input.ReadAsync(Cancel));
        Assert.False(((LoopConnection)connection).Socket.Connected);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Bytes_that_came_before_a_reset_are_read_first(bool hasSendFailed)
    {
        await client.SendAsync(new byte[2 * BufferBytes], Cancel);
        client.Close(timeout: 0);
        await using ConnectionContext connection = await AcceptAsync();
        while (hasSendFailed && !(await connection.Transport.Output.WriteAsync(new byte[1], Cancel)).IsCompleted) await Task.Yield();
        await connection.Transport.Input.AsStream().ReadExactlyAsync(new byte[2 * BufferBytes], Cancel);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(Timeout.Infinite, connection.ConnectionClosed));
    }

    [Fact]
    public async Task A_batch_of_answers_returns_to_the_loop_and_is_given_even_after_its_end()
    {
        using var loop = new SocketLoop();
        Assert.All(await GiveAsync(loop), thread => Assert.Same(loop, thread));
        loop.Dispose();
        while ((await GiveAsync(loop))[0] is not null) await Task.Yield();
    }

    [Fact]
    public async Task Postponed_work_runs_again_without_an_event_and_the_loop_sleeps_meanwhile()
    {
        const int Times = 50;
        using var loop = new SocketLoop();
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int runs = 0;
        long began = TimeProvider.System.GetTimestamp();
        loop.Defer(Work);
        await done.Task.WaitAsync(TimeSpan.FromMinutes(1), Cancel);
        Assert.True(TimeProvider.System.GetElapsedTime(began).TotalMilliseconds > Times / 2);

        void Work()
        {
            if (++runs < Times) loop.Postpone(Work);
            else done.SetResult();
        }
    }

    [Fact]
    public async Task A_loop_that_is_stuck_in_deferred_work_goes_on_with_another_thread()
    {
        await using ConnectionContext connection = await AcceptAsync();
        using var goesOn = new ManualResetEventSlim();
        Task<CallerThread?> reading = ReadByteAsync(connection);
        await client.SendAsync(new byte[1], Cancel);
        CallerThread loop = (await reading)!;
        var stuck = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Defer(() =>
        {
            stuck.SetResult(Thread.CurrentThread);
            goesOn.Wait(Cancel);
        });
        Thread old = await stuck.Task;

        reading = ReadByteAsync(connection);
        await client.SendAsync(new byte[1], Cancel);
        Assert.False(reading.IsCompleted);
        loop.Replace();
        Assert.Same(loop, await reading);
        goesOn.Set();
        await Polling.UntilAsync(() => !old.IsAlive);
    }

    [Fact]
    public async Task A_read_waits_for_bytes_that_it_has_not_examined_and_a_cancelled_one_loses_none()
    {
        await using ConnectionContext connection = await AcceptAsync();
        PipeReader input = connection.Transport.Input;
        await client.SendAsync("ab"u8.ToArray(), Cancel);
        ReadOnlySequence<byte> first = (await input.ReadAsync(Cancel)).Buffer;
        input.AdvanceTo(first.GetPosition(1), first.End);

        using var gone = new CancellationTokenSource();
        Task<ReadResult> abandoned = input.ReadAsync(gone.Token).AsTask();
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);

        Task<ReadResult> ended = input.ReadAsync(Cancel).AsTask();
        input.CancelPendingRead();
        ReadResult read = await ended;
        Assert.Equal(("b", true), (Encoding.ASCII.GetString(read.Buffer), read.IsCanceled));
        input.AdvanceTo(read.Buffer.Start, read.Buffer.End);

        Assert.False(input.TryRead(out _));
        await client.SendAsync("c"u8.ToArray(), Cancel);
        Assert.Equal("bc", Encoding.ASCII.GetString((await input.ReadAsync(Cancel)).Buffer));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Small_answers_keep_their_place_among_large_ones_that_wait_for_the_client(bool areHeld)
    {
        var random = new Random(2);
        byte[] sent = new byte[12 << 20];
        random.NextBytes(sent);
        await using var stream = new NetworkStream(client);
        using var arrived = new MemoryStream();
        Task? reading = null;
        await using (ConnectionContext connection = await AcceptAsync())
        {
            for (int at = 0, count; at < sent.Length; at += count)
            {
                count = Math.Min(sent.Length - at, 1 + random.Next(random.Next(8) == 0 ? BufferBytes : 600));
                if (areHeld) HeldSends.Begin();
                ValueTask<FlushResult> flush = connection.Transport.Output.WriteAsync(sent.AsMemory(at, count), Cancel);
                if (areHeld) HeldSends.End();
                if (!flush.IsCompleted) reading ??= stream.CopyToAsync(arrived, Cancel);
                await flush;
            }
        }

        await reading!;
        Assert.True(arrived.ToArray().AsSpan().SequenceEqual(sent));
    }

    [Theory]
    [InlineData("the thread's end", "a")]
    [InlineData("another thread's answer", "ab")]
    [InlineData("an orderly close", "a")]
    [InlineData("the writer's end", "a")]
    public async Task A_held_answer_leaves_once_and_before_what_follows_it(string follower, string expected)
    {
        await using var stream = new NetworkStream(client);
        using var reader = new StreamReader(stream);
        await using (ConnectionContext connection = await AcceptAsync())
        {
            PipeWriter output = connection.Transport.Output;
            HeldSends.Begin();
            Assert.True(output.WriteAsync("a"u8.ToArray(), Cancel).AsTask().IsCompletedSuccessfully);
            Assert.Equal(0, client.Available);
            var other = new Thread(() =>
            {
                if (follower == "another thread's answer") _ = output.WriteAsync("b"u8.ToArray()).AsTask();
                else if (follower == "an orderly close") connection.Abort(null!);
                else if (follower == "the writer's end") output.Complete();
            });
            other.Start();
            other.Join();
            HeldSends.End();
            Assert.True(client.Poll(TimeSpan.FromMinutes(1), SelectMode.SelectRead));
        }

        Assert.Equal(expected, await reader.ReadToEndAsync(Cancel));
    }

    [Fact]
    public async Task More_connections_than_a_thread_holds_each_get_their_own_answer()
    {
        Socket[] peers = [client, .. Enumerable.Range(1, 39).Select(static _ => new Socket(SocketType.Stream, ProtocolType.Tcp))];
        List<ConnectionContext> connections = [await AcceptAsync()];
        foreach (Socket peer in peers[1..])
        {
            await peer.ConnectAsync(listener.EndPoint, Cancel);
            connections.Add(await AcceptAsync());
        }

        HeldSends.Begin();
        for (int i = 0; i < peers.Length; i++) _ = connections[i].Transport.Output.WriteAsync(AnswerOf(i), Cancel).AsTask();
        HeldSends.End();

        for (int i = 0; i < peers.Length; i++)
        {
            await using var stream = new NetworkStream(peers[i], ownsSocket: true);
            byte[] arrived = new byte[AnswerOf(i).Length];
            await stream.ReadExactlyAsync(arrived, Cancel);
            Assert.Equal(AnswerOf(i), arrived);
            await connections[i].DisposeAsync();
        }

        static byte[] AnswerOf(int peer) => [.. Enumerable.Repeat((byte)peer, 1 + (100 * peer))];
    }

    [Fact]
    public async Task A_held_answer_that_finds_the_transport_ended_does_not_end_the_thread()
    {
        var pool = new EndedPool();
        using var ended = new LoopTransport(pool, BufferBytes);
        await using IConnectionListener port = await ended.BindAsync(new IPEndPoint(IPAddress.Loopback, 0), Cancel);
        using var peer = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await peer.ConnectAsync(port.EndPoint, Cancel);
        await using ConnectionContext connection = (await port.AcceptAsync(Cancel))!;
        connection.Abort();

        HeldSends.Begin();
        ValueTask<FlushResult> flush = connection.Transport.Output.WriteAsync("a"u8.ToArray(), Cancel);
        HeldSends.End();

        await flush;
        Assert.True(pool.WasAsked);
    }

    [Fact]
    public async Task A_client_that_never_pauses_cannot_hold_a_thread_and_an_old_read_keeps_none_of_its_later_bytes()
    {
        await using ConnectionContext connection = await AcceptAsync();
        PipeReader input = connection.Transport.Input;
        byte[] sent = new byte[8 << 20];
        Task sending = client.SendAsync(sent, Cancel).AsTask();
        ReadOnlySequenceSegment<byte>? first = null;
        bool hasYielded = false;
        for (long left = sent.Length - 1; left > 0;)
        {
            ValueTask<ReadResult> reading = input.ReadAsync(Cancel);
            hasYielded |= first is not null && !reading.IsCompleted; // one byte is always there to read
            ReadOnlySequence<byte> bytes = (await reading).Buffer;
            first ??= (ReadOnlySequenceSegment<byte>)bytes.Start.GetObject()!;
            left -= bytes.Length - 1;
            input.AdvanceTo(bytes.GetPosition(bytes.Length - 1));
            if (bytes.Length == 1) await Task.Yield(); // the client has paused, and this thread may have to receive its next bytes
        }

        await sending;
        Assert.True(hasYielded);
        Assert.Null(first!.Next);
    }

    /// <summary>Reads a byte that has not arrived yet, and returns the loop that has received it.</summary>
    private static async Task<CallerThread?> ReadByteAsync(ConnectionContext connection)
    {
        ReadResult read = await connection.Transport.Input.ReadAsync(Cancel);
        connection.Transport.Input.AdvanceTo(read.Buffer.End);
        CallerThread? loop = CallerThread.Current;
        await Task.Yield();
        return loop;
    }

    private static Task<CallerThread?[]> GiveAsync(SocketLoop loop)
    {
        Answered[] batch = [.. Enumerable.Range(0, 5_000).Select(_ => new Answered(loop))];
        CallerThread.Give(batch);
        return Task.WhenAll(batch.Select(one => one.GivenOn.Task));
    }

    private async Task<ConnectionContext> AcceptAsync() => (await listener.AcceptAsync(Cancel))!;

    private sealed class EndedPool : MemoryPool<byte>
    {
        public bool WasAsked { get; private set; }

        public override int MaxBufferSize => BufferBytes;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
        {
            WasAsked = true;
            throw new ObjectDisposedException(nameof(EndedPool));
        }

        protected override void Dispose(bool disposing)
        {
        }
    }

    private sealed record Answered(CallerThread? Caller) : IAnswered
    {
        public TaskCompletionSource<CallerThread?> GivenOn { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Complete() => GivenOn.SetResult(CallerThread.Current);
    }
}
