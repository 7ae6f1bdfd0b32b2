using System.Net;
using System.Text;
using Amazon.Runtime;
using Amazon.S3;
using Gache.Archive.Objects;
using Gache.Archive.Stores;
using Gache.Replication.Archives;
using Xunit;

namespace Gache.Archive.Tests;

/// <summary>The real S3 library gets canned answers in place of a network, and each pause ends at once.</summary>
public sealed class BucketTests
{
    private readonly List<string> told = [];
    private readonly InstantClock clock = new();
    private Func<HttpRequestMessage, HttpResponseMessage> answer = static _ => new(HttpStatusCode.NoContent);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(503, "SlowDown")]
    [InlineData(502, "")]
    [InlineData(400, "RequestTimeout")]
    public async Task After_a_request_has_worked_a_fault_is_retried_for_five_minutes(int status, string code)
    {
        S3Store store = Open();
        await store.DeleteAsync("a", Cancel);
        answer = _ => clock.Passed < TimeSpan.FromMinutes(4) ? Error(status, code) : new(HttpStatusCode.NoContent);

        await store.DeleteAsync("a", Cancel);

        Assert.StartsWith($"retrying for up to 5 min: the bucket bucket answers with HTTP {status}", told[0], StringComparison.Ordinal);
        Assert.Equal((9, "the bucket bucket answers again"), (told.Count, told[^1]));
        answer = _ => Error(status, code);
        Assert.StartsWith("gave up after 5 minutes", (await FailAsync(store)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_request_and_that_of_an_archiver_fail_within_seconds(bool isArchiver)
    {
        S3Store store = Open(failsQuickly: isArchiver);
        if (isArchiver) await store.DeleteAsync("a", Cancel);
        answer = static _ => Error(503, "SlowDown");

        Assert.Equal(ArchiveFault.Unavailable, (await FailAsync(store)).Fault);
        Assert.InRange(clock.Passed.TotalSeconds, 1, 3);
    }

    [Theory]
    [InlineData(403)]
    [InlineData(400)]
    [InlineData(413)]
    public async Task A_refusal_is_not_retried_and_has_the_words_of_the_bucket(int status)
    {
        S3Store store = Open();
        await store.DeleteAsync("a", Cancel);
        answer = _ => Error(status, "Denied", "This user lacks kms:GenerateDataKey.");

        Assert.Contains($"HTTP {status} Denied: This user lacks kms:Gen", (await FailAsync(store)).Message, StringComparison.Ordinal);
        Assert.Equal(TimeSpan.Zero, clock.Passed);
    }

    [Theory]
    [InlineData("")]
    [InlineData("<Contents><Key>shop/backup-2</Key></Contents>")]
    public async Task A_denied_object_is_missing_if_the_listing_of_its_name_lacks_it(string listed)
    {
        DenyAllButListing(listed);

        Assert.Null(await Open().OpenAsync("backup", Cancel));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("<Contents><Key>shop/backup</Key></Contents>")]
    [InlineData("<IsTruncated>true</IsTruncated>")]
    public async Task A_denied_object_that_may_exist_is_an_error_that_names_both_permissions(string? listed)
    {
        DenyAllButListing(listed);

        ArchiveException denial = await Assert.ThrowsAsync<ArchiveException>(() => Open().OpenAsync("backup", Cancel));

        Assert.EndsWith("s3:GetObject, or s3:ListBucket if the object does not exist", denial.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_name_moves_into_the_host_if_the_bucket_asks_and_delete_markers_are_reported_once()
    {
        answer = static request => request.RequestUri!.Host == "bucket.localhost"
            ? new(HttpStatusCode.NoContent) { Headers = { { "x-amz-delete-marker", "true" } } }
            : Error(403, "PathStyleDomainForbidden");
        S3Store store = Open();

        await store.DeleteAsync("a", Cancel);
        await store.DeleteAsync("b", Cancel);

        Assert.Contains("NoncurrentVersionExpiration", Assert.Single(told), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lost_answer_to_the_last_request_counts_only_if_the_object_is_the_new_one(bool isStored)
    {
        byte[] bytes = new byte[(16 << 20) + 1], old = new byte[bytes.Length];
        (bytes[20], int joins) = (1, 0);
        answer = request => (request.Method.Method, request.RequestUri!.Query.Contains("uploads", StringComparison.Ordinal)) switch
        {
            ("POST", true) => Xml(200, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"),
            ("POST", _) => joins++ == 0 ? Error(504, "") : Error(404, "NoSuchUpload"),
            ("GET", _) => new(HttpStatusCode.OK) { Content = new ByteArrayContent(isStored ? bytes : old) },
            _ => new(HttpStatusCode.OK) { Headers = { ETag = new("\"0-1\"") } },
        };
        await using IUpload upload = Open().Create("backup");
        await upload.WriteAsync(bytes, Cancel);

        Exception? failure = await Record.ExceptionAsync(() => upload.FinishAsync(Cancel));

        Assert.Equal(isStored ? null : typeof(ArchiveException), failure?.GetType());
    }

    [Theory]
    [InlineData(655_360, 9_999, true)]
    [InlineData(655_360, 10_000, false)]
    [InlineData(40, 19, true)]
    [InlineData(999, 1_000_000, false)]
    [InlineData(0, 0, false)]
    public void A_folder_leaves_inodes_to_a_node(ulong total, ulong free, bool refuses) =>
        Assert.Equal(refuses, FolderStore.LacksInodes(total, free));

    private static Task<ArchiveException> FailAsync(S3Store store) =>
        Assert.ThrowsAsync<ArchiveException>(() => store.DeleteAsync("a", Cancel));

    private static HttpResponseMessage Error(int status, string code, string text = "") =>
        Xml(status, code.Length == 0 ? "" : $"<Error><Code>{code}</Code><Message>{text}</Message></Error>");

    private static HttpResponseMessage Xml(int status, string text) =>
        new((HttpStatusCode)status) { Content = new StringContent(text, Encoding.UTF8, "application/xml") };

    private void DenyAllButListing(string? listed) => answer = request =>
        listed is not null && request.RequestUri!.Query.Contains("prefix=shop%2Fbackup", StringComparison.Ordinal)
            ? Xml(200, $"<ListBucketResult>{listed}</ListBucketResult>")
            : Error(403, "AccessDenied");

    private S3Store Open(bool failsQuickly = false)
    {
        var service = new S3Service(Connect, clock);
        return new S3Store(new S3Bucket(service, "bucket", told.Add) { FailsQuickly = failsQuickly }, "shop");

        AmazonS3Client Connect(bool byHost) => new(new BasicAWSCredentials("tester", "not-a-secret"), new AmazonS3Config
        {
            ServiceURL = "https://localhost:1",
            AuthenticationRegion = "us-east-1",
            ForcePathStyle = !byHost,
            MaxErrorRetry = 0,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            HttpClientFactory = new CannedClients(this),
        });
    }

    private sealed class CannedClients(BucketTests test) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => new(new CannedHandler(test));

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;
    }

    private sealed class CannedHandler(BucketTests test) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            HttpResponseMessage response = test.answer(request);
            _ = response.Content.Headers.ContentLength; // this computes the header
            return Task.FromResult(response);
        }
    }

    private sealed class InstantClock : TimeProvider
    {
        public TimeSpan Passed { get; private set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Passed.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Passed += dueTime;
            return System.CreateTimer(callback, state, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }
    }
}
