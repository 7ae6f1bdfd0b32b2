using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Primitives.Pipes;
using Gache.Server.Tls;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>TLS over pipes, with a client whose encrypted bytes the test delivers as it likes.</summary>
public sealed class TlsPipeTests : IDisposable
{
    private readonly X509Certificate2 certificate =
        ClusterKey.Create().MakeServerCertificate(["node"], [], TimeProvider.System.GetUtcNow());
    private readonly Wire wire = new();
    private readonly SslStream client;
    private string? threadOfHandshake;

    public TlsPipeTests() => client = new SslStream(wire);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(SslProtocols.Tls13, 1)]
    [InlineData(SslProtocols.Tls13, 7_001)]
    [InlineData(SslProtocols.Tls12, 3)]
    [InlineData(SslProtocols.Tls12, 100_000)]
    public async Task Bytes_arrive_whole_however_their_records_are_cut(SslProtocols protocol, int bytesOfPacket)
    {
        using TlsPipe server = await ConnectAsync(protocol);
        byte[] sent = new byte[40_000], echoed = new byte[sent.Length];
        new Random(1).NextBytes(sent);
        await client.WriteAsync(sent, Stop);
        Task<ReadResult> reading = server.Input.ReadAtLeastAsync(sent.Length, Stop).AsTask();
        foreach (byte[] packet in wire.TakeWritten().Chunk(bytesOfPacket)) await wire.ToServer.WriteAsync(packet, Stop);
        await server.Output.WriteAsync((await reading).Buffer.ToArray(), Stop);
        await client.ReadExactlyAsync(echoed, Stop);
        Assert.Equal(sent, echoed);
    }

    [Fact]
    public async Task A_request_in_the_last_packet_of_the_handshake_is_read_without_further_bytes()
    {
        using TlsPipe server = await ConnectAsync(first: "PING"u8.ToArray());
        Assert.True(server.Input.TryRead(out ReadResult read));
        Assert.Equal("PING"u8, read.Buffer.FirstSpan);
        Assert.Equal("gache handshakes", threadOfHandshake);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cut_or_changed_record_fails_after_the_bytes_before_it(bool isCut)
    {
        using TlsPipe server = await ConnectAsync();
        await client.WriteAsync("good"u8.ToArray(), Stop);
        await client.WriteAsync("bad"u8.ToArray(), Stop);
        byte[] records = wire.TakeWritten();
        records[^1] ^= 1;
        await wire.ToServer.WriteAsync(records.AsMemory(..^(isCut ? 1 : 0)), Stop);
        await wire.ToServer.CompleteAsync();

        ReadResult read = await server.Input.ReadAsync(Stop);
        Assert.Equal("good"u8, read.Buffer.ToArray());
        Assert.False(read.IsCompleted);
        server.Input.AdvanceTo(read.Buffer.End);
        await Assert.ThrowsAnyAsync<IOException>(() => server.Input.ReadAsync(Stop).AsTask());
    }

    [Fact]
    public async Task A_cancelled_read_loses_nothing_and_a_client_that_has_ended_still_gets_its_reply()
    {
        using TlsPipe server = await ConnectAsync();
        Task<ReadResult> waiting = server.Input.ReadAsync(Stop).AsTask();
        server.Input.CancelPendingRead();
        Assert.True((await waiting).IsCanceled);

        await client.WriteAsync("PING"u8.ToArray(), Stop);
        await client.ShutdownAsync();
        await wire.ToServer.WriteAsync(wire.TakeWritten(), Stop);
        ReadResult read = await server.Input.ReadAsync(Stop);
        Assert.Equal((4, false, true), (read.Buffer.Length, read.IsCanceled, read.IsCompleted));
        await server.Output.WriteAsync("+PONG"u8.ToArray(), Stop);
        Assert.Equal(5, await client.ReadAsync(new byte[10], Stop));
    }

    public void Dispose()
    {
        client.Dispose();
        wire.Dispose();
        certificate.Dispose();
    }

    private async Task<TlsPipe> ConnectAsync(SslProtocols protocol = SslProtocols.None, byte[]? first = null)
    {
        Task<TlsPipe> accepting = TlsPipe.AcceptAsync(wire, Choose, HandshakeThreads.Shared, Stop);
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "node",
            EnabledSslProtocols = protocol,
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown),
        };
        await client.AuthenticateAsClientAsync(options, Stop);
        if (first is not null) await client.WriteAsync(first, Stop);
        await wire.ToServer.WriteAsync(wire.TakeWritten(), Stop);
        return await accepting;

        SslServerAuthenticationOptions Choose(string? name)
        {
            threadOfHandshake = Thread.CurrentThread.Name;
            return new() { ServerCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true) };
        }
    }

    /// <summary>A stream for the client, and pipes for the server. It holds the client's bytes until the client reads.</summary>
    private sealed class Wire() : SequentialStream(FileAccess.ReadWrite), IDuplexPipe
    {
        private readonly Pipe toServer = new(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        private readonly Pipe toClient = new();
        private readonly List<byte> written = [];

        public PipeWriter ToServer => toServer.Writer;

        public PipeReader Input => toServer.Reader;

        public PipeWriter Output => toClient.Writer;

        public byte[] TakeWritten()
        {
            byte[] all = [.. written];
            written.Clear();
            return all;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            written.AddRange(buffer.Span);
            return default;
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            foreach (byte[] packet in TakeWritten().Chunk(100))
            {
                await ToServer.WriteAsync(packet, cancellationToken);
                await Task.Delay(5, cancellationToken); // the handshake should meet incomplete records, too
            }

            return await toClient.Reader.AsStream().ReadAsync(buffer, cancellationToken);
        }
    }
}
