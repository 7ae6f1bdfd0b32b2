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
            yield return $"{risk}: start with --cluster-key FILE or --api-certificate FILE, or with --insecure-api if this is intended";
        }

        bool demandsCertificates = options.Tls.ClientCertificates == ClientCertificates.Required;
        if (isExposed && options.HasTls && !hasKey && !options.HasPassword && !demandsCertificates)
            yield return "TLS alone does not restrict access to the API: start with --requirepass-file FILE, or "
                + "--client-certificates required";
        if (demandsCertificates && options.AllowsInsecureApi && options.Tls.SecondPort is null)
            yield return "clients in clear text need no certificate (--insecure-api): start without that option once all use TLS";
        if (IsOpenToOthers(options.Tls.KeyFile))
            yield return $"other users of this machine can read the certificate's private key: chmod o= {options.Tls.KeyFile}";
        if (options.Passwords is { IsOptional: true })
            yield return $"clients without the password are let in: remove the line nopass from {options.PasswordFile}";
        if (hasKey && options.AllowsInsecureCluster) yield return "nodes and clients without the cluster key are let in (--insecure-cluster): start without that option once all nodes have the key";
        else if (options.AllowsInsecureCluster && (IsReachable(options.RaftListen) || IsReachable(options.ClusterListen)))
            yield return "everybody who reaches the raft or cluster port can take part in this cluster, in clear text (--insecure-cluster): --cluster-key FILE secures them";
        if (IsOpenToOthers(options.PasswordFile))
            yield return $"other users of this machine can read the password: chmod o= {options.PasswordFile}";
        if (IsOpenToOthers(options.ClusterKeyFile))
            yield return $"other users of this machine can read the cluster key: chmod o= {options.ClusterKeyFile}";
    }

    private static bool IsOpenToOthers(string? file) =>
        !OperatingSystem.IsWindows() && File.Exists(file) && UserFile.IsPlain(file) && (File.GetUnixFileMode(file) & OfOthers) != 0;

    private static bool IsReachable(HostPort? listen) => listen is { } address && !HostNames.IsLoopback(address.Host);
}
