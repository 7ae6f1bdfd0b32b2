using System.Globalization;

namespace Gache.Cli.Playground;

/// <summary>
/// Stores in a small file for how many shards and replicas a folder was made. In a playground of another shape, the nodes in the folder would not
/// find each other.
/// </summary>
internal static class FolderShape
{
    private const string FileName = "playground";

    /// <summary>Claims a folder for a playground with these options.</summary>
    /// <returns>Null if the folder is new or fits, otherwise the reason for the user.</returns>
    /// <exception cref="IOException">The file cannot be read or written.</exception>
    /// <exception cref="UnauthorizedAccessException">The file cannot be read or written.</exception>
    public static string? Claim(string folder, PlaygroundOptions options)
    {
        string file = Path.Combine(folder, FileName);
        string asked = string.Create(CultureInfo.InvariantCulture, $"--shards {options.Shards} --replicas {options.Replicas}");
        if (!File.Exists(file))
        {
            File.WriteAllText(file, asked + "\n");
            return null;
        }

        string made = File.ReadAllText(file).Trim();
        return made == asked ? null : $"{folder} was created with {made}: use the same options again. "
            + $"For {asked}, choose another directory";
    }
}
