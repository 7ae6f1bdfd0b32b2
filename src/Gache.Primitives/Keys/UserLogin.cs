using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Gache.Primitives.Keys;

/// <summary>A user's token, and the certificates that identify the cluster. The NuGet client compiles this file, too.</summary>
/// <param name="Secret">A token, or <c>NAME:TOKEN</c>; null for no login.</param>
/// <param name="Authorities">The certificates; empty for those of the system.</param>
internal sealed record UserLogin(string? Secret, X509Certificate2Collection Authorities)
{
    /// <summary>Describes the file of a user, for messages.</summary>
    public const string FileForm =
        "a curl config file with at least one of these lines: user = \"NAME:TOKEN\", cacert = \"FILE\", cert = \"FILE\"";

    /// <summary>The user of a password that comes without a name, as in Redis.</summary>
    public const string DefaultUser = "default";

    /// <summary>The certificate that the client shows; null if it has none.</summary>
    public ClientCertificate? Certificate { get; init; }

    /// <summary>The value of the header <c>Authorization</c>; null for no login.</summary>
    public string? Authorization => Secret is null ? null
        : Secret.Contains(':', StringComparison.Ordinal) ? $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(Secret))}"
        : $"Bearer {Secret}";

    /// <summary>Removes what files and shells leave around a password: a byte order mark, blanks, and one pair of quotes.</summary>
    public static string CleanPassword(string text)
    {
        text = text.TrimStart('\uFEFF').Trim();
        return text is ['"', .., '"'] or ['\'', .., '\''] ? text[1..^1] : text;
    }

    /// <summary>Reads a file for <c>curl -K</c> with the lines <c>user</c>, <c>cacert</c>, <c>cert</c> and <c>key</c>.</summary>
    /// <param name="text">The content of the file.</param>
    /// <param name="folder">Where to look for the certificates if they are not at the path that the file names.</param>
    /// <param name="readText">Reads a file of certificates.</param>
    /// <param name="login">The login, or null.</param>
    /// <param name="fault">What is wrong with the certificates, to follow the file's name; null if the file is no login.</param>
    /// <param name="caFile">Takes the place of the line <c>cacert</c>; null if that line counts.</param>
    public static bool TryParse(
        string text, string folder, Func<string, string> readText, [NotNullWhen(true)] out UserLogin? login, out string? fault,
        string? caFile = null)
    {
        (login, fault) = (null, null);
        string? user = null, certificate = null, key = null;
        List<string> authorityFiles = caFile is null ? [] : [caFile];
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
                case "cacert" when caFile is null:
                    authorityFiles.Add(Find(value));
                    break;
                case "cert" or "E":
                    certificate = Find(value);
                    break;
                case "key":
                    key = Find(value);
                    break;
            }
        }

        bool namesFiles = certificate is not null || (caFile is null && authorityFiles.Count > 0);
        if (user is null ? !namesFiles : !user.Contains(':', StringComparison.Ordinal)) return false;
        if (key is not null && certificate is null)
        {
            fault = "has a 'key' line, but no 'cert' line";
            return false;
        }

        string? reading = null;
        try
        {
            X509Certificate2Collection authorities = [];
            foreach (string file in authorityFiles)
            {
                reading = file;
                authorities.AddRange(Certificates.ParseAll(readText(file)));
            }

            reading = certificate;
            ClientCertificate? own = certificate is null ? null : new(certificate, key, authorities, readText);
            login = new UserLogin(user, authorities) { Certificate = own };
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            fault = $"refers to the certificate file {reading}, which cannot be read: {e.Message}";
            return false;
        }

        string Find(string path) =>
            ((string[])[path, Path.Combine(folder, Path.GetFileName(path)), Path.Combine(folder, path)])
            .Where(File.Exists).Select(Path.GetFullPath).FirstOrDefault(Path.Combine(folder, path));
    }

    /// <summary>Returns the rules for a node's certificate; null for those of the system.</summary>
    public X509ChainPolicy? CreatePolicy() => Authorities.Count == 0 ? null : Certificates.CreatePolicy(Authorities);

    /// <summary>Returns why the user does not accept a node's certificate, or null.</summary>
    public string? FindFault(string host, X509Chain? chain, SslPolicyErrors errors)
    {
        if (chain is not null && Certificates.FindFaults(chain, Authorities) == X509ChainStatusFlags.NoError)
            errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
        if (errors == SslPolicyErrors.None) return null;
        if (chain is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable)) return "the node presented no certificate";
        if (errors == SslPolicyErrors.RemoteCertificateNameMismatch)
        {
            // A node cannot know the IP address of a published port. It signs any name that a client asks for, so the name proves nothing.
            bool isOfCluster = Authorities.Count > 0
                && chain.ChainElements[^1].Certificate.Subject.StartsWith("CN=gache cluster ", StringComparison.Ordinal);
            return isOfCluster ? null : $"it is not valid for {host}; use a host name that the certificate lists";
        }

        if (chain.ChainStatus.All(status => status.Status == X509ChainStatusFlags.NotTimeValid)
            || Certificates.FindFaults(chain, Authorities) == X509ChainStatusFlags.NotTimeValid)
            return "it has expired, or is not valid yet; check the clocks of both machines";
        return Authorities.Count > 0
            ? "it was not signed by the CA (cacert) in your login file; get the current CA file (cluster.ca, or your own CA)"
            : "it was not signed by a CA that this machine trusts; add the line cacert = \"cluster.ca\" to your login file";
    }

    /// <summary>Leaves the secret out.</summary>
    public override string ToString() => nameof(UserLogin);
}
