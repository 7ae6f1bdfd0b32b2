using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Text;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Server.Hosting.Clients;

namespace Gache.Server.Resp;

/// <summary>The bytes that a client has sent, until its connection has handled them.</summary>
/// <remarks>
/// Some clients send a whole pipeline before they read a reply. They would wait for the node while the node waits for them. So the node
/// goes on receiving while such a client reads nothing. The bytes stay in the pipe, and count for a budget (P10).
/// </remarks>
/// <param name="input">The pipe. Between <see cref="Begin"/> and <see cref="End"/> one of its reads is open.</param>
/// <param name="budget">Limits the memory of all commands that wait.</param>
/// <param name="bufferBytes">The bytes that the pipe holds of every client anyway. They need no budget.</param>
/// <param name="maxBytes">The most bytes of one client's commands that wait until it reads replies.</param>
/// <param name="clients">Frees that budget.</param>
/// <param name="socket">The client's socket; null for none.</param>
internal sealed class CommandInput(PipeReader input, ByteBudget budget, int bufferBytes, int maxBytes, SlowClients clients, Socket? socket)
    : IDisposable
{
    /// <summary>A client that reads while it sends rarely pauses for longer.</summary>
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a client may read nothing while no more of its commands can wait.</summary>
    private static readonly TimeSpan LongestDeadlock = TimeSpan.FromSeconds(3);

    private readonly BudgetShare share = new(budget);
    private readonly BudgetShare held = new(budget); // for commands that have left the pipe, and wait behind a blocking one
    private ReadResult last;
    private volatile bool hasQuit;

    /// <summary>The bytes that count for the budget. Any thread may read it.</summary>
    public long ReservedBytes => share.Bytes + held.Bytes;

    /// <summary>The share of the HTTP request that has filled the pipe; null for a socket. It shrinks with the pipe.</summary>
    public BudgetShare? Request { get; init; }

    /// <summary>True if <c>QUIT</c> is the last command that has arrived. Any thread may read it during a wait.</summary>
    public bool HasQuit => hasQuit;

    /// <summary>Returns the bytes to handle next. They stay valid until <see cref="End"/>.</summary>
    /// <param name="read">The result of a read of the pipe.</param>
    public ReadOnlySequence<byte> Begin(in ReadResult read)
    {
        last = read;
        return read.Buffer.Length > ManyLimits.BytesAtOnce ? read.Buffer.Slice(0, ManyLimits.BytesAtOnce) : read.Buffer;
    }

    /// <summary>Releases the bytes that <see cref="Begin"/> returned.</summary>
    public void End(in ReadOnlySequence<byte> handled)
    {
        bool isMoreThere = last.Buffer.Length > handled.Length;
        if (share.Bytes > 0) share.Become(Math.Clamp(last.Buffer.Length - handled.Length - bufferBytes, 0, share.Bytes));
        Request?.Become(Math.Max(0, Request.Bytes - handled.Length));
        last = default;
        input.AdvanceTo(handled.End);
        // The next read returns at once: the pipe would wait for bytes that it has not shown yet.
        if (isMoreThere) input.CancelPendingRead();
    }

    /// <summary>Does <see cref="End"/>, and <see cref="Begin"/> with the bytes that have arrived since. Does not wait for any.</summary>
    public ReadOnlySequence<byte> Next(in ReadOnlySequence<byte> handled)
    {
        LookForQuit(handled);
        End(handled);
        return Begin(ReadNow());
    }

    /// <summary>Lets the budget count this many bytes of commands outside the pipe. Returns false if it is used up.</summary>
    public bool TryHold(long bytes)
    {
        long missing = Math.Max(0, bytes - bufferBytes) - held.Bytes;
        if (missing < 0) held.Become(held.Bytes + missing);
        return missing <= 0 || held.TryGrow(missing);
    }

    /// <summary>Receives more commands until a task ends, or the client has sent everything.</summary>
    /// <param name="end">Completes when the client has read enough of its replies, or is no longer blocked.</param>
    /// <param name="reserved">Called when the received commands have their memory.</param>
    /// <returns>False if the task goes on, and there is no memory for more commands.</returns>
    public async Task<bool> ReceiveUntilAsync(Task end, Action? reserved = null)
    {
        await end.WaitAsync(ShortPause).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        for (TimeSpan stalled = TimeSpan.Zero; !end.IsCompleted;)
        {
            LookForQuit(last.Buffer);
            if (last.IsCompleted) break;
            if (!TryReserve())
            {
                // A client that still reads only waits for the node. One that reads nothing would wait for ever.
                if (stalled >= LongestDeadlock && !(TcpState.Of(socket)?.SinceSent < LongestDeadlock))
                {
                    clients.Report(socket, SlowReason.CommandBuffer);
                    return false;
                }

                await end.WaitAsync(ShortPause).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                stalled += ShortPause;
                continue;
            }

            stalled = TimeSpan.Zero;
            reserved?.Invoke();
            input.AdvanceTo(last.Buffer.Start, last.Buffer.End);
            Task<ReadResult> more = ReadAsync();
            if (await Task.WhenAny(more, end).ConfigureAwait(false) != more) input.CancelPendingRead();
            last = await more.ConfigureAwait(false);
        }

        return true;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        share.Dispose();
        held.Dispose();
    }

    private void LookForQuit(in ReadOnlySequence<byte> bytes)
    {
        const int TailBytes = 16;
        if (bytes.IsEmpty) return;
        string tail = Encoding.Latin1.GetString(bytes.Slice(Math.Max(0, bytes.Length - TailBytes))).TrimEnd();
        hasQuit = tail.Split('\n', StringSplitOptions.TrimEntries) is [.. var before, var word]
            && word.Equals("QUIT", StringComparison.OrdinalIgnoreCase)
            && before is [.., "*1", "$4"] or not [.., "$4"]; // not the last argument of another command
    }

    private bool TryReserve()
    {
        if (last.Buffer.Length > maxBytes) return false;
        long missing = last.Buffer.Length - bufferBytes - share.Bytes;
        if (missing <= 0 || share.TryGrow(missing)) return true;
        if (share.Bytes + missing <= budget.LimitBytes) clients.MakeRoom(budget);
        return false;
    }

    /// <summary>Takes a reset for the end of the bytes, so that the commands before it still run.</summary>
    private async Task<ReadResult> ReadAsync()
    {
        try
        {
            return await input.ReadAsync().ConfigureAwait(false);
        }
        catch (IOException)
        {
            return new ReadResult(ReadNow().Buffer, isCanceled: false, isCompleted: true);
        }
    }

    private ReadResult ReadNow()
    {
        input.CancelPendingRead();
        return input.TryRead(out ReadResult read) ? read : throw new InvalidOperationException("a cancelled read has not ended");
    }
}
