using Gache.Node.Problems;

namespace Gache.Node.Access;

/// <summary>
/// The API port's knowledge about a client's connection. Its listener sets this as a feature of the connection if the node speaks TLS.
/// </summary>
/// <param name="IsEncrypted">True if the connection uses TLS.</param>
/// <param name="Pair">The digits of the pair of the cluster's key that signed the client's certificate; null if there is none.</param>
internal sealed record ConnectionTrust(bool IsEncrypted, string? Pair)
{
    /// <summary>The failed logins after which a connection is closed.</summary>
    public const int MaxFailedLogins = 100;

    /// <summary>Why the client gets only the pages without data, whatever its login; null if it may go on.</summary>
    public Declined? Refusal { get; init; }

    /// <summary>The user that the client's checked certificate names; null if there is none, or if such names do not count.</summary>
    public string? CertifiedName { get; init; }

    /// <summary>True if the client has the cluster's key. It is then an administrator.</summary>
    public bool HasClusterKey => Pair is not null;
}
