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
        start.Environment["SharedCompilationId"] = ""; // ./gache would start a server of its own
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0";
        start.Environment["DOTNET_gcServer"] = "0";
        start.Environment["DOTNET_gcConcurrent"] = "0";
        start.Environment["DOTNET_GCgen0size"] = "10000000"; // 256 MiB, in hexadecimal
        return start;
    }

    /// <summary>Runs a build in the root of the clone. Returns false if it ends with <paramref name="toleratedCode"/>.</summary>
    /// <exception cref="InvalidOperationException">It has failed with another code. The message has its output.</exception>
    public static bool Run(string file, string[] arguments, int? toleratedCode = null)
    {
        using Process build = Process.Start(StartInfo(file, arguments, ServerBinary.Root))!;
        Task<string> output = build.StandardOutput.ReadToEndAsync();
        string errors = build.StandardError.ReadToEnd();
        build.WaitForExit();
        if (build.ExitCode == 0 || build.ExitCode == toleratedCode) return build.ExitCode == 0;
        throw new InvalidOperationException($"{file} {string.Join(' ', arguments)} ended with {build.ExitCode}\n{output.Result}{errors}");
    }

    private static bool IsOfOthers(string variable) =>
        OfOthers.Any(prefix => variable.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}
