using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Gache.Replication.Archives;

namespace Gache.Archive.Stores;

/// <summary>Sends requests to a bucket, retries them, and explains their failures.</summary>
/// <param name="service">The server.</param>
/// <param name="name">The bucket's name.</param>
/// <param name="tell">Shows a line to the operator.</param>
internal sealed class S3Bucket(S3Service service, string name, Action<string> tell)
{
    private const int QuickTries = 4;
    private const int MaxDoublings = 4;
    private const int LeastBytesASecond = 128 << 10;
    private const int MaxReasonLength = 600;

    /// <summary>The time for the first try of a small request; it doubles with each. The library would wait for ever.</summary>
    private static readonly TimeSpan FirstTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryFor = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan TellEvery = TimeSpan.FromSeconds(30);

    private readonly Lock gate = new();
    private long? troubleToldAt; // null while all is well

    /// <summary>The bucket's name.</summary>
    public string Name => name;

    /// <summary>True if the caller repeats all its work after a failure, as an archiver does. Only long uploads wait then.</summary>
    public bool FailsQuickly { get; init; }

    /// <summary>True if TLS protects the bodies. They then go unsigned, as Cloudflare R2 demands.</summary>
    public static bool IsEncrypted(IAmazonS3 s3) => s3.Config.ServiceURL?.StartsWith("http:", StringComparison.OrdinalIgnoreCase) != true;

    /// <summary>Returns the time that a body needs on a slow line.</summary>
    public static TimeSpan TimeFor(long bytes) => TimeSpan.FromSeconds(bytes / LeastBytesASecond);

    /// <summary>Shows a line to the operator.</summary>
    public void Tell(string line)
    {
        lock (gate) tell(line);
    }

