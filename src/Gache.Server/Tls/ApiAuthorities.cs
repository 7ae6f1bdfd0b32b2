using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;

namespace Gache.Server.Tls;

/// <summary>The CAs of <c>--api-ca</c>. They sign the certificates of clients, and those of nodes without the cluster's key.</summary>
/// <param name="All">Their certificates; at least one.</param>
internal sealed record ApiAuthorities(X509Certificate2Collection All)
{
    /// <summary>Says why <see cref="Overlaps"/> is refused.</summary>
    public const string Overlap = "--api-ca contains the CA of the cluster key, or a CA signed by the cluster key. "
        + "Every client would then be trusted as a node, with all permissions. Use a separate CA for clients";

    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    /// <summary>Reads a file. It must have nothing to do with the cluster's key, if there is one.</summary>
    public static bool TryRead(
        string path, ClusterKey? key, [NotNullWhen(true)] out ApiAuthorities? read, [NotNullWhen(false)] out string? fault)
    {
        try
        {
            read = new ApiAuthorities(Certificates.ParseAll(UserFile.ReadText(path, Certificates.MaxFileBytes)));
            fault = key is not null && read.Overlaps(key) ? Overlap : null;
            return fault is null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or CryptographicException)
        {
            (read, fault) = (null, $"--api-ca {path} cannot be used: {e.Message.TrimEnd('.')}");
            return false;
        }
    }

    /// <summary>Returns true if a certificate of these CAs could pass a <see cref="PeerHandshake"/> (P12).</summary>
    public bool Overlaps(ClusterKey key) => All.Any(one => key.Authorities.Any(pair =>
        pair.GetPublicKeyString() == one.GetPublicKeyString() || (pair.Subject == one.Issuer && key.FindFault(one) is null)));

    /// <summary>Returns true if both have the same certificates.</summary>
    public bool IsSameAs(ApiAuthorities? other) =>
        All.Count == other?.All.Count && All.Zip(other.All).All(static both => Certificates.AreSame(both.First, both.Second));

    /// <summary>Returns the rules for the certificate of a client.</summary>
    public X509ChainPolicy CreateClientPolicy()
    {
        X509ChainPolicy policy = Certificates.CreatePolicy(All);
        policy.ApplicationPolicy.Add(new Oid(ClientUse));
        return policy;
    }

    /// <summary>Returns why a chain is refused, as words that follow "the certificate"; null if it is valid.</summary>
    public string? FindFault(X509Chain chain) => Explain(Certificates.FindFaults(chain, All));

    /// <summary>Returns why other nodes with these CAs would refuse this node as a client. Dates have an alarm of their own.</summary>
    public string? FindFaultAsClient(OwnCertificate own)
    {
        using var chain = new X509Chain { ChainPolicy = CreateClientPolicy() };
        chain.ChainPolicy.ExtraStore.AddRange(own.Context.IntermediateCertificates.ToArray());
        _ = chain.Build(own.Context.TargetCertificate);
        return Explain(Certificates.FindFaults(chain, All) & ~X509ChainStatusFlags.NotTimeValid);
    }

    private static string? Explain(X509ChainStatusFlags faults) => faults switch
    {
        X509ChainStatusFlags.NoError => null,
        X509ChainStatusFlags.NotTimeValid => "or its CA has expired or is not valid yet",
        X509ChainStatusFlags.NotValidForUsage => "has the wrong extended key usage: clients need clientAuth, and servers need serverAuth",
        _ => "was not signed by a CA in --api-ca, or lacks an intermediate certificate",
    };
}
