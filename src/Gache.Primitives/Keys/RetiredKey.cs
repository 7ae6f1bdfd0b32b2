using System.Diagnostics.CodeAnalysis;
using Gache.Primitives.Files;

namespace Gache.Primitives.Keys;

/// <summary>A key that a rotation has dropped. The users in earlier backups have its signature, so a restore needs it.</summary>
/// <param name="Key">The dropped pairs.</param>
/// <param name="IsStolen">True if it was dropped after a theft. A thief may then have made the tokens that it signed.</param>
public sealed record RetiredKey(ClusterKey Key, bool IsStolen)
{
    private const string StolenLine = "# This key was stolen. Keep this line: a restore then ends the tokens in the backup.";

    /// <summary>Returns the file for a retired key, beside the present one: <c>cluster.retired-DIGITS.key</c>.</summary>
    /// <param name="keyFile">The file of the present key.</param>
    /// <param name="digits">The digits of the first retired pair.</param>
    public static string PathBeside(string keyFile, string digits) => Path.ChangeExtension(keyFile, $".retired-{digits}.key");

    /// <summary>Reads the file of a retired key, or any key file.</summary>
    /// <param name="path">The file's path.</param>
    /// <param name="retired">The key, or null.</param>
    /// <param name="fault">The reason why the file is not a key, with its path, for users.</param>
    public static bool TryRead(string path, [NotNullWhen(true)] out RetiredKey? retired, [NotNullWhen(false)] out string? fault)
    {
        retired = null;
        try
        {
            string text = UserFile.ReadText(path, ClusterKey.MaxFileBytes);
            if (ClusterKey.TryParse(text, out ClusterKey? key, out fault))
            {
                retired = new RetiredKey(key, text.Contains(StolenLine, StringComparison.Ordinal));
                return true;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            fault = e.Message;
        }

        fault = $"the retired key cannot be read from {path}: {fault}";
        return false;
    }

    /// <summary>Returns the text of its file. It is secret.</summary>
    public string ToSecretPem() => IsStolen ? $"{StolenLine}\n{Key.ToSecretPem()}" : Key.ToSecretPem();
}
