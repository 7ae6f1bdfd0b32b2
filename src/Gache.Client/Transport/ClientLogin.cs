using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Client.Transport;

/// <summary>The client's token, password or certificate, and its check of the nodes' certificates.</summary>
internal sealed class ClientLogin
{
    private static readonly Oid ServerAuthentication = new("1.3.6.1.5.5.7.3.1");

    private readonly string? loginFile;
    private readonly string? caFile;
    private readonly string? certificateFile;
    private readonly string? keyFile;
    private readonly string? token;
    private volatile UserLogin login;

    /// <exception cref="ArgumentException">A file cannot be read, or the login is malformed.</exception>
    public ClientLogin(GacheClientOptions options)
    {
        (loginFile, caFile) = (FullPath(options.LoginFile), FullPath(options.CaFile));
        (certificateFile, keyFile) = (FullPath(options.CertificateFile), FullPath(options.CertificateKeyFile));
        if (keyFile is not null && certificateFile is null)
            throw new ArgumentException("The gache client has a CertificateKeyFile but no CertificateFile.");
        token = options.Token?.Trim().Trim('\uFEFF', '"', '\'') is { Length: > 0 } trimmed ? trimmed : null;
        if (token.AsSpan().ContainsAnyExceptInRange('!', '~'))
            throw new ArgumentException(
                "The gache token contains a space or a special character. To use a login file, set LoginFile instead of Token.");
        string user = string.IsNullOrWhiteSpace(options.User) ? UserLogin.DefaultUser : options.User.Trim();
        PrefersTls = (token ?? loginFile ?? caFile ?? certificateFile) is not null || user != UserLogin.DefaultUser;
        if (UserLogin.CleanPassword(options.Password ?? "") is { Length: > 0 } password)
        {
            if (token is not null) throw new ArgumentException("The gache client has both a Token and a Password. Set only one of them.");
            token = $"{user}:{password}";
        }
        else if (user != UserLogin.DefaultUser)
        {
            throw new ArgumentException(
                "The gache client has a User but no Password. Set Password, or remove User if you log in with a token.");
        }

        login = Read();
        Authorization = login.Authorization;
    }

    /// <summary>The value of the header <c>Authorization</c>, or null.</summary>
    public string? Authorization { get; }

    /// <summary>True if the options are those of a secured cluster.</summary>
    public bool PrefersTls { get; }

    /// <summary>Returns the TLS options of the handler.</summary>
    public SslClientAuthenticationOptions CreateTlsOptions() => new()
    {
        CertificateChainPolicy = login.CreatePolicy(),
        ClientCertificateContext = login.Certificate?.Read(),
        RemoteCertificateValidationCallback = Validate,
    };

    /// <summary>Makes the handshake if the client has a certificate. The handler would show the first one for ever.</summary>
    public async ValueTask<Stream> ShowCertificateAsync(Stream connection, Uri target, CancellationToken cancel)
    {
        if (login.Certificate is null || target.Scheme != Uri.UriSchemeHttps) return connection;
        var tls = new SslStream(connection);
        try
        {
            SslClientAuthenticationOptions options = CreateTlsOptions();
            options.TargetHost = target.IdnHost;
            await tls.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
            return tls;
        }
        catch (Exception failure)
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            if (failure is OperationCanceledException || ConnectFaults.IsRefusal(failure)) throw;
            throw new AuthenticationException(NodeConnections.NoTls, failure);
        }
    }

    private static string? FullPath(string? path) => string.IsNullOrWhiteSpace(path) ? null : Path.GetFullPath(path.Trim());

    /// <summary>Throws instead of returning false, so that the caller learns the reason.</summary>
    private bool Validate(object stream, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        string host = ((SslStream)stream).TargetHostName;
        UserLogin known = login;
        string? fault;
        if (known.Authorities.Count == 0 || chain is null || certificate is not X509Certificate2 shown)
        {
            fault = known.FindFault(host, chain, errors);
        }
        else if ((fault = FindFault(known, host, shown, chain, errors)) is not null && TryReadAgain() is { Authorities.Count: > 0 } fresh)
        {
            // The cluster's key may have been replaced since the files were read.
            login = fresh;
            fault = FindFault(fresh, host, shown, chain, errors);
        }

        string hint = known.Authorities.Count == 0 ? ", or set the option CaFile" : "";
        return fault is null ? true : throw ConnectFaults.CreateRefusal($"{ConnectFaults.RefusedCertificate}: {fault}{hint}");
    }

    /// <summary>Builds the chain anew, because the handler knows only the authorities that it was created with.</summary>
    private static string? FindFault(UserLogin login, string host, X509Certificate2 shown, X509Chain sent, SslPolicyErrors errors)
    {
        using var chain = new X509Chain { ChainPolicy = login.CreatePolicy()! };
        chain.ChainPolicy.ApplicationPolicy.Add(ServerAuthentication);
        chain.ChainPolicy.ExtraStore.AddRange(sent.ChainPolicy.ExtraStore);
        errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
        return login.FindFault(host, chain, chain.Build(shown) ? errors : errors | SslPolicyErrors.RemoteCertificateChainErrors);
    }

    private UserLogin? TryReadAgain()
    {
        try
        {
            return Read();
        }
        catch (ArgumentException)
        {
            return null; // the file is being replaced
        }
    }

    private UserLogin Read()
    {
        UserLogin? read = new(null, []);
        try
        {
            if (Path.GetDirectoryName(loginFile) is { } folder
                && !UserLogin.TryParse(File.ReadAllText(loginFile!), folder, File.ReadAllText, out read, out string? fault, caFile))
            {
                throw new ArgumentException($"{loginFile} {fault ?? $"is not {UserLogin.FileForm}; gache access add --out writes one"}");
            }

            if (caFile is not null && loginFile is null)
            {
                read.Authorities.ImportFromPem(File.ReadAllText(caFile));
                if (read.Authorities.Count == 0)
                    throw new ArgumentException($"{caFile} contains no certificate. Set CaFile to the path of the file cluster.ca.");
            }

            if (certificateFile is not null)
                read = read with { Certificate = new ClientCertificate(certificateFile, keyFile, read.Authorities, File.ReadAllText) };
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new ArgumentException($"The gache client cannot read its login, certificate or CA file: {failure.Message}", failure);
        }

        return read with { Secret = token ?? read.Secret };
    }
}
