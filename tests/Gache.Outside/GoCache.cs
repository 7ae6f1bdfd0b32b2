using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>The build cache of all tests that run Go. With an empty cache, each would compile Go's standard library again.</summary>
internal static class GoCache
{
    /// <summary>The value for <c>GOCACHE</c>.</summary>
    public static string Folder { get; } = Path.Combine(ReleasedProgram.CacheFolder(), "gache", "go");
}
