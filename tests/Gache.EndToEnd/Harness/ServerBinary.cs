using Gache.Tests;

namespace Gache.EndToEnd.Harness;

/// <summary>
/// The program. The short form runs <see cref="PrecompiledProgram"/>, and all others run that of <c>./gache native</c>. Also the load
/// tool and a baseline, built together with this test.
/// </summary>
internal static class ServerBinary
{
    // Opened as the script does it, so that a newer build in the same folder does not delete files in use.
    private static FileStream? inUse;

    private static readonly Lazy<string> Published = new(Publish);

    public static string Root => Clone.Root;

    /// <summary>
    /// The path of the server. <c>GACHE_TEST_SERVER</c> can name another published server, for example to measure another build.
    /// </summary>
    public static string Path => Instead.Value ?? Cli;

    /// <summary>Another server that the running test wants to start, or null.</summary>
    public static AsyncLocal<string?> Instead { get; } = new();

    /// <summary>The program for commands. It is of the present version, also while a test starts <see cref="Instead"/>.</summary>
    public static string Cli => Environment.GetEnvironmentVariable("GACHE_TEST_SERVER") ?? System.IO.Path.Combine(Published.Value, "gache");

    public static string Bench { get; } = BuiltWithThis("src/Gache.Bench", "gache-bench");

    /// <summary>The baseline: ASP.NET Core without a node behind it.</summary>
    public static string Bare { get; } = BuiltWithThis("bench/Gache.Bench.Bare", "gache-bench-bare");

    /// <summary>Returns the path of a program that was built together with this test.</summary>
    public static string BuiltWithThis(string project, string program) =>
        System.IO.Path.Combine(Root, project, "bin", new DirectoryInfo(AppContext.BaseDirectory.TrimEnd('/')).Parent!.Name, "net11.0", program);

    private static string Publish()
    {
        bool isShortForm = !Thorough.IsOn && TestContext.Current.TestCase is not { Explicit: true };
        string folder = isShortForm && PrecompiledProgram.Compiler is not null ? PrecompiledProgram.Update() : BuildNative();
        TestReport.EndBuild();
        return folder;
    }

    private static string BuildNative()
    {
        const int NoNativeCodeHere = 69;
        string script = System.IO.Path.Combine(Root, "gache");
        if (!BuildProcess.Run(script, ["native"], NoNativeCodeHere)) BuildProcess.Run(script, ["--version"]);
        string built = System.IO.Path.Combine(Root, ".gache-build/bin", File.ReadLines(System.IO.Path.Combine(Root, ".gache-build/seen")).First());
        inUse = new FileStream(System.IO.Path.Combine(built, ".in-use"), FileMode.Open, FileAccess.Read, FileShare.Read);
        return built;
    }
}
