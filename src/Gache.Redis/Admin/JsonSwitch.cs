using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Scans;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Redis.Admin;

/// <summary>The conditions of <c>CONFIG SET json</c>.</summary>
internal sealed class JsonSwitch(RedisSession session)
{
    private readonly RedisHost server = session.Host;
    private readonly bool wasOn = session.Host.HasJson;

    /// <summary>Returns why the setting cannot be changed, or null.</summary>
    public async Task<RespError?> CheckAsync(bool turnsOn)
    {
        if (!turnsOn) return await FindUseAsync().ConfigureAwait(false);
        return await session.AwaitSettingsAsync().ConfigureAwait(false) ? null : RedisErrors.Starting;
    }

    /// <summary>Turns JSON on again if a client has begun to use it since the check. Returns the error then, else null.</summary>
    /// <remarks>Call this when each shard's log has the setting. No leader creates a document after that.</remarks>
    public async Task<RespError?> UndoIfUsedAsync()
    {
        if (!wasOn || await FindUseAsync().ConfigureAwait(false) is not { } use) return null;
        ClusterSettings on = ClusterSettings.None.With(SettingId.Json, 1, date: 0);
        await server.Node.SettingsExchange.ChangeAsync(on, () => session.Deadline.LeftToStart).ConfigureAwait(false); // or it spreads later
        return use;
    }

    private async Task<RespError?> FindUseAsync()
    {
        if (server.Shard is not { } own) return RedisErrors.Starting;
        for (int database = 0; database < Databases.Count; database++)
            if (await FindDocumentAsync(own, database).ConfigureAwait(false) is { } error) return error;

        bool hasApplications = server.Access?.Rules?.Document.Applications.Count > 0;
        if (hasApplications && await FindDocumentAsync(own, database: null).ConfigureAwait(false) is { } used) return used;
        var exists = new Invocation(CommandTable.Find("EXISTS"u8)!, RespArgs.Of("EXISTS"u8.ToArray(), ReservedKeys.IndexCatalog.ToArray()));
        var call = new CommandCall([exists]) { Options = session.Options with { ReportsKeys = false } };
        CommandOperation catalog = await session.CallAsync(Grant.Forwarded, call).ConfigureAwait(false);
        if (catalog.Error is not null || catalog.Result.Value.Span.SequenceEqual(":0\r\n"u8)) return catalog.Error;
        return "ERR JSON stays on, because search indexes exist. FT._LIST names them, and FT.DROPINDEX removes one";
    }

    private static bool IsCatalogOfApplication(ReadOnlySpan<byte> key) =>
        CatalogKeys.ScopeOf(key) is { IsApplication: true } scope && key.SequenceEqual(CatalogKeys.OriginalOf(scope));

    /// <summary>Scans a database in all shards, or all but database 0 for null. The error names no key (P13).</summary>
    private async Task<RespError?> FindDocumentAsync(IShard own, int? database)
    {
        byte[] prefix = (database is { } one ? Databases.PrefixOf(one) : ReservedKeys.Prefix).ToArray();
        var pages = new KeyPages(Grant.Forwarded, server.Work, server.Router, own, isInCluster: server.Router.Cluster is not null);
        PageBounds bounds = new(Slot.Count - 1, ScanQuery.MaxKeysOfPage, ScanQuery.MaxBytesOfPage, WithValues: false);
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd; session.Deadline.Start())
        {
            var page = new ScanMerge(at, bounds.LastSlot, bounds.MaxKeys, bounds.MaxBytes);
            RequestFailure? stop = await pages.ReadAsync(page, prefix, bounds, CancellationToken.None).ConfigureAwait(false);
            await server.Router.Yield(); // a lone member returns pages at once, and other clients need this thread
            string holder = database is null ? "an application" : $"database {database}";
            if (page.Keys.Any(static key => key.Collection is { Kind: ValueKind.Json }))
                return $"ERR JSON stays on, because {holder} has documents. To find them, use SCAN with TYPE ReJSON-RL";
            if (page.Keys.Any(static key => IsCatalogOfApplication(key.Key.Span)))
                return "ERR JSON stays on, because an application has search indexes. FT._LIST names them, and FT.DROPINDEX removes one";
            if (stop is not null) return RedisErrors.Of(stop.Declined);
            if (!session.Deadline.MayStart()) return RedisErrors.Late; // the deadline may have answered
            at = page.Position;
        }

        return null;
    }
}
