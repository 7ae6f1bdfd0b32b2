using System.Runtime.CompilerServices;
using Amazon.S3.Model;
using Gache.Archive.Objects;
using Gache.Primitives;
using Gache.Replication.Archives;

namespace Gache.Archive.Stores;

/// <summary>Keeps objects below a path in a bucket. The empty name is the object that has the path itself as its key.</summary>
internal sealed class S3Store(S3Bucket bucket, string path) : IObjectStore
{
    private const string Scheme = "s3://";

    private const string KeepsVersions =
        "warning: the bucket keeps versions of deleted objects, so --keep frees no space and listings become slow. "
        + "Make sure that the bucket has a lifecycle rule with NoncurrentVersionExpiration and ExpiredObjectDeleteMarker";

    /// <summary>A listing may have to pass many delete markers.</summary>
    private static readonly TimeSpan TimeToList = TimeSpan.FromSeconds(7);

    private readonly string prefix = path.Length > 0 ? path + "/" : "";
    private bool hasVersions;

    /// <summary>True if the address has only a bucket.</summary>
    public bool IsBucket => path.Length == 0;

    /// <summary>Returns true if a user's text is meant as the address of a bucket.</summary>
    public static bool IsAddress(string text) => TypedText.Clean(text).StartsWith(Scheme, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the store of <c>s3://BUCKET/PATH</c>; null for the name of a file or a folder.</summary>
    /// <param name="text">The user's text.</param>
    /// <param name="tell">Shows a line, such as that a request is retried.</param>
    /// <param name="failsQuickly">See <see cref="S3Bucket.FailsQuickly"/>.</param>
    /// <exception cref="BackupFailedException">
    /// The text is another kind of address. It must not become a folder on this machine.
    /// </exception>
    public static S3Store? Parse(string text, Action<string> tell, bool failsQuickly = false)
    {
        if (IsAddress(text) && TypedText.Clean(text)[Scheme.Length..].Split('/', 2) is [{ Length: > 0 } name, .. var rest])
        {
            var bucket = new S3Bucket(S3Service.OfProcess, name, line => tell(Printable.Line(line))) { FailsQuickly = failsQuickly };
            return new S3Store(bucket, rest is [var path] ? path.Trim('/') : "");
        }

        bool isAddress = text.Contains("://", StringComparison.Ordinal) || text.StartsWith("s3:", StringComparison.OrdinalIgnoreCase);
        return !isAddress ? null : throw new BackupFailedException(
            ToolExitCode.Usage,
            "the address of a bucket must have the form s3://BUCKET/PATH. For a server other than Amazon's, set AWS_ENDPOINT_URL");
    }

    /// <inheritdoc/>
    public string AddressOf(string name) => $"{Scheme}{bucket.Name}/{KeyOf(name)}";

    /// <inheritdoc/>
    public async IAsyncEnumerable<string> ListAsync(string folder, string after, [EnumeratorCancellation] CancellationToken cancel)
    {
        var request = new ListObjectsV2Request { BucketName = bucket.Name, Prefix = prefix + folder, Delimiter = "/" };
        if (after.Length > 0) request.StartAfter = request.Prefix + after;
        do
        {
            ListObjectsV2Response page = await ListPageAsync(request, cancel).ConfigureAwait(false);
            IEnumerable<string> keys = (page.S3Objects ?? []).Select(static one => one.Key).Concat(page.CommonPrefixes ?? []);
            foreach (string key in keys.Order(StringComparer.Ordinal))
                if (string.CompareOrdinal(key, request.Prefix + after) > 0) yield return key[request.Prefix.Length..];

            (request.StartAfter, request.ContinuationToken) = (null, page.IsTruncated == true ? page.NextContinuationToken : null);
        }
        while (request.ContinuationToken is not null);
    }

    /// <inheritdoc/>
    public async Task<Stream?> OpenAsync(string name, CancellationToken cancel)
    {
        try
        {
            return KeyOf(name) is { Length: > 0 } key ? await S3Download.OpenAsync(bucket, key, cancel).ConfigureAwait(false) : null;
        }
        catch (ArchiveException failure) when (failure.Fault == ArchiveFault.Missing)
        {
            return null;
        }
        catch (ArchiveException failure) when (failure.Fault == ArchiveFault.Refused)
        {
            // S3 answers 403 for a missing object unless the caller may list the whole bucket. Many may list only their own path.
            if (await IsListedAsMissingAsync(KeyOf(name), cancel).ConfigureAwait(false)) return null;
            throw;
        }
    }

    /// <inheritdoc/>
    public IUpload Create(string name) => new S3Upload(bucket, KeyOf(name));

    /// <inheritdoc/>
    public async Task DeleteAsync(string name, CancellationToken cancel)
    {
        DeleteObjectResponse deleted = await bucket
            .AskAsync(new("s3:DeleteObject", KeyOf(name)), (s3, limit) => s3.DeleteObjectAsync(bucket.Name, KeyOf(name), limit), cancel)
            .ConfigureAwait(false);
        bool leavesMarker = string.Equals(deleted.DeleteMarker, "true", StringComparison.OrdinalIgnoreCase);
        if (leavesMarker && !Interlocked.Exchange(ref hasVersions, true)) bucket.Tell(KeepsVersions);
    }

    /// <summary>Returns true if a listing proves that there is no such object. A refused listing proves nothing.</summary>
    private async Task<bool> IsListedAsMissingAsync(string key, CancellationToken cancel)
    {
        try
        {
            // A key is the first of all keys that begin with it.
            var request = new ListObjectsV2Request { BucketName = bucket.Name, Prefix = key, MaxKeys = 1 };
            ListObjectsV2Response page = await ListPageAsync(request, cancel).ConfigureAwait(false);
            return page.S3Objects is [var first, ..] ? first.Key != key : page.IsTruncated != true;
        }
        catch (ArchiveException failure) when (failure.Fault == ArchiveFault.Refused)
        {
            return false;
        }
    }

    private Task<ListObjectsV2Response> ListPageAsync(ListObjectsV2Request request, CancellationToken cancel) =>
        bucket.AskAsync(new("s3:ListBucket", request.Prefix, TimeToList), (s3, limit) => s3.ListObjectsV2Async(request, limit), cancel);

    private string KeyOf(string name) => name.Length > 0 ? prefix + name : path;
}
