using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Node.Commands;
using Gache.Redis.Scripts;
using Gache.Replication.Node;
using Gache.Search;

namespace Gache.Redis.Search;

/// <summary>Reads and changes the cluster's catalog of indexes for one command, and copies it to the shards.</summary>
/// <param name="session">The session of the command.</param>
/// <param name="permit">The permit of the command.</param>
internal sealed class ClusterCatalog(RedisSession session, Permit permit)
{
    /// <summary>The catalog that this command or this node has read last. Only <see cref="ReadAsync"/> makes it current.</summary>
    public StoredCatalog Known { get; private set; } = session.Host.LastCatalog;

    /// <summary>Reads the original. Returns the error, or null.</summary>
    public async Task<RespError?> ReadAsync()
    {
        CommandOperation read = await ScriptLookup.RunAsync(session, StoredCatalog.Reading(), permit).ConfigureAwait(false);
        if (read.Error is null) session.Host.LastCatalog = Known = Known.UpdatedTo(Replies.ToArgs(read.Result.Value).Span(0));
        return read.Error;
    }

    /// <summary>Replaces the original if it still is <see cref="Known"/>. Returns null if another client was first.</summary>
    public async Task<CommandOutcome?> TryReplaceAsync(Catalog catalog)
    {
        var next = StoredCatalog.Of(catalog);
        if (next.Version == Known.Version) return new(CommandOutcomeKind.Done);
        CommandOperation written = await ScriptLookup.RunAsync(session, next.Replacing(Known.Version), permit).ConfigureAwait(false);
        if (written.Error is { } error) return CommandOutcome.OfError(error, written.IsUnknown);
        if (written.Result.Value.Span.StartsWith(":0"u8)) return null;
        session.Host.LastCatalog = Known = next;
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
    public Task<RespError?> SpreadAsync() => session.Host.Node.CatalogCopies.SpreadAsync(session.Deadline.LeftToStart);
}
