using System.Collections.Concurrent;
using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Node.Commands;
using Gache.Redis.Scripts;
using Gache.Replication.Node;
using Gache.Search;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Redis.Search;

/// <summary>Reads and changes the catalog of a session's scope for one command, and copies it to the shards.</summary>
/// <param name="session">The session of the command.</param>
/// <param name="permit">The permit of the command.</param>
internal sealed class ClusterCatalog(RedisSession session, Permit permit)
{
    /// <summary>The owner of the catalog.</summary>
    public Scope Scope { get; } = session.Login.Scope;

    /// <summary>The catalog that this command or this node has read last. Only <see cref="ReadAsync"/> makes it current.</summary>
    public StoredCatalog Known { get; private set; } =
        session.Host.LastCatalogs.GetValueOrDefault(session.Login.Scope, StoredCatalog.Empty);

    /// <summary>Returns true if a scope is an application, and its shards are known to be too old for its indexes.</summary>
    /// <remarks>The leaders have the last word. But one of version 0.8.0 could not name the cause.</remarks>
    public static bool NeedsUpgrade(RedisHost host, Scope scope)
    {
        if (scope is not { IsApplication: true, Slot: null }) return false;
        uint? level = host.Router.Cluster is { RoutesOnly: true, Map: var map }
            ? map.LeaderOf(map.OwnerOf(CatalogKeys.HomeSlotOf(scope)).Shard)?.FeatureLevel
            : host.Shard?.Status is { HasCaughtUp: true } own ? own.FeatureLevel : null;
        return level < FeatureGates.ApplicationIndexes;
    }

    /// <summary>Reads the original. Returns the error, or null.</summary>
    public async Task<RespError?> ReadAsync()
    {
        if (NeedsUpgrade(session.Host, Scope)) return StoredCatalog.NeedsUpgrade;
        CommandOperation read = await ScriptLookup.RunAsync(session, StoredCatalog.Reading(Scope), permit).ConfigureAwait(false);
        if (read.Error is null) Keep(Known.UpdatedTo(Replies.ToArgs(read.Result.Value).Span(0)));
        return read.Error;
    }

    /// <summary>Replaces the original if it still is <see cref="Known"/>. Returns null if another client was first.</summary>
    public async Task<CommandOutcome?> TryReplaceAsync(Catalog catalog)
    {
        var next = StoredCatalog.Of(catalog);
        if (next.Version == Known.Version) return new(CommandOutcomeKind.Done);
        Invocation replacing = next.Replacing(Scope, Known.Version);
        CommandOperation written = await ScriptLookup.RunAsync(session, replacing, permit).ConfigureAwait(false);
        if (written.Error is { } error) return CommandOutcome.OfError(error, written.IsUnknown);
        if (written.Result.Value.Span.StartsWith(":0"u8)) return null;
        Keep(next);
        await SpreadAsync().ConfigureAwait(false); // a shard that misses the change gets it later
        return new(CommandOutcomeKind.Done);
    }

    /// <summary>Drops all indexes. Returns the error, or null.</summary>
    public async Task<RespError?> ClearAsync()
    {
        while (true)
        {
            if (await ReadAsync().ConfigureAwait(false) is { } error) return error;
            if (await TryReplaceAsync(Catalog.Empty).ConfigureAwait(false) is { } outcome) return outcome.Error;
        }
    }

    /// <summary>Copies the original to the other shards. Returns an error that a retry would get, too.</summary>
    public Task<RespError?> SpreadAsync() => session.Host.Node.CatalogCopies.SpreadAsync(Scope, session.Deadline.LeftToStart);

    /// <summary>Keeps a catalog for later commands. When a further scope comes, the node forgets those of removed applications.</summary>
    private void Keep(StoredCatalog catalog)
    {
        Known = catalog;
        ConcurrentDictionary<Scope, StoredCatalog> last = session.Host.LastCatalogs;
        bool isFurther = catalog != StoredCatalog.Empty && !last.ContainsKey(Scope);
        if (catalog == StoredCatalog.Empty) last.TryRemove(Scope, out _);
        else last[Scope] = catalog;
        foreach (Scope other in isFurther ? last.Keys : [])
            if (session.Host.Live.Applications.IsRemoved(other.Application)) last.TryRemove(other, out _);
    }
}
