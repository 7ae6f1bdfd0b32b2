using Gache.Commands;
using Gache.Store;

namespace Gache.Redis.Search;

/// <summary>Shows JSON and search as modules of Redis, because libraries look for their names and versions.</summary>
internal static class BuiltInModules
{
    private static readonly (string Name, int Version, CommandGroup Group)[] All =
        [("ReJSON", 20_809, CommandGroup.Json), ("search", 21_020, CommandGroup.Search)];

    /// <summary>Returns the modules that a client sees at present. Libraries must not find a search that refuses them.</summary>
    public static (string Name, int Version, CommandGroup Group)[] Of(RedisHost server, Scope scope) =>
        server is not { HasJson: true, Sentinel: null } ? []
        : ClusterCatalog.NeedsUpgrade(server, scope) ? Array.FindAll(All, static module => module.Group != CommandGroup.Search)
        : All;

    /// <summary>Writes the list for MODULE LIST and HELLO.</summary>
    public static void Write(RedisSession session, RespWriter reply)
    {
        var modules = Of(session.Host, session.Login.Scope);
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
