using Amazon.S3.Model;
using Amazon.Util;
using Gache.Replication.Archives.Objects;

namespace Gache.Cli.Archives.Stores;

/// <summary>Sends a small object with one request, and a large one in parts. It holds one part in memory.</summary>
internal sealed class S3Upload(S3Bucket bucket, string key) : IUpload
{
    /// <summary>Cloudflare R2 wants parts of one size. S3 takes 10,000 parts, so an object may have 156 GiB.</summary>
    private const int PartBytes = 16 << 20;

    private const string Right = "s3:PutObject";

    private readonly MemoryStream part = new();
    private readonly List<PartETag> parts = [];
    private string? uploadId; // of an unfinished upload in parts

    /// <inheritdoc/>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancel)
    {
        while (!bytes.IsEmpty)
        {
            if (part.Length == PartBytes) await SendPartAsync(cancel).ConfigureAwait(false);
            int count = Math.Min(bytes.Length, PartBytes - (int)part.Length);
            await part.WriteAsync(bytes[..count], cancel).ConfigureAwait(false);
            bytes = bytes[count..];
        }
    }

    /// <inheritdoc/>
    public async Task FinishAsync(CancellationToken cancel)
    {
        if (uploadId is null)
        {
            await SendWholeAsync(cancel).ConfigureAwait(false);
            return;
        }

        await SendPartAsync(cancel).ConfigureAwait(false);
        var request = new CompleteMultipartUploadRequest { BucketName = bucket.Name, Key = key, UploadId = uploadId, PartETags = parts };
        long work = (long)parts.Count << 18; // some servers copy all parts now
        await bucket.AskAsync(Right, key, work, (s3, limit) => s3.CompleteMultipartUploadAsync(request, limit), cancel)
            .ConfigureAwait(false);
        uploadId = null;
    }

    /// <summary>Lets the bucket drop the parts of an unfinished upload, if it can be reached.</summary>
    public async ValueTask DisposeAsync()
    {
        await part.DisposeAsync().ConfigureAwait(false);
        if (uploadId is null) return;
        using var soon = new CancellationTokenSource(TimeSpan.FromSeconds(3));
        Task abort =
            bucket.AskAsync("", key, 0, (s3, limit) => s3.AbortMultipartUploadAsync(bucket.Name, key, uploadId, limit), soon.Token);
        await abort.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private Task<PutObjectResponse> SendWholeAsync(CancellationToken cancel) => bucket.AskAsync(Right, key, part.Length, (s3, limit) =>
    {
        var request = new PutObjectRequest
        {
            BucketName = bucket.Name,
            Key = key,
            ContentType = "application/octet-stream",
            InputStream = Body(),
            MD5Digest = AWSSDKUtils.GenerateMD5ChecksumForStream(Body()),
            UseChunkEncoding = false,
            DisablePayloadSigning = S3Bucket.IsEncrypted(s3),
        };
        return s3.PutObjectAsync(request, limit);
    }, cancel);

    private async Task SendPartAsync(CancellationToken cancel)
    {
        uploadId ??= (await bucket.AskAsync(Right, key, 0, (s3, limit) => s3.InitiateMultipartUploadAsync(bucket.Name, key, limit), cancel)
            .ConfigureAwait(false)).UploadId;
        UploadPartResponse sent = await bucket.AskAsync(Right, key, part.Length, (s3, limit) =>
        {
            var request = new UploadPartRequest
            {
                BucketName = bucket.Name,
                Key = key,
                UploadId = uploadId,
                PartNumber = parts.Count + 1,
                PartSize = part.Length,
                InputStream = Body(),
                MD5Digest = AWSSDKUtils.GenerateMD5ChecksumForStream(Body()),
                UseChunkEncoding = false,
                DisablePayloadSigning = S3Bucket.IsEncrypted(s3),
            };
            return s3.UploadPartAsync(request, limit);
        }, cancel).ConfigureAwait(false);
        parts.Add(new PartETag(parts.Count + 1, sent.ETag));
        part.SetLength(0);
    }

    private MemoryStream Body() => new(part.GetBuffer(), 0, (int)part.Length, writable: false);
}
