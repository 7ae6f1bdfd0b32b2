using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Gache.Node.Access;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Replication;
using Gache.Server.Options;

namespace Gache.Server.Tls;

/// <summary>
/// Reads the files of the key and of the API's certificate again and again, so that both can change without a restart. Keeps the
/// alarms about them. A pipe has its text only once, so it is not read again.
/// </summary>
internal sealed partial class SecurityFiles : IDisposable
{
    /// <summary>How often the files are read.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>How long before a certificate expires the warnings begin.</summary>
    public static readonly TimeSpan WarnBefore = TimeSpan.FromDays(21);

    private const string Rotate = "replace it with gache key rotate";

    private readonly ServerOptions options;
    private readonly ApiSecurity? security;
    private readonly ILogger log;
    private readonly TimeProvider clock;
    private readonly ITimer? timer;
    private readonly string[] pipes;
    private volatile Alarm[] alarms = [];

    /// <summary>Starts to read the files. Without a key there is no file to read.</summary>
    public SecurityFiles(ServerOptions options, ApiSecurity? security, ILogger log, TimeProvider clock)
    {
        (this.options, this.security, this.log, this.clock) = (options, security, log, clock);
        pipes = [.. new[] { options.ClusterKeyFile, options.ApiCertificateFile }.OfType<string>().Where(file => !UserFile.IsPlain(file))];
        Look();
        if (security is not null) timer = clock.CreateTimer(_ => Look(), null, Interval, Interval);
    }

    /// <summary>The alarms about the options and the files.</summary>
    public IReadOnlyList<Alarm> Alarms => alarms;

    /// <inheritdoc/>
    public void Dispose() => timer?.Dispose();

    /// <summary>Reads the files, and uses a new key or certificate. A file that cannot be used changes nothing.</summary>
    internal void Look()
    {
        List<Alarm> found = [.. Exposure.WarningsOf(options).Select(static text => new Alarm(AlarmCode.Insecure, text) { Subject = text })];
        if (security is { } secure)
        {
            if (LookAtKey(secure.Keys) is { } key) found.Add(AlarmOf("key", key));
            found.AddRange(AlarmsOf(secure.Keys.Current));
            if (options.ApiCertificateFile is { } file && LookAtCertificate(secure.Certificates, file) is { } certificate)
                found.Add(AlarmOf("api", certificate));
        }

        alarms = [.. found];
    }

    private static Alarm AlarmOf(string subject, string text) => new(AlarmCode.Certificate, text) { Subject = subject };

    private string? LookAtKey(ClusterKeys keys)
    {
        if (pipes.Contains(options.ClusterKeyFile)) return null;
        if (!ClusterKey.TryRead(options.ClusterKeyFile!, out ClusterKey? read, out string? fault)) return $"{fault}. This node keeps the key that it has";
        if (read.ToAuthorityPem() == keys.Current.ToAuthorityPem()) return null; // a renewed certificate has the same digits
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
        DateTimeOffset now = clock.GetUtcNow();
        bool keepsOld = !read.IsValidAt(now) && certificates.Own?.IsValidAt(now) is true;
        if (!keepsOld && !read.IsSameAs(certificates.Own))
        {
            if (certificates.Own is not null) LogCertificate(log, read.Ends);
            certificates.Own = read;
        }

        string meanwhile = keepsOld ? ". This node keeps the certificate that it has"
            : read.IsValidAt(now) ? ""
            : ". Meanwhile clients get a certificate that the cluster's key has signed";
        return WordsOfDates(read.Begins, read.Ends) is { } dates
            ? $"the certificate {file} {dates}: put a new one into the file{meanwhile}"
            : null;
    }

    /// <summary>Returns why clients may refuse what a pair of the key signs. Only a key from another program causes this.</summary>
    private IEnumerable<Alarm> AlarmsOf(ClusterKey key)
    {
        foreach ((string digits, X509Certificate2 authority) in key.Digits.Zip(key.Authorities))
        {
            if (WordsOfDates(authority.NotBefore, authority.NotAfter) is { } dates)
            {
                yield return AlarmOf(
                    $"dates {digits}", $"the certificate of the cluster's key {digits} {dates}; clients take only a valid one: {Rotate}");
            }

            if (!IsStrictlyValid(authority.Extensions))
            {
                yield return AlarmOf(
                    $"extensions {digits}",
                    $"strict clients, such as Python 3.13, refuse the cluster's key {digits}, because its certificate lacks "
                    + $"keyUsage, subjectKeyIdentifier or critical basicConstraints: {Rotate}");
            }
        }
    }

    /// <summary>Returns true if a CA has the extensions that RFC 5280 demands.</summary>
    private static bool IsStrictlyValid(X509ExtensionCollection extensions) =>
        extensions.Any(one => one is X509KeyUsageExtension)
        && extensions.Any(one => one is X509SubjectKeyIdentifierExtension)
        && extensions.Any(one => one is X509BasicConstraintsExtension { Critical: true });

    /// <summary>Returns what is wrong with the dates of a certificate, or soon will be; else null.</summary>
    private string? WordsOfDates(DateTimeOffset begins, DateTimeOffset ends)
    {
        DateTimeOffset now = clock.GetUtcNow();
        if (now < begins) return $"is not valid before {AccessText.TimeOf(begins)}, by the clock of this machine";
        if (now > ends) return "has expired";
        TimeSpan left = ends - now;
        return left > WarnBefore ? null : string.Create(CultureInfo.InvariantCulture, $"expires in {left.Days} days");
    }

    [LoggerMessage(EventId = 508, Level = LogLevel.Information, Message = "the cluster's key has changed; this node trusts {Digits}")]
    private static partial void LogKey(ILogger log, string digits);

    [LoggerMessage(EventId = 509, Level = LogLevel.Information, Message = "the API shows a new certificate, which expires at {Ends}")]
    private static partial void LogCertificate(ILogger log, DateTimeOffset ends);
}
