using Amazon.S3;
using Amazon.S3.Model;
using Amazon.Util;
using Gache.Archive.Objects;
using Gache.Replication.Archives;

namespace Gache.Archive.Stores;

/// <summary>Sends a small object with one request, and a large one in parts. It holds one part in memory.</summary>
internal sealed class S3Upload(S3Bucket bucket, string key) : IUpload
{
    /// <summary>Cloudflare R2 wants parts of one size. S3 takes 10,000 parts, so an object may have 156 GiB.</summary>
    private const int PartBytes = 16 << 20;

    private const string Right = "s3:PutObject";

    /// <summary>The beginning of a backup has its cluster and its date, so it tells the backup from an earlier one.</summary>
    private const int HeadBytes = 4096;

    /// <summary>Amazon allows itself minutes to join the parts.</summary>
    private static readonly TimeSpan TimeToJoin = TimeSpan.FromMinutes(2);

    private readonly MemoryStream part = new();
    private readonly List<PartETag> parts = [];
    private string? uploadId; // of an unfinished upload in parts
    private byte[] head = [];
    private long sentBytes;

    private S3Request OfBody => new(Right, key, S3Bucket.TimeFor(part.Length), IsOfLongUpload: uploadId is not null);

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
        TimeSpan work = TimeToJoin + TimeSpan.FromSeconds(2 * parts.Count); // some servers copy all parts now
        await bucket.AskAsync(new(Right, key, work, IsOfLongUpload: true), (s3, limit) => JoinAsync(s3, request, limit), cancel)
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
            bucket.AskAsync(new("", key), (s3, limit) => s3.AbortMultipartUploadAsync(bucket.Name, key, uploadId, limit), soon.Token);
        await abort.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>If the answer to an earlier try was lost, the upload is gone, and the object is there or about to appear.</summary>
    private async Task<bool> JoinAsync(IAmazonS3 s3, CompleteMultipartUploadRequest request, CancellationToken limit)
    {
        try
        {
            await s3.CompleteMultipartUploadAsync(request, limit).ConfigureAwait(false);
            return true;
        }
        catch (AmazonS3Exception gone) when (gone.ErrorCode == "NoSuchUpload")
        {
            return await IsStoredAsync(s3, limit).ConfigureAwait(false) ? true : throw new ArchiveException(
                ArchiveFault.Unavailable,
                $"the bucket {bucket.Name} has dropped the multipart upload of {key}, and does not have the complete object");
        }
    }

    private async Task<bool> IsStoredAsync(IAmazonS3 s3, CancellationToken limit)
    {
        try
        {
            using GetObjectResponse stored = await s3.GetObjectAsync(bucket.Name, key, limit).ConfigureAwait(false);
            if (stored.ContentLength != sentBytes) return false;
            byte[] found = new byte[head.Length];
            await stored.ResponseStream.ReadExactlyAsync(found, limit).ConfigureAwait(false);
            return found.AsSpan().SequenceEqual(head);
        }
        catch (AmazonS3Exception missing) when (missing.ErrorCode == "NoSuchKey")
        {
            return false;
        }
    }

    private Task<PutObjectResponse> SendWholeAsync(CancellationToken cancel) => bucket.AskAsync(OfBody, (s3, limit) =>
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
        if (uploadId is null) head = part.GetBuffer()[..HeadBytes];
        uploadId ??= (await bucket
            .AskAsync(new(Right, key), (s3, limit) => s3.InitiateMultipartUploadAsync(bucket.Name, key, limit), cancel)
            .ConfigureAwait(false)).UploadId;
        UploadPartResponse sent = await bucket.AskAsync(OfBody, (s3, limit) =>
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
        sentBytes += part.Length;
        part.SetLength(0);
    }

    private MemoryStream Body() => new(part.GetBuffer(), 0, (int)part.Length, writable: false);
}
