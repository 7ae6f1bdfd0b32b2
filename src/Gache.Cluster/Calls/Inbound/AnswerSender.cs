using System.IO.Pipelines;
using System.Threading.Channels;
using Gache.Cluster.Calls.Wire;
using Gache.Replication.Requests;

namespace Gache.Cluster.Calls.Inbound;

/// <summary>A frame that is sent back to the caller.</summary>
internal readonly record struct OutgoingFrame(FrameType Type, CallKind Kind, ulong RequestId, ReadOnlyMemory<byte> Body, bool IsForNoRoom = false);

/// <summary>Sends answers in the order in which they were added. The queue is bounded by the unanswered requests, because each of them gives one answer.</summary>
/// <remarks>The thread that adds a small answer also sends it, together with its other answers. The thread pool sends the rest.</remarks>
internal sealed class AnswerSender(PipeWriter output, TimeProvider time, ServedRequests requests, CallCounters counters)
{
    private const int GatherCount = 64;

    private readonly Channel<OutgoingFrame> waiting =
        Channel.CreateUnbounded<OutgoingFrame>(new UnboundedChannelOptions { SingleReader = true, AllowSynchronousContinuations = true });

    public void Add(OutgoingFrame frame) => waiting.Writer.TryWrite(frame);

    /// <summary>Closes the queue. <see cref="RunAsync"/> still sends the answers that wait, if it has the time.</summary>
    public void End() => waiting.Writer.TryComplete();

    /// <summary>Sends until <see cref="End"/> is called, and then returns null. Returns the reason if it had to stop earlier.</summary>
    public async Task<string?> RunAsync()
    {
        var writer = new FrameWriter(output, time);
        var written = new List<ulong>(GatherCount);
        while (await waiting.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            await AfterAnswers.OfThisThread;
            long inlineBytes = CallLimits.SmallBodyBytes; // what this thread may still send; negative on the thread pool
            while (written.Count < GatherCount && waiting.Reader.TryRead(out OutgoingFrame frame))
            {
                // A write that had to wait may have continued on a socket loop.
                bool isInline = inlineBytes >= 0 || CallerThread.Current is not null;
                if ((inlineBytes -= frame.Body.Length) < 0 && isInline) await Task.Yield();
                var head = new FrameHead(frame.Type, frame.Kind, frame.RequestId, frame.IsForNoRoom ? FrameHead.NoRoom : 0, frame.Body.Length, 0);
                if (!await writer.WriteAsync(head, frame.Body, FrameHead.SumOf(frame.Body.Span)).ConfigureAwait(false)) return writer.Fault;
                counters.FrameWritten(FrameHead.Length + frame.Body.Length);
                written.Add(frame.RequestId);
            }

            if (!await writer.FlushAsync().ConfigureAwait(false)) return writer.Fault;
            foreach (ulong id in written) requests.Remove(id);
            written.Clear();
            if (waiting.Reader.TryPeek(out _)) await Task.Yield(); // the answers of other threads must not hold this one
        }

        return null;
    }
}
