namespace Gache.Node.Access;

/// <summary>
/// The API port's knowledge about a client's connection. Its listener sets this as a feature of the connection if the node has the
/// cluster's key.
/// </summary>
/// <param name="IsEncrypted">True if the connection uses TLS.</param>
/// <param name="Pair">The digits of the pair of the cluster's key that signed the client's certificate; null if there is none.</param>
internal sealed record ConnectionTrust(bool IsEncrypted, string? Pair)
{
    /// <summary>The failed logins after which a connection is closed.</summary>
    public const int MaxFailedLogins = 100;

    /// <summary>True if the client has the cluster's key. It is then an administrator.</summary>
    public bool HasClusterKey => Pair is not null;
}
