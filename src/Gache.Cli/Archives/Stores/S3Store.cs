using System.Runtime.CompilerServices;
using Amazon.S3.Model;
using Gache.Cli.Backups;
using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Archives.Objects;
using Gache.Server.Hosting;

namespace Gache.Cli.Archives.Stores;

/// <summary>Keeps objects below a path in a bucket. The empty name is the object that has the path itself as its key.</summary>
internal sealed class S3Store(S3Bucket bucket, string path) : IObjectStore
{
    private const string Scheme = "s3://";

    private readonly string prefix = path.Length > 0 ? path + "/" : "";

    /// <summary>True if the address has only a bucket.</summary>
    public bool IsBucket => path.Length == 0;

    /// <summary>Returns true if a user's text is meant as the address of a bucket.</summary>
    public static bool IsAddress(string text) => TypedText.Clean(text).StartsWith(Scheme, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the store of <c>s3://BUCKET/PATH</c>; null for the name of a file or a folder.</summary>
    /// <exception cref="BackupFailedException">
    /// The text is another kind of address. It must not become a folder on this machine.
    /// </exception>
    public static S3Store? Parse(string text)
    {
        if (IsAddress(text) && TypedText.Clean(text)[Scheme.Length..].Split('/', 2) is [{ Length: > 0 } name, .. var rest])
            return new S3Store(new S3Bucket(name), rest is [var path] ? path.Trim('/') : "");
        bool isAddress = text.Contains("://", StringComparison.Ordinal) || text.StartsWith("s3:", StringComparison.OrdinalIgnoreCase);
        return !isAddress ? null : throw new BackupFailedException(
            ServerExitCode.Usage, "a bucket is named as s3://BUCKET/PATH. A server other than Amazon's goes into AWS_ENDPOINT_URL");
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
            ListObjectsV2Response page = await bucket
                .AskAsync("s3:ListBucket", request.Prefix, 0, (s3, limit) => s3.ListObjectsV2Async(request, limit), cancel)
                .ConfigureAwait(false);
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
    }

    /// <inheritdoc/>
    public IUpload Create(string name) => new S3Upload(bucket, KeyOf(name));

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancel) =>
        bucket.AskAsync("s3:DeleteObject", KeyOf(name), 0, (s3, limit) => s3.DeleteObjectAsync(bucket.Name, KeyOf(name), limit), cancel);

    private string KeyOf(string name) => name.Length > 0 ? prefix + name : path;
}
