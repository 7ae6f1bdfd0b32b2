using System.Security.Cryptography;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Libraries;

/// <summary>Installs the packages of a lock file once on a machine, in a folder outside the clone.</summary>
internal static class NpmPackages
{
    private static readonly string[] Manifests = ["package.json", "package-lock.json"];
    private static readonly TimeSpan InstallTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Returns the folder <c>node_modules</c> for the manifests in <paramref name="sources"/>.</summary>
    public static async Task<string> FindOrInstallAsync(string sources)
    {
        byte[] hash = SHA256.HashData(await File.ReadAllBytesAsync(Path.Combine(sources, "package-lock.json")));
        string installed = Path.Combine(ReleasedProgram.CacheFolder(), "gache", "npm", Convert.ToHexStringLower(hash.AsSpan(0, 8)));
        if (!Directory.Exists(installed)) await InstallAsync(sources, installed);
        return Path.Combine(installed, "node_modules");
    }

    private static async Task InstallAsync(string sources, string installed)
    {
        // Several tests of one process may install the same packages at once.
        string work = Directory.CreateDirectory($"{installed}.{Guid.NewGuid():N}").FullName;
        try
        {
            foreach (string file in Manifests) File.Copy(Path.Combine(sources, file), Path.Combine(work, file), overwrite: true);
            await using var npm = new ChildProcess("npm", "npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], work);
            Assert.True(await npm.ExitAsync(InstallTimeout) == 0, $"npm could not install the libraries:\n{npm.Log}");
            Directory.Move(work, installed); // the folder appears complete or not at all
        }
        catch (IOException) when (Directory.Exists(installed))
        {
            // Another test was faster.
        }
        finally
        {
            if (Directory.Exists(work)) Directory.Delete(work, recursive: true);
        }
    }
}
