using System.Buffers;
using System.IO.Pipelines;
using Gache.Node.Batches;
using Gache.Primitives;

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
internal sealed class CommandInput(PipeReader input, ByteBudget budget, int bufferBytes, int maxBytes) : IDisposable
{
    /// <summary>A client that reads while it sends rarely pauses for longer.</summary>
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a client may read nothing while no more of its commands can wait.</summary>
    private static readonly TimeSpan LongestDeadlock = TimeSpan.FromSeconds(3);

    private readonly BudgetShare share = new(budget);
    private ReadResult last;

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
        last = default;
        input.AdvanceTo(handled.End);
        // The next read returns at once: the pipe would wait for bytes that it has not shown yet.
        if (isMoreThere) input.CancelPendingRead();
    }

    /// <summary>Does <see cref="End"/>, and <see cref="Begin"/> with the bytes that have arrived since. Does not wait for any.</summary>
    public ReadOnlySequence<byte> Next(in ReadOnlySequence<byte> handled)
    {
        End(handled);
        return Begin(ReadNow());
    }

    /// <summary>Receives more commands until a task ends, or the client has sent everything.</summary>
    /// <param name="end">Completes when the client has read enough of its replies, or is no longer blocked.</param>
    /// <returns>False if the task goes on, and there is no memory for more commands.</returns>
    public async Task<bool> ReceiveUntilAsync(Task end)
    {
        await end.WaitAsync(ShortPause).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!end.IsCompleted && !last.IsCompleted)
        {
            long needed = last.Buffer.Length - bufferBytes;
            if (last.Buffer.Length > maxBytes || (needed > share.Bytes && !share.TryGrow(needed - share.Bytes)))
            {
                await end.WaitAsync(LongestDeadlock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return end.IsCompleted;
            }

            input.AdvanceTo(last.Buffer.Start, last.Buffer.End);
            Task<ReadResult> more = ReadAsync();
            if (await Task.WhenAny(more, end).ConfigureAwait(false) != more) input.CancelPendingRead();
            last = await more.ConfigureAwait(false);
        }

        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => share.Dispose();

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
