using System.Collections.Concurrent;
using System.IO.Pipelines;

namespace Gache.Server.Tls;

/// <summary>Computes the handshakes of the API port on a few threads of their own. So strangers who begin many of them cannot delay requests.</summary>
/// <remarks>
/// A handshake costs as much as a hundred requests. On the thread pool, a request would wait until all handshakes that came before it are computed.
/// Only the computing happens here: a handshake that waits for its client uses no thread.
/// </remarks>
internal sealed class HandshakeThreads : PipeScheduler
{
    /// <summary>The threads of this process. They start with the first handshake. Half of the processors stay free for requests.</summary>
    public static readonly HandshakeThreads Shared = new(Math.Max(1, Environment.ProcessorCount / 2));

    private readonly BlockingCollection<(Action<object?> Run, object? State)> steps = []; // at most one for each connection
    private readonly int most;
    private int started;

    private HandshakeThreads(int most) => this.most = most;

    /// <inheritdoc/>
    public override void Schedule(Action<object?> action, object? state)
    {
        if (Volatile.Read(ref started) < most && Interlocked.Increment(ref started) <= most)
            new Thread(Work) { IsBackground = true, Name = "gache handshakes" }.Start();
        steps.Add((action, state));
    }

    private void Work()
    {
        foreach ((Action<object?> run, object? state) in steps.GetConsumingEnumerable()) run(state);
    }
}
