using Gache.Tests;

namespace Gache.Cli.Tests;

/// <summary>The repository that this test was built from, and the programs of the same build.</summary>
internal static class BuiltPrograms
{
    public static string Root => Clone.Root;

    public static string Server { get; } = Built("Gache.Cli", "gache");

    private static string Built(string project, string program) =>
        Path.Combine(Root, "src", project, "bin", new DirectoryInfo(AppContext.BaseDirectory.TrimEnd('/')).Parent!.Name, "net11.0", program);
}
