using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using Gache.Primitives.Pipes;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Http.Requests;

/// <summary>
/// Lets Kestrel answer a client that closes its sending side after the request, as <c>nc -N</c> and many health checks do.
/// </summary>
/// <remarks>
/// Kestrel takes the end of the input for the end of the client. A server cannot tell these apart before it sends something. So requests
/// that must not outlive their client still end there: see <see cref="EndsRequest"/>.
/// </remarks>
internal sealed class HalfClose(CancellationTokenSource closed, CancellationToken inputEnded)
{
    /// <summary>Serves a connection of HTTP.</summary>
    public static async Task ServeAsync(ConnectionContext connection, ConnectionDelegate http)
    {
        (CancellationToken inputEnded, IDuplexPipe transport) = (connection.ConnectionClosed, connection.Transport);
        System.Net.Sockets.Socket? socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        using var closed = new CancellationTokenSource();
        using CancellationTokenRegistration broken = inputEnded.Register(() =>
        {
            if (socket is not { Connected: true }) closed.Cancel(); // it was reset or aborted
        });
        connection.Features.Set(new HalfClose(closed, inputEnded));
        (connection.ConnectionClosed, connection.Transport) = (closed.Token, new LateEnd(transport.Input, transport.Output));
        try
        {
            await http(connection).ConfigureAwait(false);
        }
        finally
        {
            (connection.ConnectionClosed, connection.Transport) = (inputEnded, transport);
        }
    }

    /// <summary>
    /// Aborts a request as soon as its client closes the sending side. For requests that wait, or that change keys one after another.
    /// </summary>
    public static void EndsRequest(HttpContext context)
    {
        context.Features.Get<TlsPipe>()?.WatchForEnd();
        if (context.Features.Get<HalfClose>() is { } connection) context.Response.RegisterForDispose(connection.CloseWithInput());
    }

    private CancellationTokenRegistration CloseWithInput() =>
        inputEnded.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), closed);

    /// <summary>
    /// Reports the end of the input only after the last bytes. Kestrel refuses a body that arrives together with the end.
    /// </summary>
    private sealed class LateEnd : PipeReader, IDuplexPipe, IValueTaskSource<ReadResult>
    {
        private readonly PipeReader input;
        private readonly Action resume;
        private ConfiguredValueTaskAwaitable<ReadResult>.ConfiguredValueTaskAwaiter pending;
        private ManualResetValueTaskSourceCore<bool> arrival; // used again for each read, so that a request allocates nothing here
        private long lengthAtEnd; // the bytes that were left when the end was last hidden

        public LateEnd(PipeReader input, PipeWriter output) => (this.input, Output, resume) =
            (input, output, () => arrival.SetResult(true));

        public PipeReader Input => this;

        public PipeWriter Output { get; }

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
#pragma warning disable CA2012 // The result is taken once: here, or in GetResult.
            ValueTask<ReadResult> read = input.ReadAsync(cancellationToken);
            if (read.IsCompletedSuccessfully) return new ValueTask<ReadResult>(HideEnd(read.Result));
            pending = read.ConfigureAwait(false).GetAwaiter();
#pragma warning restore CA2012
            arrival.Reset();
            pending.UnsafeOnCompleted(resume);
            return new ValueTask<ReadResult>(this, arrival.Version);
        }

        public override bool TryRead(out ReadResult result)
        {
            bool hasRead = input.TryRead(out result);
            result = HideEnd(result);
            return hasRead;
        }

        public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => input.CancelPendingRead();

        public override void Complete(Exception? exception = null) => input.Complete(exception);

        public ReadResult GetResult(short token) => HideEnd(pending.GetResult());

        public ValueTaskSourceStatus GetStatus(short token) => arrival.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            arrival.OnCompleted(continuation, state, token, flags);

        /// <summary>Hides the end until the reader cannot use the bytes that are left.</summary>
        private ReadResult HideEnd(in ReadResult read)
        {
            if (!read.IsCompleted || read.Buffer.IsEmpty || read.Buffer.Length == lengthAtEnd) return read;
            lengthAtEnd = read.Buffer.Length;
            return new ReadResult(read.Buffer, read.IsCanceled, isCompleted: false);
        }
    }
}
