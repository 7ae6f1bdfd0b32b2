using Gache.Primitives.Files;
using Gache.Primitives.Keys;

namespace Gache.Cli.Keys;

/// <summary>
/// Writes a key, and beside it the certificates for clients. It replaces each file in one step: a node that reads at the same time gets the old file
/// or the new one.
/// </summary>
internal static class KeyFiles
{
    /// <summary>The ending of the name of the file for clients.</summary>
    public const string AuthorityEnding = ".ca";

    /// <summary>Returns the path of the file for clients, which is in the same folder as the key. A pipe has none.</summary>
    public static string? AuthorityOf(string path) => UserFile.IsPlain(path) ? Path.ChangeExtension(path, AuthorityEnding) : null;

    /// <summary>Writes the key and the file for clients, each if it has a name. Returns what went wrong, or null.</summary>
    public static string? Write(string? path, string? authority, ClusterKey key)
    {
        if (path is not null && authority is not null && path == authority)
            return $"{path} cannot be both the key and the CA certificate for clients: choose two names";
        try
        {
            if (path is not null) UserFile.WriteText(path, key.ToSecretPem(), isSecret: true);
            if (authority is not null) UserFile.WriteText(authority, key.ToAuthorityPem(), isSecret: false);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"the key cannot be written: {e.Message}";
        }
    }

    /// <summary>Writes a retired key, if there is one and it has a name. Returns what went wrong, or null.</summary>
    public static string? Retire(string? path, RetiredKey? retired)
    {
        if (path is null || retired is null) return null;
        if (UserFile.IsPlain(path) && ClusterKey.TryRead(path, out ClusterKey? other, out _)
            && other.Digits.Except(retired.Key.Digits).Any())
            return $"{path} contains another key, which may still be needed: choose another name with --retired-key FILE";
        try
        {
            UserFile.WriteText(path, retired.ToSecretPem(), isSecret: true);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"the retired key cannot be written, so the old key was not dropped: {e.Message}";
        }
    }
}
