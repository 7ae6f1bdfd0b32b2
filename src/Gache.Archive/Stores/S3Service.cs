using Amazon;
using Amazon.Runtime;
using Amazon.RuntimeDependencies;
using Amazon.S3;
using Amazon.SecurityToken;
using Gache.Primitives;
using Gache.Replication.Archives;

namespace Gache.Archive.Stores;

/// <summary>The server that has the buckets, and what this process has learnt about it.</summary>
/// <param name="connect">Creates a client. With true it must name the bucket in the host.</param>
/// <param name="time">Times the retries.</param>
internal sealed class S3Service(Func<bool, IAmazonS3> connect, TimeProvider time)
{
    private readonly Lazy<IAmazonS3> configured = new(() => connect(false), LazyThreadSafetyMode.PublicationOnly);
    private readonly Lazy<IAmazonS3> byHost = new(() => connect(true), LazyThreadSafetyMode.PublicationOnly);

    /// <summary>The server of the usual <c>AWS_</c> variables and files. Its client renews the credentials of a role.</summary>
    public static S3Service OfProcess { get; } = new(Connect, TimeProvider.System);

    /// <summary>Times the retries.</summary>
    public TimeProvider Time => time;

    /// <summary>True once a request has worked. Address and credentials are right then, so a later fault is worth a long wait.</summary>
    public bool HasWorked { get; set; }

    /// <summary>True once the server has refused a bucket's name in the path.</summary>
    public bool WantsBucketInHost { get; set; }

    /// <summary>The client for the next request.</summary>
    public IAmazonS3 Client => (WantsBucketInHost ? byHost : configured).Value;

    private static AmazonS3Client Connect(bool namesBucketInHost)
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
        string? url = endpoint ?? config.ServiceURL;
        if (url is not null)
        {
            if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? parsed) || parsed.Scheme is not ("http" or "https"))
                throw new ArchiveException(ArchiveFault.Refused, $"AWS_ENDPOINT_URL is {url}, but must begin with https:// or http://");
            (config.ServiceURL, config.AuthenticationRegion) = (url, region ?? "us-east-1");
        }
        else
        {
            config.RegionEndpoint =
                region is null ? config.RegionEndpoint ?? RegionEndpoint.USEast1 : RegionEndpoint.GetBySystemName(region);
        }

        config.ForcePathStyle = !namesBucketInHost && First("AWS_S3_ADDRESSING_STYLE")?.ToUpperInvariant() switch
        {
            null or "AUTO" => url is not null,
            "PATH" => true,
            "VIRTUAL" => false,
            _ => throw new ArchiveException(ArchiveFault.Refused, "AWS_S3_ADDRESSING_STYLE must be path, virtual or auto"),
        };

        // The library would find this client by reflection, which native code lacks. A pod's role in EKS needs it.
        GlobalRuntimeDependencyRegistry.Instance.RegisterSecurityTokenServiceClient(static context => new AmazonSecurityTokenServiceClient(
            new AnonymousAWSCredentials(), context.SecurityTokenServiceClientContextData.Region ?? RegionEndpoint.USEast1));
        return new AmazonS3Client(config);

        static string? First(params string[] names) => names.Select(Environment.GetEnvironmentVariable).OfType<string>().FirstOrDefault();
    }
}
