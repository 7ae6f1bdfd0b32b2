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
    private readonly SslStream tls;

    private TlsPipe(SslStream tls, TlsRecords records, IDuplexPipe connection) =>
        (this.tls, Input, Output) = (tls, new TlsInput(connection.Input, records, tls), new TlsOutput(connection.Output, tls));

    /// <inheritdoc/>
    public PipeReader Input { get; }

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

    /// <summary>Frees the memory of TLS.</summary>
    public void Dispose() => tls.Dispose();
}
