using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Scans;
using Gache.Redis.Scripts;
using Gache.Replication.Node;
using Gache.Search;
using Gache.Store.Scans;
using static Gache.Redis.CommandOutcome;

namespace Gache.Redis.Search;

/// <summary>Runs a command that changes the catalog. This node computes the change, so "Index already exists" needs only a read.</summary>
/// <param name="session">The client's session.</param>
/// <param name="grant">The client's rights.</param>
/// <param name="command">The name and the arguments.</param>
internal sealed class IndexChange(RedisSession session, Grant grant, byte[][] command)
{
    private readonly Permit permit = grant.Present;
    private readonly ClusterCatalog catalog = new(session, grant.Present);
    private long removed;

    /// <summary>Runs the command. It begins again if another client changes the catalog first.</summary>
    public async Task<CommandOutcome> RunAsync()
    {
        while (true)
        {
            if (await catalog.ReadAsync().ConfigureAwait(false) is { } unread) return OfError(unread);
            CatalogChange change = catalog.Known.Catalog.Change(command);
            RespError? refusal = change.Error
                ?? SearchCommands.ErrorOfRights(grant, change.Index, KeyAccess.ReadWrite)
                ?? SearchCommands.ErrorOfRights(grant, catalog.Known.Catalog.Find(command[1]), KeyAccess.ReadWrite); // may lose an alias
            if (refusal is not null) return OfError(refusal);
            if (change.DeletesDocuments) return Report(await DropWithDocumentsAsync(change.Index!).ConfigureAwait(false));
            if (await catalog.TryReplaceAsync(change.Catalog!).ConfigureAwait(false) is { } outcome) return outcome;
        }
    }

    /// <summary>Deletes the documents first. After a failure the index is still there, so the client can repeat its command.</summary>
    /// <remarks>
    /// An alias may name another index meanwhile, so the name is not resolved again. If another client drops the index, this one stops:
    /// that client may already load new documents.
    /// </remarks>
    private async Task<CommandOutcome> DropWithDocumentsAsync(IndexDefinition index)
    {
        (int prefix, ScanPosition next) = (0, ScanPosition.Start);
        while (catalog.Known.Catalog.Find(index.Name)?.IsSameAs(index) is true)
        {
            if (prefix == index.Prefixes.Count)
            {
                Catalog rest = catalog.Known.Catalog.Change([[.. "FT.DROPINDEX"u8], index.Name]).Catalog!;
                if (await catalog.TryReplaceAsync(rest).ConfigureAwait(false) is { } outcome) return outcome;
            }
            else
            {
                Invocation removal = DocumentRemoval.Of(catalog.Scope, index, index.Prefixes[prefix], next);
                CommandOperation slice = await ScriptLookup.RunAsync(session, removal, permit).ConfigureAwait(false);
                if (slice.Error is { } failure) return OfError(failure, slice.IsUnknown);
                (next, long keys) = DocumentRemoval.ReadReply(slice.Result.Value);
                removed += keys;
                if (next.IsEnd) (prefix, next) = (prefix + 1, ScanPosition.Start);
                if (session.Deadline.MayStart()) session.Deadline.Start();
            }

            if (await catalog.ReadAsync().ConfigureAwait(false) is { } unread) return OfError(unread);
        }

        return catalog.Known.Catalog.Find(index.Name) is null
            ? new CommandOutcome(CommandOutcomeKind.Done)
            : OfError("ERR another client has changed the index meanwhile");
    }

    /// <summary>Logs the deletion. Other errors than "outcome unknown" would promise that nothing has changed.</summary>
    private CommandOutcome Report(CommandOutcome outcome)
    {
        if (removed == 0) return outcome;
        string? user = grant.IsOpen ? null : AccessLog.NameOf(grant);
        DeletionLog.Write(session.Host.Node.Log, "FT.DROPINDEX DD", user, session.Details.Address, removed, isExact: outcome.Error is null);
        return outcome.Error is { Text: var why }
            ? OfError(RedisErrors.UnknownBecause($"documents were deleted, but the index may remain ({why})"), isUnknown: true)
            : outcome;
    }
}
