using Gache.Tests;

namespace Gache.Server.Tests;

/// <summary>Reads the project's files, whatever folder the tests run in.</summary>
internal static class SourceFiles
{
    public static string PathOf(string file) => Path.Combine(Clone.Root, file);
}
