using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Server.Resp;
using Gache.Store.WriteLimits;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Gache.Server.Rest;

/// <summary>A Redis connection in memory, whose client is one HTTP request. Disposing it means that the client has left.</summary>
/// <remarks>Its session may outlive the request, so it keeps no reference to the request's context.</remarks>
internal sealed class RestConnection : ConnectionContext, IDuplexPipe
{
    private static readonly PipeOptions Unpaused = new(pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly Pipe commands = new(Unpaused);
    private readonly Pipe replies;
#pragma warning disable CA2213 // It has no timer, and the session may still use its token.
    private readonly CancellationTokenSource closed = new();
#pragma warning restore CA2213
    private readonly CancellationTokenRegistration leaving;
    private readonly KeptCredit credit;

    /// <summary>Creates the connection. Its session waits while so many bytes of replies are unread.</summary>
    public RestConnection(HttpContext context, Grant grant, int bufferBytes)
    {
        replies = new Pipe(new PipeOptions(
            pauseWriterThreshold: bufferBytes, resumeWriterThreshold: bufferBytes / 2, useSynchronizationContext: false));
        ConnectionInfo outer = context.Connection;
        IConnectionSocketFeature? socket = context.Features.Get<IConnectionSocketFeature>();
        LocalEndPoint = outer.LocalIpAddress is { } local ? new IPEndPoint(local, outer.LocalPort)
            : socket?.Socket.AddressFamily == AddressFamily.Unix ? new UnixDomainSocketEndPoint("unix")
            : null;
        RemoteEndPoint = outer.RemoteIpAddress is { } remote ? new IPEndPoint(remote, outer.RemotePort) : null;
        Features.Set(context.Features.Get<ConnectionTrust>());
        Features.Set(socket);
        Features.Set(context.Features.Get<IConnectionLifetimeNotificationFeature>());
        IDictionary<object, object?>? kept = context.Features.Get<IConnectionItemsFeature>()?.Items;
        var last = (KeptCredit?)(kept?.TryGetValue(typeof(KeptCredit), out object? known) is true ? known : null);
        credit = last?.User == grant.Name && last.Token == grant.Token ? last : new KeptCredit(grant.Name, grant.Token);
        kept?[typeof(KeptCredit)] = credit;
        (Transport, ConnectionClosed) = (this, closed.Token);
        leaving = context.RequestAborted.Register(Abort);
    }

    /// <summary>Takes the commands of the request.</summary>
    public PipeWriter Commands => commands.Writer;

    /// <summary>Gives the replies of the session.</summary>
    public PipeReader Replies => replies.Reader;

    /// <inheritdoc/>
    public override IDuplexPipe Transport { get; set; }

    /// <inheritdoc/>
    public override string ConnectionId { get; set; } = "";

    /// <inheritdoc/>
    public override IFeatureCollection Features { get; } = new FeatureCollection();

    /// <inheritdoc/>
    public override IDictionary<object, object?> Items { get; set; } = new ConnectionItems();

    /// <inheritdoc/>
    PipeReader IDuplexPipe.Input => commands.Reader;

    /// <inheritdoc/>
    PipeWriter IDuplexPipe.Output => replies.Writer;

    /// <summary>Runs the session. The reader of <see cref="Replies"/> gets its end, or its fault.</summary>
    /// <param name="server">The host of the session.</param>
    /// <param name="login">The rights that the client has logged in with; null if it has not.</param>
    /// <param name="memory">The memory of the commands. The session releases it as it reads them.</param>
    public async Task ServeAsync(RedisListener server, Grant? login, BudgetShare memory)
    {
        Features.Set(memory);
        Task serving = server.ServeAsync(this, session =>
        {
            session.IsStandalone = true; // a client of HTTP cannot follow MOVED
            session.IsOverHttp = true;
            if (login is not null) session.Login.LogInAs(login);
            session.FollowLogin();
            session.Credit = credit.Credit ??= session.Credit; // a worker pops a job with one request, and puts it back with the next
        });
        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        memory.Dispose();
        await commands.Reader.CompleteAsync().ConfigureAwait(false);
        await replies.Writer.CompleteAsync(serving.Exception).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override void Abort(ConnectionAbortedException abortReason) => _ = closed.CancelAsync();

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await leaving.DisposeAsync().ConfigureAwait(false);
        await closed.CancelAsync().ConfigureAwait(false);
        await Commands.CompleteAsync().ConfigureAwait(false);
        await Replies.CompleteAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>The credit of an HTTP connection, with its login. A proxy may send the requests of several clients through it.</summary>
    private sealed record KeptCredit(string User, string Token)
    {
        public WorkerCredit? Credit { get; set; }
    }
}
