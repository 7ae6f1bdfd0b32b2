using Gache.Primitives.Files;
using Gache.Transfer.Model;
using Microsoft.Win32.SafeHandles;

namespace Gache.Transfer.Follow;

/// <summary>A pipe between two threads whose buffer is on disk, so that the writer never waits for the reader.</summary>
/// <remarks>Its files have no names, so a killed process leaves none. After its disposal both sides are cancelled.</remarks>
internal sealed class Spool : Stream
{
    private const int FileBytes = 64 << 20;

    private readonly object gate = new();
    private readonly List<SafeFileHandle> files = []; // from the reader's to the writer's
    private long written;
    private long read;
    private bool isComplete;
    private bool isDisposed;

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <summary>The number of bytes that were written.</summary>
    public override long Length => Volatile.Read(ref written);

    /// <inheritdoc/>
    public override long Position { get => read; set => throw new NotSupportedException(); }

    /// <summary>Is called on the reader's thread before that waits for bytes.</summary>
    public Action? BeforeWait { get; set; }

    /// <summary>Ends the stream behind the written bytes.</summary>
    public void Complete()
    {
        lock (gate)
        {
            isComplete = true;
            Monitor.PulseAll(gate);
        }
    }

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        lock (gate)
        {
            if (isDisposed) throw new OperationCanceledException();
            try
            {
                for (int count; !buffer.IsEmpty; buffer = buffer[count..], written += count)
                {
                    int at = (int)(written % FileBytes);
                    if (at == 0) files.Add(NamelessFile.Create());
                    count = Math.Min(buffer.Length, FileBytes - at);
                    RandomAccess.Write(files[^1], buffer[..count], at);
                }
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                throw new TransferException(
                    $"cannot buffer the source's data in {Path.GetTempPath()}: {failure.Message} Set TMPDIR to another directory");
            }

            Monitor.PulseAll(gate);
        }
    }

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        if (read == Length) BeforeWait?.Invoke();
        lock (gate)
        {
            while (read == written && !isComplete && !isDisposed) Monitor.Wait(gate);
            if (isDisposed) throw new OperationCanceledException();
            if (read == written || buffer.IsEmpty) return 0;
            int count = RandomAccess.Read(files[0], buffer, read % FileBytes);
            read += count;
            if (read % FileBytes != 0) return count;
            files[0].Dispose();
            files.RemoveAt(0);
            return count;
        }
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Flush()
    {
    }

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        lock (gate)
        {
            isDisposed = true;
            files.ForEach(static file => file.Dispose());
            Monitor.PulseAll(gate);
        }

        base.Dispose(disposing);
    }
}
