using System.Diagnostics;

namespace Gache.EndToEnd.Harness;

/// <summary>Describes a build that a test starts.</summary>
internal static class BuildProcess
{
    // `dotnet test` sets such variables for its own build, and a git hook sets GIT_DIR.
    private static readonly string[] OfOthers = ["MSBUILD", "DOTNET_CLI_TEST", "GACHE_", "GIT_"];

    /// <summary>Returns a process whose output is redirected, and which sees no variables of the build or the tests around it.</summary>
    public static ProcessStartInfo StartInfo(string file, string[] arguments, string folder)
    {
        var start = new ProcessStartInfo(file, arguments)
        {
            WorkingDirectory = folder, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        foreach (string variable in start.Environment.Keys.Where(IsOfOthers).ToArray()) start.Environment.Remove(variable);

        // Other tests use the processors meanwhile, so the SDK's programs should take little of them. They build the same either way.
        start.Environment["UseSharedCompilation"] = "true";
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0";
        start.Environment["DOTNET_gcServer"] = "0";
        start.Environment["DOTNET_gcConcurrent"] = "0";
        start.Environment["DOTNET_GCgen0size"] = "10000000"; // 256 MiB, in hexadecimal
        return start;
    }

    private static bool IsOfOthers(string variable) =>
        OfOthers.Any(prefix => variable.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}
