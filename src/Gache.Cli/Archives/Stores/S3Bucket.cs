using System.Net;
using Amazon;
using Amazon.Runtime;
using Amazon.RuntimeDependencies;
using Amazon.S3;
using Amazon.SecurityToken;
using Gache.Primitives;
using Gache.Replication.Archives;

namespace Gache.Cli.Archives.Stores;

/// <summary>Sends requests to a bucket, with the settings of the usual <c>AWS_</c> variables and files.</summary>
/// <param name="name">The bucket's name.</param>
internal sealed class S3Bucket(string name)
{
    private const int MaxTries = 4;
    private const int LeastBytesASecond = 128 << 10;

    /// <summary>The time for the first try of a small request; it doubles with each. The library would wait for ever.</summary>
    private static readonly TimeSpan FirstTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);

    /// <summary>It lives as long as the process, and renews the credentials of a role.</summary>
    private static readonly Lazy<AmazonS3Client> Client = new(Connect, LazyThreadSafetyMode.PublicationOnly);

    /// <summary>The bucket's name.</summary>
    public string Name => name;

    /// <summary>True if TLS protects the bodies. They then go unsigned, as Cloudflare R2 demands.</summary>
    public static bool IsEncrypted(IAmazonS3 s3) => s3.Config.ServiceURL?.StartsWith("http:", StringComparison.OrdinalIgnoreCase) != true;

    /// <summary>Sends a request, and repeats it after a passing fault.</summary>
    /// <param name="right">The right that it needs, for the message.</param>
    /// <param name="key">Its object or prefix, for the message.</param>
    /// <param name="bytes">The length of its body.</param>
    /// <param name="send">Sends it.</param>
    /// <param name="stop">Stops it.</param>
    /// <exception cref="ArchiveException">It failed.</exception>
    public async Task<T> AskAsync<T>(
        string right, string key, long bytes, Func<IAmazonS3, CancellationToken, Task<T>> send, CancellationToken stop)
    {
        for (int tried = 0; ; tried++)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
            try
            {
                AmazonS3Client client = Client.Value;
                limit.CancelAfter((FirstTimeout * (1 << tried)) + TimeSpan.FromSeconds(bytes / LeastBytesASecond));
                return await send(client, limit.Token).WaitAsync(limit.Token).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is not ArchiveException) // the library's exceptions have no common base
            {
                stop.ThrowIfCancellationRequested();
                ArchiveException explained = Explain(failure, right, $"s3://{name}/{key}");
                if (explained.Fault != ArchiveFault.Unavailable || tried + 1 == MaxTries) throw explained;
            }

            await Task.Delay(FirstPause * (1 << tried), stop).ConfigureAwait(false);
        }
    }

    private static AmazonS3Client Connect()
    {
        // A file of variables often brings quotes or Windows line ends along.
        foreach (string variable in Environment.GetEnvironmentVariables().Keys.OfType<string>())
        {
            if (!variable.StartsWith("AWS_", StringComparison.Ordinal)) continue;
            string value = TypedText.Clean(Environment.GetEnvironmentVariable(variable)!);
            Environment.SetEnvironmentVariable(variable, value.Length > 0 ? value : null);
        }

        string? endpoint = First("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"), region = First("AWS_REGION", "AWS_DEFAULT_REGION");
        var config = new AmazonS3Config
        {
            MaxErrorRetry = 1, // for what only the library can mend, such as a wrong clock

            // Many servers other than Amazon's do not know its newer checksums. Each request has an MD5, and each object its own sums.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if ((endpoint ?? config.ServiceURL) is { } url)
        {
            if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? parsed) || parsed.Scheme is not ("http" or "https"))
                throw new ArchiveException(ArchiveFault.Refused, $"AWS_ENDPOINT_URL is {url}, but must begin with https:// or http://");
            (config.ServiceURL, config.ForcePathStyle, config.AuthenticationRegion) = (url, true, region ?? "us-east-1");
        }
        else
        {
            config.RegionEndpoint =
                region is null ? config.RegionEndpoint ?? RegionEndpoint.USEast1 : RegionEndpoint.GetBySystemName(region);
        }

        // The library would find this client by reflection, which native code lacks. A pod's role in EKS needs it.
        GlobalRuntimeDependencyRegistry.Instance.RegisterSecurityTokenServiceClient(static context => new AmazonSecurityTokenServiceClient(
            new AnonymousAWSCredentials(), context.SecurityTokenServiceClientContextData.Region ?? RegionEndpoint.USEast1));
        return new AmazonS3Client(config);

        static string? First(params string[] names) => names.Select(Environment.GetEnvironmentVariable).OfType<string>().FirstOrDefault();
    }

    private ArchiveException Explain(Exception failure, string right, string address) => failure switch
    {
        AmazonS3Exception { ErrorCode: "NoSuchKey" } => new(ArchiveFault.Missing, $"{address} does not exist"),
        AmazonS3Exception { ErrorCode: "NoSuchBucket" } =>
            new(ArchiveFault.Refused, $"the bucket {name} does not exist: create it, or check AWS_ENDPOINT_URL"),
        AmazonServiceException { StatusCode: HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized } denied => new(
            ArchiveFault.Refused,
            $"access to {address} is denied (HTTP {(int)denied.StatusCode} {denied.ErrorCode}). "
            + $"Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and the right {right}"),
        AmazonServiceException { StatusCode: HttpStatusCode.Moved or HttpStatusCode.BadRequest or HttpStatusCode.NotFound } => new(
            ArchiveFault.Refused, $"{address} is refused: {failure.Message} Check the AWS_ variables, such as AWS_REGION"),
        AmazonServiceException { StatusCode: not 0 and var status } =>
            new(ArchiveFault.Unavailable, $"the bucket {name} answers with HTTP {(int)status}"),
        AmazonClientException or InvalidOperationException or ArgumentException => new(
            ArchiveFault.Refused,
            $"the bucket {name} cannot be asked. Are AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY set? {failure.Message.Split('\n')[0]}"),
        OperationCanceledException or TimeoutException => new(ArchiveFault.Unavailable, $"the bucket {name} does not answer in time"),
        _ => new(ArchiveFault.Unavailable, $"the bucket {name} cannot be reached: {failure.GetBaseException().Message}"),
    };
}
