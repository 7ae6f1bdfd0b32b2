using System.Globalization;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Server.Options;

namespace Gache.Server.Tls;

/// <summary>
/// Reads the files of the key and of the API's certificate again and again, so that both can change without a restart. Keeps the warnings for
/// <c>/readyz</c>. A pipe has its text only once, so it is not read again.
/// </summary>
internal sealed partial class SecurityFiles : IDisposable
{
    /// <summary>How often the files are read.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>How long before a certificate expires the warnings begin.</summary>
    public static readonly TimeSpan WarnBefore = TimeSpan.FromDays(21);

    private readonly ServerOptions options;
    private readonly ApiSecurity? security;
    private readonly ILogger log;
    private readonly TimeProvider clock;
    private readonly ITimer? timer;
    private readonly string[] pipes;
    private volatile string[] warnings = [];

    /// <summary>Starts to read the files. Without a key there is no file to read.</summary>
    public SecurityFiles(ServerOptions options, ApiSecurity? security, ILogger log, TimeProvider clock)
    {
        (this.options, this.security, this.log, this.clock) = (options, security, log, clock);
        pipes = [.. new[] { options.ClusterKeyFile, options.ApiCertificateFile }.OfType<string>().Where(file => !UserFile.IsPlain(file))];
        Look();
        if (security is not null) timer = clock.CreateTimer(_ => Look(), null, Interval, Interval);
    }

    /// <summary>The warnings for operators, one sentence each.</summary>
    public IReadOnlyList<string> Warnings => warnings;

    /// <inheritdoc/>
    public void Dispose() => timer?.Dispose();

    /// <summary>Reads the files, and uses a new key or certificate. A file that cannot be used changes nothing.</summary>
    internal void Look()
    {
        List<string> found = [.. Exposure.WarningsOf(options)];
        if (security is { } secure)
        {
            if (LookAtKey(secure.Keys) is { } key) found.Add(key);
            if (options.ApiCertificateFile is { } file && LookAtCertificate(secure.Certificates, file) is { } certificate) found.Add(certificate);
        }

        foreach (string warning in found.Except(warnings)) LogFound(log, warning);
        warnings = [.. found];
    }

    private string? LookAtKey(ClusterKeys keys)
    {
        if (pipes.Contains(options.ClusterKeyFile)) return null;
        if (!ClusterKey.TryRead(options.ClusterKeyFile!, out ClusterKey? read, out string? fault)) return $"{fault}. This node keeps the key that it has";
        if (read.Digits.SequenceEqual(keys.Current.Digits)) return null;
        keys.Replace(read);
        string digits = string.Join(", ", read.Digits);
        LogKey(log, digits);
        return null;
    }

    private string? LookAtCertificate(ServerCertificates certificates, string file)
    {
        OwnCertificate? read = pipes.Contains(file) ? certificates.Own : null;
        if (read is null && !OwnCertificate.TryRead(file, out read, out string? fault))
            return $"{fault}. This node keeps the certificate that it has";
        if (certificates.Own?.Context.TargetCertificate.Thumbprint != read.Context.TargetCertificate.Thumbprint)
        {
            if (certificates.Own is not null) LogCertificate(log, read.Ends);
            certificates.Own = read;
        }

        TimeSpan left = read.Ends - clock.GetUtcNow();
        if (left > WarnBefore) return null;
        return left < TimeSpan.Zero
            ? $"the certificate {file} has expired, and clients refuse it: put a new one into the file"
            : string.Create(CultureInfo.InvariantCulture, $"the certificate {file} expires in {(int)left.TotalDays} days: put a new one into the file");
    }

    [LoggerMessage(EventId = 507, Level = LogLevel.Warning, Message = "{Warning}")]
    private static partial void LogFound(ILogger log, string warning);

    [LoggerMessage(EventId = 508, Level = LogLevel.Information, Message = "the cluster's key has changed; this node trusts {Digits}")]
    private static partial void LogKey(ILogger log, string digits);

    [LoggerMessage(EventId = 509, Level = LogLevel.Information, Message = "the API shows a new certificate, which expires at {Ends}")]
    private static partial void LogCertificate(ILogger log, DateTimeOffset ends);
}
