using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net.Security;

namespace Gache.Primitives.Pipes;

/// <summary>The stream below the <see cref="SslStream"/> of a <see cref="TlsPipe"/>. Only the handshake uses its async methods.</summary>
/// <remarks>
/// No read goes beyond the end of a record. So <see cref="SslStream"/> never keeps a record for later, not even a request that arrives
/// together with the end of the handshake. It has no way to tell us of such a record, and the client would wait for ever.
/// </remarks>
internal sealed class TlsRecords(IDuplexPipe connection, PipeScheduler handshakeThreads) : SequentialStream(FileAccess.ReadWrite)
{
    /// <summary>The most bytes of a record. TLS 1.2 allows 2 KiB beside the data.</summary>
    public const int MaxBytes = HeadBytes + (18 * 1024);

    private const int HeadBytes = 5; // type, version (2 bytes), length (2 bytes)

    private ReadOnlySequence<byte> offered; // the unread part of the record that is being decrypted
    private int decryptingThread;
    private int unreadBytes; // of the handshake's present record

    /// <summary>True once the last record is being written. Nobody waits until the client has read it.</summary>
    public bool IsClosing { get; set; }

    /// <summary>Returns the length of the first record, or 0 if it is not complete.</summary>
    /// <exception cref="IOException">The record is too long.</exception>
    public static int LengthOfFirst(in ReadOnlySequence<byte> bytes)
    {
        if (bytes.Length < HeadBytes) return 0;
        ReadOnlySpan<byte> head = bytes.FirstSpan;
        if (head.Length < HeadBytes) head = bytes.Slice(0, HeadBytes).ToArray();
        int length = HeadBytes + BinaryPrimitives.ReadUInt16BigEndian(head[3..]);
        if (length > MaxBytes) throw new IOException("the client has sent bytes that are not a TLS record");
        return length <= bytes.Length ? length : 0;
    }

    /// <summary>Continues the calling method on the threads that compute handshakes.</summary>
    public HandOver ToHandshakeThreads() => new(resume => handshakeThreads.Schedule(static action => ((Action)action!)(), resume));

    /// <summary>Decrypts one record into a buffer of <see cref="MaxBytes"/>.</summary>
    /// <returns>The number of bytes, which is 0 for a record without data, such as a key update. Null if it ends the connection.</returns>
    public int? Decrypt(SslStream tls, in ReadOnlySequence<byte> record, byte[] plain)
    {
        (offered, decryptingThread) = (record, Environment.CurrentManagedThreadId);
        try
        {
            return tls.Read(plain, 0, plain.Length) is > 0 and int count ? count : null;
        }
        catch (NoRecordException)
        {
            return 0;
        }
        finally
        {
            (offered, decryptingThread) = (default, 0);
        }
    }

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        if (offered.IsEmpty) throw new NoRecordException();
        if (buffer.IsEmpty) return 0;
        int count = (int)Math.Min(buffer.Length, offered.Length);
        offered.Slice(0, count).CopyTo(buffer);
        offered = offered.Slice(count);
        return count;
    }

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        // The output belongs to the writer, which may be using it on another thread.
        if (decryptingThread == Environment.CurrentManagedThreadId) throw new IOException("the client has begun a second TLS handshake");
        connection.Output.Write(buffer);
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        PipeReader input = connection.Input;
        while (true)
        {
            if (!input.TryRead(out ReadResult read))
            {
                read = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
                await ToHandshakeThreads();
            }

            if (unreadBytes == 0) unreadBytes = LengthOfFirst(read.Buffer);
            if (unreadBytes > 0 || read.IsCompleted)
            {
                int count = Math.Min(buffer.Length, unreadBytes);
                read.Buffer.Slice(0, count).CopyTo(buffer.Span);
                input.AdvanceTo(read.Buffer.GetPosition(count));
                unreadBytes -= count;
                return count;
            }

            input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    /// <inheritdoc/>
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (IsClosing) Write(buffer.Span);
        else await connection.Output.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Ends a read as a socket's timeout would, which leaves <see cref="SslStream"/> intact. No bytes would end it.</summary>
    private sealed class NoRecordException : IOException;
}
