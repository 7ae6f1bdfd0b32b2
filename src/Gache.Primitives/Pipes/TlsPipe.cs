using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;

namespace Gache.Primitives.Pipes;

/// <summary>Both directions of an accepted connection, with TLS over them.</summary>
/// <remarks>
/// After the handshake, <see cref="SslStream"/> only encrypts and decrypts, and all waiting happens in the connection's own pipes.
/// With the usual stream adapters, each request would suspend and resume four async methods.
/// </remarks>
public sealed class TlsPipe : IDuplexPipe, IDisposable
{
    private readonly CancellationTokenSource ended = new();
    private readonly SslStream tls;
    private readonly TlsRecords records;
    private readonly TlsInput input;

    private TlsPipe(SslStream tls, TlsRecords records, IDuplexPipe connection)
    {
        (this.tls, this.records, Ended) = (tls, records, ended.Token);
        (input, Output) = (new TlsInput(connection.Input, records, tls, ended), new TlsOutput(connection.Output, tls));
    }

    /// <summary>Cancelled when the end of the client's bytes has been read: its close_notify, a broken record, or the end of TCP.</summary>
    public CancellationToken Ended { get; }

    /// <inheritdoc/>
    public PipeReader Input => input;

    /// <inheritdoc/>
    public PipeWriter Output { get; }

    /// <summary>Answers the handshake of a client.</summary>
    /// <param name="connection">The encrypted bytes. The caller completes them at the end.</param>
    /// <param name="optionsFor">Chooses the options by the name that the client asks for.</param>
    /// <param name="threads">Computes the handshake. The returned task may complete on one of them.</param>
    /// <param name="deadline">Ends the handshake.</param>
    /// <exception cref="AuthenticationException">The handshake has failed.</exception>
    /// <exception cref="IOException">The connection has ended.</exception>
    public static async Task<TlsPipe> AcceptAsync(
        IDuplexPipe connection, Func<string?, SslServerAuthenticationOptions> optionsFor, PipeScheduler threads, CancellationToken deadline)
    {
        var records = new TlsRecords(connection, threads);
        var tls = new SslStream(records);
        try
        {
            await records.ToHandshakeThreads();
            await tls.AuthenticateAsServerAsync((_, hello, _, _) => new(optionsFor(hello.ServerName)), null, deadline)
                .ConfigureAwait(false);
            return new TlsPipe(tls, records, connection);
        }
        catch
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Reads ahead from now on, so that <see cref="Ended"/> is cancelled while a request waits. Any thread may call it.</summary>
    /// <remarks>Some clients send close_notify, and keep TCP open until they get an answer. Only decryption shows that they left.</remarks>
    public void WatchForEnd() => input.WatchForEnd();

    /// <summary>Stops reading ahead, and writes the last bytes and close_notify. They leave with the connection's next flush.</summary>
    /// <remarks>Call it before the connection's own pipes are used again. A second call does nothing.</remarks>
    public async Task CloseAsync()
    {
        if (records.IsClosing) return;
        records.IsClosing = true;
        await input.StopAsync().ConfigureAwait(false);
        await Output.CompleteAsync().ConfigureAwait(false);
        try
        {
            await tls.ShutdownAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or AuthenticationException or InvalidOperationException)
        {
            // TLS has failed before, so the client cannot get a record any more.
        }
    }

    /// <summary>Frees the memory of TLS.</summary>
    public void Dispose()
    {
        _ = input.StopAsync();
        tls.Dispose();
        ended.Dispose();
    }
}
