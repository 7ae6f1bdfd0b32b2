using Gache.Commands;

namespace Gache.Redis.Search;

/// <summary>Shows JSON and search as modules of Redis, because libraries look for their names and versions.</summary>
internal static class BuiltInModules
{
    private static readonly (string Name, int Version, CommandGroup Group)[] All =
        [("ReJSON", 20_809, CommandGroup.Json), ("search", 21_020, CommandGroup.Search)];

    /// <summary>Returns the modules that clients see at present.</summary>
    public static (string Name, int Version, CommandGroup Group)[] Of(RedisHost server) =>
        server is { HasJson: true, Sentinel: null } ? All : [];

    /// <summary>Writes the list for MODULE LIST and HELLO.</summary>
    public static void Write(RedisSession session, RespWriter reply)
    {
        var modules = Of(session.Host);
        reply.Array(modules.Length);
        foreach ((string name, int version, _) in modules)
        {
            reply.Map(4);
            reply.Field("name", name);
            reply.Field("ver", version);
            reply.Field("path", "built-in");
            reply.Bulk("args");
            reply.Array(0);
        }
    }
}
