using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;

namespace Gache.Primitives.Pipes;

/// <summary>Encrypts bytes into the output of a connection. Between a flush and the next bytes it holds no buffer.</summary>
/// <remarks>If TLS has failed, it drops all bytes, and each flush says that nobody reads them.</remarks>
internal sealed class TlsOutput(PipeWriter encrypted, SslStream tls) : PipeWriter
{
    private const int BytesOfRecord = 16 * 1024;

    private byte[] plain = [];
    private int length;
    private long unflushedBytes;
    private bool hasFailed;

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => true;

    /// <inheritdoc/>
    public override long UnflushedBytes => unflushedBytes;

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (Math.Max(1, sizeHint) > plain.Length - length)
        {
            Encrypt();
            plain = ArrayPool<byte>.Shared.Rent(Math.Max(sizeHint, BytesOfRecord));
        }

        return plain.AsMemory(length);
    }

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        length += plain.AsSpan(length, bytes).Length;
        unflushedBytes += bytes;
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        Encrypt();
        unflushedBytes = 0;
        return hasFailed ? new(new FlushResult(isCanceled: false, isCompleted: true)) : encrypted.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => encrypted.CancelPendingFlush();

    /// <summary>Encrypts the last bytes. They are sent when the owner of the connection completes it.</summary>
    public override void Complete(Exception? exception = null) => Encrypt();

    private void Encrypt()
    {
        (byte[] full, int count, plain, length) = (plain, length, [], 0);
        try
        {
            if (count > 0 && !hasFailed) tls.Write(full, 0, count);
        }
        catch (Exception e) when (e is IOException or AuthenticationException or InvalidOperationException)
        {
            hasFailed = true;
        }

        if (full.Length > 0) ArrayPool<byte>.Shared.Return(full);
    }
}
