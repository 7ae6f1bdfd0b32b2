using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Scans;
using Gache.Node.Sessions;
using Gache.Replication.Node;
using Gache.Search;
using Gache.Store.Scans;
using static Gache.Node.Sessions.CommandOutcome;

namespace Gache.Node.Indexes;

/// <summary>The <c>FT.*</c> commands. The client's node answers them, because they need all shards.</summary>
internal static class SearchCommands
{
    /// <summary>A larger command or reply is not handled on a thread that has other clients.</summary>
    public const int SmallBytes = 32 * 1024;

    private const int MaxCommandBytes = 1 << 20;

    private static readonly RespError TooLarge = new(ErrorKind.CommandTooLarge, "ERR a search command must not exceed 1 MiB");

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Change("FT.CREATE", "index [option…] SCHEMA field…", -2, "creates an [index](json-and-search.md#indexes)"),
        Change("FT.ALTER", "index SCHEMA ADD field…", -2, "adds fields"),
        Change("FT.DROPINDEX", "index [DD]", -2, "drops an index; `DD` deletes its documents"),
        Change("FT.DROP", "index [KEEPDOCS]", -2, "drops an index with its documents"),
        Change("FT.ALIASADD", "alias index", 3, "adds an alias"),
        Change("FT.ALIASUPDATE", "alias index", 3, "adds or moves an alias"),
        Change("FT.ALIASDEL", "alias", 2, "removes an alias"),
        Query("FT.SEARCH", "index query [option…]", -3, "[finds documents](json-and-search.md#queries)"),
        Query("FT.AGGREGATE", "index query [step…]", -3, "groups and sums documents"),
        Query("FT.TAGVALS", "index field", 3, "lists a field's tags"),
        Query("FT.INFO", "index", -2, "describes an index"),
        new("FT.ALIASLIST", CommandGroup.Search, "index", 2, "lists the aliases of an index") { Later = ListAsync },
        new("FT._LIST", CommandGroup.Search, "", -1, "lists the indexes") { Later = ListAsync },
    ];

    /// <summary>Returns the error unless a client may use all keys that an index can ever have (P13); null for no index.</summary>
    public static RespError? ErrorOfRights(Grant grant, IndexDefinition? index, KeyAccess access)
    {
        for (int i = 0; i < index?.Prefixes.Count; i++)
        {
            if (!grant.HasEnded && grant.KeyRights.Allows(access, index.Prefixes[i], isPrefix: true)) continue;
            string verbs = access == KeyAccess.Read ? "read" : "read and write";
            return $"NOPERM this command requires the permission to {verbs} all keys with the prefixes of the index";
        }

        return null;
    }

    private static RedisCommand Query(string name, string syntax, int arity, string summary) =>
        new(name, CommandGroup.Search, syntax, arity, summary) { Access = KeyAccess.Read, Needs = Rights.Read, Later = QueryAsync };

    private static RedisCommand Change(string name, string syntax, int arity, string summary) => Query(name, syntax, arity, summary) with
    {
        Access = KeyAccess.ReadWrite, Needs = Rights.Read | Rights.Write, Later = ChangeAsync,
    };

    private static async Task QueryAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (args.Length > SmallBytes) await session.Host.Router.Yield();
        session.Login.Identify(out Grant grant);
        RespError? error = args.Length > MaxCommandBytes
            ? TooLarge
            : await new SearchRun(session, grant, args.ToArrays()).RunAsync(reply).ConfigureAwait(false);
        if (error is not null) reply.Error(error);
    }

    private static async Task ListAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        var catalog = new ClusterCatalog(session, Grant.Open.Present);
        if (await catalog.ReadAsync().ConfigureAwait(false) is { } error) reply.Error(error);
        else if (args.Is(0, "FT.ALIASLIST"u8)) catalog.Known.Catalog.WriteAliases([.. args.Span(1)], new SearchReply(reply));
        else catalog.Known.Catalog.WriteList(new SearchReply(reply));
    }

    private static async Task ChangeAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        CommandOutcome outcome = args.Length > MaxCommandBytes ? OfError(TooLarge)
            : session.Database != 0 && args.Is(0, "FT.CREATE"u8) ? OfError("Cannot create index on db != 0")
            : await ChangeAsync(session, args.ToArrays()).ConfigureAwait(false);
        if (outcome.Error is null) reply.Ok();
        else reply.Error(outcome.Error, outcome.Kind == CommandOutcomeKind.Unknown);
    }

    /// <summary>Computes the change at this node. So an error, such as "Index already exists", needs only a read.</summary>
    private static async Task<CommandOutcome> ChangeAsync(RedisSession session, byte[][] command)
    {
        session.Login.Identify(out Grant grant);
        Permit permit = grant.Present;
        var catalog = new ClusterCatalog(session, permit);
        (CommandOutcome? outcome, long removed) = (null, 0);
        while (outcome is null) outcome = await TryChangeAsync().ConfigureAwait(false);
        if (removed == 0) return outcome.Value;

        RespError? error = outcome.Value.Error;
        string? user = grant.IsOpen ? null : AccessLog.NameOf(grant);
        DeletionLog.Write(session.Host.Log, "FT.DROPINDEX DD", user, session.Connection.Address, removed, isExact: error is null);
        return error is null
            ? outcome.Value
            : OfError(RedisErrors.UnknownBecause($"documents were deleted, but the index may remain ({error.Text})"), isUnknown: true);

        async Task<CommandOutcome?> TryChangeAsync()
        {
            if (await catalog.ReadAsync().ConfigureAwait(false) is { } unread) return OfError(unread);
            CatalogChange change = catalog.Known.Catalog.Change(command);
            RespError? refusal = change.Error
                ?? ErrorOfRights(grant, change.Index, KeyAccess.ReadWrite)
                ?? ErrorOfRights(grant, catalog.Known.Catalog.Find(command[1]), KeyAccess.ReadWrite); // the index that loses an alias
            if (refusal is not null) return OfError(refusal);

            // The documents go first. After a failure the index is still there, so the client can repeat its command.
            foreach (byte[] prefix in change.DeletesDocuments ? change.Index!.Prefixes : [])
                if (await RemoveDocumentsAsync(change.Index!, prefix).ConfigureAwait(false) is { } failure) return failure;
            return await catalog.TryReplaceAsync(change.Catalog!).ConfigureAwait(false);
        }

        async Task<CommandOutcome?> RemoveDocumentsAsync(IndexDefinition index, byte[] prefix)
        {
            for (ScanPosition next = ScanPosition.Start; !next.IsEnd;)
            {
                CommandOperation slice =
                    await ScriptLookup.RunAsync(session, DocumentRemoval.Of(index, prefix, next), permit).ConfigureAwait(false);
                if (slice.Error is { } failure) return OfError(failure, slice.IsUnknown);
                (next, long keys) = DocumentRemoval.ReadReply(slice.Result.Value);
                removed += keys;
                if (session.Deadline.MayStart()) session.Deadline.Start();
            }

            return null;
        }
    }
}
