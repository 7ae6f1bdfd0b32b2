using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Pipes;
using Gache.Replication.Transport.Wire;
using Microsoft.AspNetCore.Connections;

namespace Gache.Bench.Bare.Limit;

/// <summary>The limit of <see cref="LimitServer"/> for clients of Redis, with or without TLS.</summary>
internal static class LimitRedis
{
    /// <summary>Serves until the process is ended.</summary>
    /// <param name="args">
    /// The file of the log, the followers' ports with commas (or -), a certificate's file (or -), and the host's arguments.
    /// </param>
    public static int Run(string[] args)
    {
        InlineHost.Prepare();
        X509Certificate2? certificate = PeerStream.ReadCertificate(args[2]);
        var tls = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = certificate is null ? null : SslStreamCertificateContext.Create(certificate, null, offline: true),
        };
        using var shard = new LimitShard(args[0], args[1], certificate);
        var jobs = new LimitJobs();
        return InlineHost.Run(args[3..], async (ConnectionContext connection) =>
        {
            IDuplexPipe client = connection.Transport;
            ReadResult first = await client.Input.ReadAsync();
            bool isTls = TlsGreeting.Is(first.Buffer.FirstSpan);
            client.Input.AdvanceTo(first.Buffer.Start);
            using TlsPipe? secured = isTls ? await TlsPipe.AcceptAsync(client, _ => tls, PipeScheduler.ThreadPool, default) : null;
            await new LimitSession(secured ?? client, shard, jobs, connection.ConnectionClosed).RunAsync();
        });
    }
}
