using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Gache.Primitives.Keys;

namespace Gache.Compare.Subjects;

/// <summary>The key of a measured cluster, and its files.</summary>
internal sealed class ClusterSecret : IDisposable
{
    private const string User = "bench";

    private static readonly object AllKeys = new { read = (string[])[""], write = (string[])[""] };

    private readonly string folder;
    private readonly ClusterKey key = ClusterKey.Create();

    /// <summary>Makes a new key and writes its files into a folder.</summary>
    public ClusterSecret(string folder)
    {
        this.folder = folder;
        File.WriteAllText(KeyFile, key.ToSecretPem());
        File.WriteAllText(AuthorityFile, key.ToAuthorityPem());
        Http = new HttpClient(new Login(key).Over(new SocketsHttpHandler())) { Timeout = TimeSpan.FromSeconds(10) };
    }

    /// <summary>The file for <c>--cluster-key</c>.</summary>
    public string KeyFile => Path.Combine(folder, "cluster.key");

    /// <summary>The certificate that clients must trust.</summary>
    public string AuthorityFile => Path.Combine(folder, "cluster.ca");

    /// <summary>The password that clients need; null for none.</summary>
    public string? Password { get; init; }

    /// <summary>Sends requests as an administrator. Their URLs are <c>http://</c>, though they use TLS.</summary>
    public HttpClient Http { get; }

    /// <summary>Lets everybody read and write all keys. Returns the login of a user with the same rights.</summary>
    /// <param name="address">The API address of a node, as HOST:PORT.</param>
    /// <param name="stop">Cancels the requests.</param>
    public async Task<Login> AllowAsync(string address, CancellationToken stop)
    {
        foreach (string name in (string[])["anyone", User])
        {
            using HttpResponseMessage made = await Http.PutAsJsonAsync($"http://{address}/access/{name}", AllKeys, stop).ConfigureAwait(false);
            made.EnsureSuccessStatusCode();
        }

        using HttpResponseMessage answer = await Http.PostAsync(new Uri($"http://{address}/access/{User}/tokens"), null, stop).ConfigureAwait(false);
        answer.EnsureSuccessStatusCode();
        using JsonDocument token = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(stop).ConfigureAwait(false));
        return LoginWith(token.RootElement.GetProperty("token").GetString()!);
    }

    /// <summary>Returns the login of a user with a token.</summary>
    public Login LoginWith(string token)
    {
        string file = Path.Combine(folder, $"{User}.curl");
        File.WriteAllText(file, $"user = \"{User}:{token}\"\ncacert = \"cluster.ca\"\n");
        return Login.TryRead(file, out Login? login, out string? fault) ? login : throw new CompareException(fault);
    }

    /// <summary>Writes a certificate for 127.0.0.1 and its private key into one file, and returns its path.</summary>
    public string WriteServerCertificate()
    {
        string file = Path.Combine(folder, "server.pem");
        using X509Certificate2 certificate = key.MakeServerCertificate([], [IPAddress.Loopback], TimeProvider.System.GetUtcNow());
        File.WriteAllText(file, $"{certificate.ExportCertificatePem()}\n{certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}\n");
        return file;
    }

    /// <inheritdoc/>
    public void Dispose() => Http.Dispose();
}
