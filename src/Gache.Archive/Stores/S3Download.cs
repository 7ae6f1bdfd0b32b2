using Amazon.S3.Model;
using Gache.Replication.Archives;

namespace Gache.Archive.Stores;

/// <summary>Reads an object. After a broken connection it asks for the rest of the same version, so a long restore goes on.</summary>
internal sealed class S3Download(S3Bucket bucket, string key) : Stream
{
    private const string Right = "s3:GetObject, or s3:ListBucket if the object does not exist";

    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(15);

    private GetObjectResponse? answer;
    private string? version;
    private long length;
    private long position;

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanSeek => true;

    /// <inheritdoc/>
    public override bool CanWrite => false;

    /// <inheritdoc/>
    public override long Length => length;

    /// <inheritdoc/>
    public override long Position
    {
        get => position;
        set
        {
            if (value != position) Disconnect();
            position = value;
        }
    }

    private string Address => $"s3://{bucket.Name}/{key}";

    /// <summary>Opens an object.</summary>
    /// <exception cref="ArchiveException">There is none, or the bucket failed. Reading fails in the same way.</exception>
    public static async Task<Stream> OpenAsync(S3Bucket bucket, string key, CancellationToken stop)
    {
        var download = new S3Download(bucket, key);
        GetObjectResponse first = download.answer = await download.AskAsync(stop).ConfigureAwait(false);
        (download.version, download.length) = (first.ETag, first.ContentLength);
        return download;
    }

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        for (S3Tries tries = default; position < length && !buffer.IsEmpty;)
        {
            Stream body = (answer ??= await AskAsync(cancellationToken).ConfigureAwait(false)).ResponseStream;
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(LongestSilence);
            try
            {
                int count = await body.ReadAtLeastAsync(buffer, 1, throwOnEndOfStream: true, limit.Token).ConfigureAwait(false);
                position += count;
                return count;
            }
            catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
            {
                Disconnect();
                var broken = new ArchiveException(ArchiveFault.Unavailable, $"the download of {Address} was "
                    + $"interrupted: {failure.Message}");
                tries = await bucket.PauseAsync(tries, broken, isOfLongUpload: false, cancellationToken).ConfigureAwait(false);
            }
        }

        return 0;
    }

    /// <inheritdoc/>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => ReadAsync(buffer, offset, count, default).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) =>
        Position = offset + origin switch { SeekOrigin.Current => position, SeekOrigin.End => length, _ => 0 };

    /// <inheritdoc/>
    public override void Flush() { }

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        answer?.Dispose();
        base.Dispose(disposing);
    }

    private async Task<GetObjectResponse> AskAsync(CancellationToken stop)
    {
        var request = new GetObjectRequest { BucketName = bucket.Name, Key = key };
        if (position > 0) request.ByteRange = new ByteRange(position, length - 1);
        GetObjectResponse next = await bucket.AskAsync(new(Right, key), (s3, limit) => s3.GetObjectAsync(request, limit), stop)
            .ConfigureAwait(false);
        if (length == 0 || (next.ETag == version && next.ContentLength == length - position)) return next;
        next.Dispose();
        throw new ArchiveException(ArchiveFault.Refused, $"{Address} was replaced while it was read: try again");
    }

    private void Disconnect()
    {
        answer?.Dispose();
        answer = null;
    }
}