    /// <summary>Sends a request, and repeats it after a passing fault.</summary>
    /// <exception cref="ArchiveException">It failed.</exception>
    public async Task<T> AskAsync<T>(S3Request request, Func<IAmazonS3, CancellationToken, Task<T>> send, CancellationToken stop)
    {
        for (S3Tries tries = default; ;)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
            bool wasByHost = service.WantsBucketInHost;
            try
            {
                IAmazonS3 client = service.Client;
                limit.CancelAfter((FirstTimeout * (1 << Math.Min(tries.Failed, MaxDoublings))) + request.ExtraTime);
                T answer = await send(client, limit.Token).WaitAsync(limit.Token).ConfigureAwait(false);
                NoteSuccess(tries);
                return answer;
            }
            catch (AmazonS3Exception refusal) when (!wasByHost && IsAboutPathStyle(refusal))
            {
                service.WantsBucketInHost = true;
            }
            catch (Exception failure) // the library's exceptions have no common base
            {
                stop.ThrowIfCancellationRequested();
                tries = await PauseAsync(tries, Explain(failure, request), request.IsOfLongUpload, stop).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits for the next try after a failure, and returns the tries with that failure.</summary>
    /// <exception cref="ArchiveException">No further try is due.</exception>
    public async Task<S3Tries> PauseAsync(S3Tries before, ArchiveException failure, bool isOfLongUpload, CancellationToken stop)
    {
        TimeProvider time = service.Time;
        var tries = new S3Tries(before.Failed + 1, before.Failed == 0 ? time.GetTimestamp() : before.FirstFailedAt);
        bool waitsLong = service.HasWorked && (isOfLongUpload || !FailsQuickly);
        if (failure.Fault != ArchiveFault.Unavailable || (!waitsLong && tries.Failed >= QuickTries)) throw failure;
        TimeSpan left = RetryFor - time.GetElapsedTime(tries.FirstFailedAt);
        if (left <= TimeSpan.Zero) throw new ArchiveException(failure.Fault, $"gave up after 5 minutes: {failure.Message}");
        lock (gate)
        {
            bool isNews = troubleToldAt is not { } told || time.GetElapsedTime(told) >= TellEvery;
            if (waitsLong && tries.Failed > 1 && isNews)
            {
                troubleToldAt = time.GetTimestamp();
                tell(FormattableString.Invariant($"retrying for up to {Math.Ceiling(left.TotalMinutes)} min: {failure.Message}"));
            }
        }

        await Task.Delay(FirstPause * (1 << Math.Min(before.Failed, MaxDoublings)), time, stop).ConfigureAwait(false);
        return tries;
    }

    /// <summary>These are the codes of Alibaba's OSS, Tencent's COS, Huawei's OBS and Volcengine's TOS.</summary>
    private static bool IsAboutPathStyle(AmazonS3Exception refusal) => refusal.ErrorCode
        is "SecondLevelDomainForbidden" or "PathStyleDomainForbidden" or "VirtualHostDomainRequired" or "InvalidPathAccess";

    private static bool IsPassing(AmazonServiceException failure) =>
        (int)failure.StatusCode is (< 300 or 408 or 409 or 429 or >= 500) and not 501
        || failure.ErrorCode is "RequestTimeout" or "IncompleteBody" or "BadDigest" or "SlowDown";

    /// <summary>Returns the status, and the bucket's own words. Without a body, the library makes up a text that says nothing.</summary>
    private static string Quote(AmazonServiceException failure)
    {
        string status = FormattableString.Invariant($"HTTP {(int)failure.StatusCode} {failure.ErrorCode}").TrimEnd();
        string reason = failure.Message.ReplaceLineEndings(" ").Trim().TrimEnd('.');
        bool isMadeUp = reason.Length == 0 || reason.StartsWith("Error making request with", StringComparison.Ordinal);
        return isMadeUp ? status : $"{status}: {reason[..Math.Min(reason.Length, MaxReasonLength)]}";
    }

    private void NoteSuccess(S3Tries tries)
    {
        service.HasWorked = true;
        lock (gate)
        {
            if (tries.Failed < 2 || troubleToldAt is null) return;
            troubleToldAt = null;
            tell($"the bucket {name} answers again");
        }
    }

    private ArchiveException Explain(Exception failure, S3Request request)
    {
        string address = $"s3://{name}/{request.Key}";
        return failure switch
        {
            ArchiveException explained => explained,
            AmazonS3Exception { ErrorCode: "NoSuchKey" } => new(ArchiveFault.Missing, $"{address} does not exist"),
            AmazonS3Exception { ErrorCode: "NoSuchBucket" } =>
                new(ArchiveFault.Refused, $"the bucket {name} does not exist: create it, or check AWS_ENDPOINT_URL"),
            AmazonServiceException { StatusCode: not 0 } passing when IsPassing(passing) =>
                new(ArchiveFault.Unavailable, $"the bucket {name} answers with {Quote(passing)}"),
            AmazonServiceException { StatusCode: HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized } denied => new(
                ArchiveFault.Refused,
                $"access to {address} is denied ({Quote(denied)}). "
                + $"Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and the permission {request.Right}"),
            AmazonServiceException { StatusCode: not 0 } refusal => new(
                ArchiveFault.Refused,
                $"the request for {address} was refused ({Quote(refusal)}). "
                + "Check the AWS_ variables, such as AWS_REGION and AWS_S3_ADDRESSING_STYLE"),
            AmazonClientException or InvalidOperationException or ArgumentException when !service.HasWorked => new(
                ArchiveFault.Refused,
                $"cannot send requests to the bucket {name}. Are AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY set? "
                + failure.Message.Split('\n')[0]),
            OperationCanceledException or TimeoutException => new(ArchiveFault.Unavailable, $"the bucket {name} does not answer in time"),
            _ => new(ArchiveFault.Unavailable, $"the bucket {name} cannot be reached: {failure.GetBaseException().Message}"),
        };
    }
}

/// <summary>Describes a request to a bucket.</summary>
/// <param name="Right">The permission that it needs, for the message.</param>
/// <param name="Key">Its object or prefix, for the message.</param>
/// <param name="ExtraTime">The time that it may take longer than a small request.</param>
/// <param name="IsOfLongUpload">True if its failure would waste the parts before it.</param>
internal readonly record struct S3Request(string Right, string Key, TimeSpan ExtraTime = default, bool IsOfLongUpload = false);

/// <summary>The failed tries of one request.</summary>
/// <param name="Failed">Their number.</param>
/// <param name="FirstFailedAt">The timestamp at which the first one failed.</param>
internal readonly record struct S3Tries(int Failed, long FirstFailedAt);
