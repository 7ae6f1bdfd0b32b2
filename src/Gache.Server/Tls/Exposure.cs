using System.Net;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Server.Http;
using Gache.Server.Options;

namespace Gache.Server.Tls;

/// <summary>Says what strangers can do to a node because of its options.</summary>
internal static class Exposure
{
    private const UnixFileMode OfOthers = UnixFileMode.OtherRead | UnixFileMode.OtherWrite; // the group may read the file, because services and pods get files in this way

    /// <summary>
    /// Returns a warning for each access that the operator may have opened by mistake. Each warning names the option that closes it.
    /// </summary>
    public static IEnumerable<string> WarningsOf(ServerOptions options)
    {
        bool hasKey = options.ClusterKeyFile is not null;
        bool isExposed = !options.AllowsInsecureApi && options.Listen.Any(address => !IPAddress.IsLoopback(address));
        if (isExposed && !options.HasTls)
        {
            string risk = options.HasPassword
                ? "the password and all data cross the network in clear text"
                : "everybody who reaches the API can read and write everything, in clear text";
            yield return $"{risk}: start with --cluster-key FILE or --api-certificate FILE. "
                + "If clear text is intended, start with --insecure-api";
        }

        bool demandsCertificates = options.Tls.ClientCertificates == ClientCertificates.Required;
        if (isExposed && options.HasTls && !hasKey && !options.HasPassword && !demandsCertificates)
            yield return "TLS alone does not restrict access to the API: start with --requirepass-file FILE, or "
                + "--client-certificates required";
        if (demandsCertificates && options.AllowsInsecureApi && options.Tls.SecondPort is null)
            yield return "clients can avoid the certificate check by connecting in clear text (--insecure-api). "
                + "Remove that option once all clients use TLS";
        if (IsOpenToOthers(options.Tls.KeyFile))
            yield return $"other users of this machine can read the certificate's private key: run chmod o= {options.Tls.KeyFile}";
        if (options.Passwords is { IsOptional: true })
            yield return $"clients can connect without the password: remove the line nopass from {options.PasswordFile}";
        if (hasKey && options.AllowsInsecureCluster)
            yield return "nodes and clients can connect without the cluster key (--insecure-cluster). "
                + "Remove that option once all nodes have the key";
        else if (options.AllowsInsecureCluster && (IsReachable(options.RaftListen) || IsReachable(options.ClusterListen)))
            yield return "the raft and cluster ports use clear text, and everybody who reaches them can take part in this cluster "
                + "(--insecure-cluster). Secure them with --cluster-key FILE";
        if (IsOpenToOthers(options.PasswordFile))
            yield return $"other users of this machine can read the password: run chmod o= {options.PasswordFile}";
        if (IsOpenToOthers(options.ClusterKeyFile))
            yield return $"other users of this machine can read the cluster key: run chmod o= {options.ClusterKeyFile}";
    }

    private static bool IsOpenToOthers(string? file) =>
        !OperatingSystem.IsWindows() && File.Exists(file) && UserFile.IsPlain(file) && (File.GetUnixFileMode(file) & OfOthers) != 0;

    private static bool IsReachable(HostPort? listen) => listen is { } address && !HostNames.IsLoopback(address.Host);
}
