using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Gache.Server.Tls;

/// <summary>Computes the handshakes of the API port on a few threads of their own. So strangers who begin many of them cannot delay requests.</summary>
/// <remarks>
/// A handshake costs as much as a hundred requests. On the thread pool, a request would wait until all handshakes that came before it are computed.
/// Only the computing happens here: a handshake that waits for its client uses no thread.
/// </remarks>
internal sealed class HandshakeThreads
{
    /// <summary>The threads of this process. They start with the first handshake. Half of the processors stay free for requests.</summary>
    public static readonly HandshakeThreads Shared = new(Math.Max(1, Environment.ProcessorCount / 2));

    private readonly BlockingCollection<Action> steps = []; // at most one for each connection
    private readonly int most;
    private int started;

    private HandshakeThreads(int most) => this.most = most;

    /// <summary>Makes all that follows a read of the connection run on these threads, until <see cref="Handshake.End"/>.</summary>
    /// <param name="transport">The connection.</param>
    public Handshake Begin(IDuplexPipe transport) => new(transport, this);

    private void Run(Action step)
    {
        if (Volatile.Read(ref started) < most && Interlocked.Increment(ref started) <= most)
            new Thread(Work) { IsBackground = true, Name = "gache handshakes" }.Start();
        steps.Add(step);
    }

    private void Work()
    {
        foreach (Action step in steps.GetConsumingEnumerable()) step();
    }

    /// <summary>A connection during and after its handshake.</summary>
    internal sealed class Handshake(IDuplexPipe transport, HandshakeThreads threads) : PipeReader, IDuplexPipe
    {
        private readonly PipeReader input = transport.Input;
        private volatile bool hasEnded;

        /// <inheritdoc/>
        public PipeReader Input => this;

        /// <inheritdoc/>
        public PipeWriter Output => transport.Output;

        /// <summary>Returns to the thread pool. Await the result.</summary>
        public ConfiguredTaskAwaitable End()
        {
            hasEnded = true;
            return Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // also if the pool is quicker than the caller
        }

        /// <inheritdoc/>
        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            hasEnded ? input.ReadAsync(cancellationToken) : ReadThereAsync(cancellationToken);

        /// <inheritdoc/>
        public override bool TryRead(out ReadResult result) => input.TryRead(out result);

        /// <inheritdoc/>
        public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

        /// <inheritdoc/>
        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

        /// <inheritdoc/>
        public override void CancelPendingRead() => input.CancelPendingRead();

        /// <inheritdoc/>
        public override void Complete(Exception? exception = null) => input.Complete(exception);

        private async ValueTask<ReadResult> ReadThereAsync(CancellationToken cancel)
        {
            ReadResult read = await input.ReadAsync(cancel).ConfigureAwait(false);
            if (!hasEnded) await new Change(threads);
            return read;
        }
    }

    /// <summary>Continues an async method on one of the threads.</summary>
    private readonly struct Change(HandshakeThreads threads) : ICriticalNotifyCompletion
    {
        public bool IsCompleted => false;

        public Change GetAwaiter() => this;

        public void GetResult()
        {
            // There is no result.
        }

        public void OnCompleted(Action continuation) => threads.Run(continuation);

        public void UnsafeOnCompleted(Action continuation) => threads.Run(continuation);
    }
}
