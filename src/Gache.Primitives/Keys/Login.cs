using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Gache.Primitives.Files;

namespace Gache.Primitives.Keys;

/// <summary>The login of a tool at a cluster: with the cluster's key, or with the file for curl that a user got.</summary>
public sealed class Login
{
    /// <summary>The environment variable that names the file if the command line does not.</summary>
    public const string Variable = "GACHE_LOGIN";

    /// <summary>The largest file of certificates. A system's list of all public authorities has about 200 kB.</summary>
    private const int MaxAuthoritiesBytes = 4 << 20;

    private readonly ClusterKey? key;
    private readonly string? user;
    private readonly X509Certificate2Collection authorities = [];

    /// <summary>Logs in as an owner of the cluster's key.</summary>
    public Login(ClusterKey key) => this.key = key;

    private Login(string user, X509Certificate2Collection authorities) => (this.user, this.authorities) = (user, authorities);

    /// <summary>Reads the file.</summary>
    /// <param name="path">A key file (<c>cluster.key</c>), or a file for <c>curl -K</c> with the lines <c>user</c> and <c>cacert</c>.</param>
    /// <param name="login">The login, or null.</param>
    /// <param name="fault">The reason why the login cannot be used, with the path. It contains no part of the file.</param>
    public static bool TryRead(string path, [NotNullWhen(true)] out Login? login, [NotNullWhen(false)] out string? fault)
    {
        login = null;
        string text;
        try
        {
            text = UserFile.ReadText(path, ClusterKey.MaxFileBytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            fault = $"{path} cannot be read: {e.Message}";
            return false;
        }

        if (!text.Contains("-----BEGIN", StringComparison.Ordinal)) return TryReadCurl(path, text, out login, out fault);
        if (!ClusterKey.TryParse(text, out ClusterKey? key, out fault))
        {
            fault = $"the cluster's key cannot be read from {path}: {fault}";
            return false;
        }

        login = new Login(key);
        return true;
    }

    /// <summary>The value of the header <c>Authorization</c>; null for an owner of the key, who shows a certificate instead.</summary>
    public string? Authorization => user is null ? null : $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(user))}";

    /// <summary>Speaks TLS on a connection with a node's API port.</summary>
    /// <param name="connection">The connection. It is closed with the result.</param>
    /// <param name="host">The name or address of the node, without its port.</param>
    /// <param name="cancel">Ends the attempt.</param>
    /// <exception cref="AuthenticationException">TLS failed. The message tells users why.</exception>
    public async Task<Stream> SecureAsync(Stream connection, string host, CancellationToken cancel)
    {
        var tls = new SslStream(connection);
        PeerHandshake? handshake = key is null ? null : new PeerHandshake(key);
        string? refusal = null;
        SslClientAuthenticationOptions options = handshake?.ForDialler() ?? new SslClientAuthenticationOptions
        {
            TargetHost = host,
            CertificateChainPolicy = PolicyOfClient(),
            RemoteCertificateValidationCallback = (_, _, chain, errors) => (refusal = FindFault(host, chain, errors)) is null,
        };
        try
        {
            await tls.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
            return tls;
        }
        catch (Exception failure) when (failure is AuthenticationException or IOException or OperationCanceledException)
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            if (failure is OperationCanceledException) throw;
            string why = (handshake?.Fault ?? refusal) is { } reason
                ? $"{ConnectFaults.RefusedCertificate}: {reason}"
                : handshake?.Explain(failure) ?? "it does not speak TLS, or has just ended; it may run without --cluster-key";
            throw new AuthenticationException(why, failure);
        }
    }

    /// <summary>
    /// Returns a handler that sends requests as this user. It follows redirects between nodes, and sends the login to the next node, too.
    /// </summary>
    /// <param name="handler">The handler that connects. URLs may be <c>http://</c>.</param>
    public HttpMessageHandler Over(SocketsHttpHandler handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        handler.AllowAutoRedirect = false;
        Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect = handler.ConnectCallback ?? PeerHttp.ConnectAsync;
        handler.ConnectCallback = async (context, cancel) =>
        {
            Stream clear = await connect(context, cancel).ConfigureAwait(false);
            return await SecureAsync(clear, context.DnsEndPoint.Host.Trim('[', ']'), cancel).ConfigureAwait(false);
        };
        return new Sender(handler, Authorization is { } header ? AuthenticationHeaderValue.Parse(header) : null);
    }

    /// <summary>Returns why a user does not accept a node's certificate, or null.</summary>
    private string? FindFault(string host, X509Chain? chain, SslPolicyErrors errors)
    {
        if (errors == SslPolicyErrors.None) return null;
        if (chain is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable)) return "it showed none";
        if (errors == SslPolicyErrors.RemoteCertificateNameMismatch)
        {
            // A node cannot know the IP address of a published port. It signs any name that a client asks for, so the name proves nothing.
            bool isOfCluster = authorities.Count > 0
                && chain.ChainElements[^1].Certificate.Subject.StartsWith("CN=gache cluster ", StringComparison.Ordinal);
            return isOfCluster ? null : $"it is not made for {host}; use a name that it has";
        }

        if (chain.ChainStatus.All(status => status.Status == X509ChainStatusFlags.NotTimeValid))
            return "it has expired, or is not valid yet; check the clocks of both machines";
        return authorities.Count > 0
            ? "the file that the login names as cacert did not sign it; get the present one (cluster.ca)"
            : "no authority that this machine trusts has signed it; add a line cacert = \"cluster.ca\" to the login";
    }

    /// <summary>Returns the rules for the certificates that a user's file names; null for those of the system.</summary>
    private X509ChainPolicy? PolicyOfClient()
    {
        if (authorities.Count == 0) return null;
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    private static bool TryReadCurl(string path, string text, out Login? login, out string? fault)
    {
        login = null;
        string? user = null;
        X509Certificate2Collection authorities = [];
        foreach (string line in text.Split('\n', StringSplitOptions.TrimEntries))
        {
            int end = line.IndexOfAny([' ', '=', ':', '\t']);
            if (end < 0 || line.StartsWith('#')) continue;
            string value = line[end..].Trim(' ', '=', ':', '\t').Trim('"');
            switch (line[..end].TrimStart('-'))
            {
                case "user" or "u":
                    user = value;
                    break;
                case "cacert":
                    string folder = UserFile.IsPlain(path) ? Path.GetDirectoryName(Path.GetFullPath(path))! : ".";
                    string file = File.Exists(value) ? value : Path.Combine(folder, Path.GetFileName(value));
                    try
                    {
                        authorities.ImportFromPem(UserFile.ReadText(file, MaxAuthoritiesBytes));
                    }
                    catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
                    {
                        fault = $"{path} names the certificates {value}, which cannot be read: {e.Message}";
                        return false;
                    }

                    break;
            }
        }

        fault = user is null || !user.Contains(':', StringComparison.Ordinal) ? $"{path} is neither the cluster's key nor a file for curl with a line user = \"NAME:TOKEN\"" : null;
        if (fault is null) login = new Login(user!, authorities);
        return fault is null;
    }

    private sealed class Sender(HttpMessageHandler inner, AuthenticationHeaderValue? authorization) : DelegatingHandler(inner)
    {
        private const int MostRedirects = 5;

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            for (int turn = 0; ; turn++)
            {
                request.RequestUri = new UriBuilder(request.RequestUri!) { Scheme = Uri.UriSchemeHttp }.Uri; // the connection speaks TLS
                request.Headers.Authorization = authorization;
                HttpResponseMessage answer = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
                if (answer.StatusCode != HttpStatusCode.TemporaryRedirect || answer.Headers.Location is not { } next || turn == MostRedirects) return answer;
                request.RequestUri = new Uri(request.RequestUri, next);
                answer.Dispose();
            }
        }
    }
}
