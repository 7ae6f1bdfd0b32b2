namespace Gache.EndToEnd.Harness;

/// <summary>The server of the short form: a copy of the program that was built with the tests, with ReadyToRun code.</summary>
/// <remarks>The tests start hundreds of processes. Without this copy, each of them would compile the same code while it starts.</remarks>
internal static class PrecompiledProgram
{
    private static readonly string[] NeededAtStart = ["gache", "System.", "OpenTelemetry"];

    /// <summary>The path of the compiler; null in a project that has no short form.</summary>
    public static string? Compiler { get; } = AppContext.GetData("Gache.Crossgen") as string;

    /// <summary>Brings the copy up to date, and returns its folder.</summary>
    public static string Update()
    {
        string built = Path.GetDirectoryName(ServerBinary.BuiltWithThis("src/Gache.Cli", "gache"))!;
        DirectoryInfo copy = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, "precompiled"));
        string[] references =
        [
            "-r", $"{built}/*.dll",
            "-r", $"{Path.GetDirectoryName(typeof(object).Assembly.Location)}/*.dll",
            "-r", $"{Path.GetDirectoryName(typeof(Microsoft.AspNetCore.Http.HttpContext).Assembly.Location)}/*.dll",
        ];
        DirectoryInfo work = copy.CreateSubdirectory($"{Environment.ProcessId}");
        foreach (FileInfo file in new DirectoryInfo(built).EnumerateFiles())
        {
            string target = Path.Combine(copy.FullName, file.Name), draft = Path.Combine(work.FullName, file.Name);
            if (File.GetLastWriteTimeUtc(target) == file.LastWriteTimeUtc) continue;
            if (IsWorthCompiling(file)) BuildProcess.Run(Compiler!, [file.FullName, "-O", "-o", draft, .. references]);
            else file.CopyTo(draft, overwrite: true);
            File.SetLastWriteTimeUtc(draft, file.LastWriteTimeUtc);
            File.Move(draft, target, overwrite: true); // another test process never sees half a file
        }

        work.Delete(recursive: true);
        return copy.FullName;
    }

    private static bool IsWorthCompiling(FileInfo file) =>
        file.Extension == ".dll" && NeededAtStart.Any(prefix => file.Name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}
