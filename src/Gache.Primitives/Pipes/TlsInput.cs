using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;

namespace Gache.Primitives.Pipes;

/// <summary>Reads the decrypted bytes of a connection.</summary>
/// <remarks>It decrypts more only when the reader has examined all bytes. So the bound of the connection's own pipe holds (P10).</remarks>
internal sealed class TlsInput(PipeReader encrypted, TlsRecords records, SslStream tls) : PipeReader
{
    /// <summary>
    /// More records without data in a row end the connection. Each costs an exception, and no limit of requests counts it.
    /// </summary>
    private const int MaxEmptyRecords = 32;

    [ThreadStatic]
    private static byte[]? scratch;

    private ReceivedBytes bytes;
    private IOException? fault; // ends the reads after the bytes that came before it
    private int emptyRecords;
    private bool isCancelled; // the next read ends at once
    private bool hasEnded;

    private bool NeedsBytes => bytes.Unexamined == 0 && !hasEnded;

    private bool MustWait => NeedsBytes && !Volatile.Read(ref isCancelled);

    /// <inheritdoc/>
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        while (MustWait) Decrypt(await encrypted.ReadAsync(cancellationToken).ConfigureAwait(false));
        return TakeResult();
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        if (NeedsBytes && encrypted.TryRead(out ReadResult read)) Decrypt(read);
        bool hasResult = !MustWait;
        result = hasResult ? TakeResult() : default;
        return hasResult;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => bytes.Advance(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => bytes.Advance(consumed, examined);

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

    private ReadResult TakeResult()
    {
        bool wasCancelled = Interlocked.Exchange(ref isCancelled, false);
        if (fault is not null && bytes.Unexamined == 0 && !wasCancelled) throw fault;
        return new ReadResult(bytes.All, wasCancelled, hasEnded && fault is null);
    }

    /// <summary>Decrypts the complete records of a read, and ends that read.</summary>
    private void Decrypt(in ReadResult read)
    {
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

            if (read.IsCompleted && !hasEnded && !rest.IsEmpty) throw new IOException("the connection has ended inside a TLS record");
            hasEnded |= read.IsCompleted;
        }
        catch (Exception e) when (e is IOException or AuthenticationException or InvalidOperationException or OutOfMemoryException)
        {
            (hasEnded, fault) = (true, e as IOException ?? new IOException(e.Message, e));
        }

        encrypted.AdvanceTo(rest.Start, rest.End);
    }
}
