using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Transfer.Model;

namespace Gache.Transfer.Resp;

/// <summary>An address of the form <c>redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]</c>.</summary>
internal sealed class RedisUrl
{
    /// <summary>The variable in which <c>redis-cli</c> finds the password, too. It keeps it out of the list of processes.</summary>
    public const string PasswordVariable = "REDISCLI_AUTH";

    private const int DefaultPort = 6379;

    private RedisUrl()
    {
    }

    /// <summary>The host and its port.</summary>
    public HostPort Address { get; private init; }

    /// <summary>True for <c>rediss://</c>.</summary>
    public bool UsesTls { get; private init; }

    /// <summary>The database that the path names, or null.</summary>
    public int? Database { get; private init; }

    /// <summary>The arguments of <c>AUTH</c>; none without a password.</summary>
    public IReadOnlyList<string> Credentials { get; private init; } = [];

    /// <summary>Reads an address. No message repeats it, because it may hold a password.</summary>
    /// <param name="typed">The address as the user typed it.</param>
    /// <param name="otherPassword">The password if the address has none; may be null.</param>
    /// <exception cref="TransferException">The address is not valid.</exception>
    public static RedisUrl Parse(string typed, string? otherPassword)
    {
        string[] halves = TypedText.Clean(typed).Split("://", 2);
        bool usesTls = halves.Length == 2 && halves[0].ToLowerInvariant() switch
        {
            "redis" or "valkey" => false,
            "rediss" or "valkeys" => true,
            _ => throw Invalid("it must begin with redis:// or rediss://"),
        };
        int at = halves[^1].LastIndexOf('@');
        string[] place = halves[^1][(at + 1)..].Split('/', 2);
        if (place.Any(static part => part.Contains('?'))) throw Invalid("a query string (?) is not supported");
        if (Addresses.ReadHostOrAddress(place[0], out string host, out int? port) is not null) throw Invalid("the host or port is wrong");
        int database = -1;
        string path = place.Length == 2 ? place[1].TrimEnd('/') : "";
        if (path.Length > 0 && !int.TryParse(path, NumberStyles.None, CultureInfo.InvariantCulture, out database))
            throw Invalid("the path is not a database number");

        string[] login = at <= 0 ? [] : [.. halves[^1][..at].Split(':', 2).Select(Uri.UnescapeDataString)];
        otherPassword = otherPassword?.TrimEnd('\r', '\n');
        if (!string.IsNullOrEmpty(otherPassword) && login is not [_, { Length: > 0 }]) login = [login.FirstOrDefault(""), otherPassword];
        return new RedisUrl
        {
            Address = new HostPort(host, port ?? DefaultPort),
            UsesTls = usesTls,
            Database = database < 0 ? null : database,
            Credentials = login is ["", ..] ? [.. login.Where(static part => part.Length > 0)] : login, // one part is a password
        };
    }

    /// <summary>Returns the endpoint. All files are in the PEM format.</summary>
    /// <param name="authorityFile">The certificates that may sign the server's one; null for those of the system.</param>
    /// <param name="certificateFile">The client's certificate and then its intermediate certificates, or null.</param>
    /// <param name="keyFile">Its private key; null if the certificate's file has it.</param>
    /// <exception cref="TransferException">A file cannot be used.</exception>
    public RespEndpoint ToEndpoint(string? authorityFile, string? certificateFile, string? keyFile)
    {
        if (!UsesTls && (authorityFile ?? certificateFile ?? keyFile) is not null)
            throw new TransferException("certificates apply only to TLS connections: begin the address with rediss://", ToolExitCode.Usage);
        X509Certificate2Collection authorities = [];
        if (authorityFile is not null) ReadPem(authorityFile, text => authorities.ImportFromPem(text));
        if (authorityFile is not null && authorities.Count == 0)
            throw new TransferException($"{authorityFile} contains no certificate in PEM format", ToolExitCode.Usage);
        SslStreamCertificateContext? own = null;
        string? privateKey = null;
        if (keyFile is not null) ReadPem(keyFile, text => privateKey = text);
        if (certificateFile is not null)
            ReadPem(certificateFile, text => own = Certificates.ParseWithKey(text, privateKey ?? text, authorities));
        return new RespEndpoint($"{(UsesTls ? "rediss" : "redis")}://{Address}", [Address])
        {
            Credentials = [.. Credentials.Select(Encoding.UTF8.GetBytes)],
            Secure = UsesTls ? (stream, host, cancel) => SecureAsync(stream, host, authorities, own, cancel) : null,
            LoginAdvice = $"Set the password in {PasswordVariable}. Put a user name in the address, as in redis://USER@HOST",
            ConnectAdvice = UsesTls
                ? "Check the address and --redis-cacert. The server may also require a client certificate (--redis-cert)"
                : "Check the address. If the server uses TLS, begin the address with rediss://",
        };
    }

    private static TransferException Invalid(string reason) =>
        new($"the Redis address is not valid: {reason}. Use the form redis://USER:PASSWORD@HOST:6379", ToolExitCode.Usage);

    private static void ReadPem(string path, Action<string> use)
    {
        try
        {
            use(UserFile.ReadText(path, Certificates.MaxFileBytes));
        }
        catch (Exception failure)
            when (failure is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new TransferException($"{path} cannot be used for TLS: {failure.Message}", ToolExitCode.Usage);
        }
    }

    private async Task<Stream> SecureAsync(
        Stream stream, string host, X509Certificate2Collection authorities, SslStreamCertificateContext? own, CancellationToken cancel)
    {
        var policy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck };
        if (authorities.Count > 0) policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(authorities);
        SslPolicyErrors faults = SslPolicyErrors.None;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = host,
            CertificateChainPolicy = policy,
            ClientCertificateContext = own,

            // The nodes of a cluster often announce IP addresses, while their certificate has only the name that the user gave.
            RemoteCertificateValidationCallback = (_, certificate, _, errors) => (faults = errors) == SslPolicyErrors.None
                || (errors == SslPolicyErrors.RemoteCertificateNameMismatch
                    && certificate is X509Certificate2 shown && shown.MatchesHostname(Address.Host)),
        };
        var tls = new SslStream(stream);
        try
        {
            await tls.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
            return tls;
        }
        catch (AuthenticationException failure) when (faults != SslPolicyErrors.None)
        {
            string reason = faults == SslPolicyErrors.RemoteCertificateNameMismatch
                ? $"is not valid for {host}"
                : "has expired, or is not signed by a trusted CA";
            throw new AuthenticationException($"the server's certificate {reason}", failure);
        }
    }
}
