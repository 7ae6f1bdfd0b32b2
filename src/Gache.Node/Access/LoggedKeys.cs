namespace Gache.Node.Access;

/// <summary>How log lines about requests show a key (<c>--log-keys</c>). They never show a value.</summary>
internal enum LoggedKeys
{
    /// <summary>The first bytes of the key's SHA-256, so that the same key can be recognised.</summary>
    Hash,

    /// <summary>The first characters of the key, percent-encoded as the client sent them.</summary>
    Prefix,

    /// <summary>Nothing.</summary>
    None,
}
