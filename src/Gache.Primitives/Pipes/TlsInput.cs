using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;

namespace Gache.Primitives.Pipes;

/// <summary>Reads the decrypted bytes of a connection.</summary>
/// <remarks>
/// It decrypts more only when the reader has examined all bytes, or a little ahead of that after <see cref="WatchForEnd"/>.
/// So the bound of the connection's own pipe holds (P10). One read of that pipe is under way at most: the reader's, or one ahead of it.
/// </remarks>
internal sealed class TlsInput(PipeReader encrypted, TlsRecords records, SslStream tls, CancellationTokenSource ended) : PipeReader
{
    /// <summary>
    /// More records without data in a row end the connection. Each costs an exception, and no limit of requests counts it.
    /// </summary>
    private const int MaxEmptyRecords = 32;

    /// <summary>Nothing is read ahead while the reader has not examined this many bytes.</summary>
    private const int MaxBytesAhead = 16 * 1024;

    [ThreadStatic]
    private static byte[]? scratch;

    private readonly Lock gate = new();
    private ReceivedBytes bytes;
    private TaskCompletionSource? readingAhead; // completes with the read that is under way ahead of the reader
    private IOException? fault; // ends the reads after the bytes that came before it
    private int emptyRecords;
    private bool isCancelled; // the next read ends at once
    private bool hasEnded;
    private bool isReading; // the reader waits for bytes
    private bool isWatched;
    private bool isStopped; // nothing is read ahead any more

    private bool NeedsBytes => bytes.Unexamined == 0 && !hasEnded;

    private bool MustWait => NeedsBytes && !Volatile.Read(ref isCancelled);

    /// <inheritdoc/>
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        try
        {
            while (BeginWait(out Task? ahead))
            {
                if (ahead is not null) await ahead.WaitAsync(cancellationToken).ConfigureAwait(false);
                else Decrypt(await encrypted.ReadAsync(cancellationToken).ConfigureAwait(false));
            }
        }
        catch
        {
            lock (gate) isReading = false;
            throw;
        }

        lock (gate) return TakeResult();
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        lock (gate)
        {
            if (NeedsBytes && readingAhead is null && encrypted.TryRead(out ReadResult read)) Decrypt(read);
            bool hasResult = !MustWait;
            result = hasResult ? TakeResult() : default;
            return hasResult;
        }
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        lock (gate) bytes.Advance(consumed, examined);
        if (isWatched) _ = ReadAheadAsync();
    }

    /// <inheritdoc/>
    public override void CancelPendingRead()
    {
        Volatile.Write(ref isCancelled, true);
        encrypted.CancelPendingRead(); // only wakes a read; if none waits, the next one takes one more turn
    }

    /// <summary>Does nothing. The owner of the connection completes it.</summary>
    public override void Complete(Exception? exception = null)
    {
    }

    /// <inheritdoc cref="TlsPipe.WatchForEnd"/>
    public void WatchForEnd()
    {
        isWatched = true;
        _ = ReadAheadAsync();
    }

    /// <summary>Stops reading ahead. Afterwards the owner of the connection may read its pipe, or complete it.</summary>
    public Task StopAsync()
    {
        Task? ahead;
        lock (gate) (isStopped, ahead) = (true, readingAhead?.Task);
        if (ahead is not null) encrypted.CancelPendingRead();
        return ahead ?? Task.CompletedTask;
    }

    /// <summary>Returns true if the reader must wait: for the read that is under way ahead of it, or else for one of its own.</summary>
    private bool BeginWait(out Task? ahead)
    {
        lock (gate)
        {
            ahead = readingAhead?.Task;
            return isReading = MustWait;
        }
    }

    private TaskCompletionSource? BeginReadAhead()
    {
        lock (gate)
        {
            if (isStopped || hasEnded || isReading || readingAhead is not null) return null;
            return readingAhead = bytes.Unexamined < MaxBytesAhead ? new TaskCompletionSource() : null;
        }
    }

    private async Task ReadAheadAsync()
    {
        while (BeginReadAhead() is { } read)
        {
            try
            {
                Decrypt(await encrypted.ReadAsync().ConfigureAwait(false));
            }
            catch (Exception) // the connection has failed, and the reader's own read meets that again
            {
                lock (gate) isStopped = true;
            }

            lock (gate) readingAhead = null;
            read.SetResult();
        }
    }

    private ReadResult TakeResult()
    {
        bool wasCancelled = Interlocked.Exchange(ref isCancelled, false);
        if (fault is not null && bytes.Unexamined == 0 && !wasCancelled) throw fault;
        return new ReadResult(bytes.All, wasCancelled, hasEnded && fault is null);
    }

    /// <summary>Decrypts the complete records of a read, and ends that read.</summary>
    private void Decrypt(in ReadResult read)
    {
        using Lock.Scope locked = gate.EnterScope();
        ReadOnlySequence<byte> rest = read.Buffer;
        byte[] plain = scratch ??= new byte[TlsRecords.MaxBytes];
        try
        {
            for (int length; !hasEnded && (length = TlsRecords.LengthOfFirst(rest)) > 0; rest = rest.Slice(length))
            {
                int? count = records.Decrypt(tls, rest.Slice(0, length), plain);
                bytes.Add(plain.AsSpan(0, count ?? 0));
                (hasEnded, emptyRecords) = (count is null, count == 0 ? emptyRecords + 1 : 0);
                if (emptyRecords > MaxEmptyRecords) throw new IOException("the client sends TLS records without data");
            }

            if (read.IsCompleted && !hasEnded && !rest.IsEmpty) throw new IOException("the connection ended in the middle of a TLS record");
            hasEnded |= read.IsCompleted;
        }
        catch (Exception e) when (e is IOException or AuthenticationException or InvalidOperationException or OutOfMemoryException)
        {
            (hasEnded, fault) = (true, e as IOException ?? new IOException(e.Message, e));
        }

        encrypted.AdvanceTo(rest.Start, rest.End);
        if (hasEnded && !isStopped) _ = ended.CancelAsync(); // the callbacks run on the thread pool
    }
}
