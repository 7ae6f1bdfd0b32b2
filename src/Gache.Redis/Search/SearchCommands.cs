using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Search;
using Gache.Store.Settings;
using static Gache.Redis.Acl.ApplicationUse;
using static Gache.Redis.CommandOutcome;

namespace Gache.Redis.Search;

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
        Change("FT.CREATE", "index [option…] SCHEMA field…", -2, "creates an [index](search.md#indexes)"),
        Change("FT.ALTER", "index SCHEMA ADD field…", -2, "adds fields"),
        Change("FT.DROPINDEX", "index [DD]", -2, "drops an index; `DD` deletes its documents"),
        Change("FT.DROP", "index [KEEPDOCS]", -2, "drops an index with its documents"),
        Change("FT.ALIASADD", "alias index", 3, "adds an alias"),
        Change("FT.ALIASUPDATE", "alias index", 3, "adds or moves an alias"),
        Change("FT.ALIASDEL", "alias", 2, "removes an alias"),
        .. DocumentCommands.All,
        Query("FT.SEARCH", "index query [option…]", -3, "[finds documents](search.md#queries)"),
        Query("FT.AGGREGATE", "index query [step…]", -3, "groups and sums documents"),
        Query("FT.CURSOR", "READ index id [COUNT count] \\| DEL index id \\| GC index id", -2, "reads an aggregation in pages") with
        {
            Later = CursorCommand.RunAsync,
        },
        Query("FT.TAGVALS", "index field", 3, "lists a field's tags"),
        Query("FT.INFO", "index", -2, "describes an index"),
        new("FT.ALIASLIST", CommandGroup.Search, "index", 2, "lists the aliases of an index")
        {
            Applications = ForApplications, Later = ListAsync,
        },
        new("FT._LIST", CommandGroup.Search, "", -1, "lists the indexes") { Applications = ForApplications, Later = ListAsync },
    ];

    /// <summary>Returns the error unless a client may use all keys that an index can ever have (P13); null for no index.</summary>
    public static RespError? ErrorOfRights(Grant grant, IndexDefinition? index, KeyAccess access) =>
        ErrorOfRights(grant, index?.Prefixes ?? [], access);

    /// <summary>Returns the error unless a client may use all keys with the prefixes of an index.</summary>
    public static RespError? ErrorOfRights(Grant grant, IReadOnlyList<byte[]> prefixes, KeyAccess access)
    {
        foreach (byte[] prefix in prefixes)
        {
            if (!grant.HasEnded && grant.KeyRights.Allows(access, prefix, isPrefix: true)) continue;
            string verbs = access == KeyAccess.Read ? "read" : "read and write";
            return $"NOPERM this command requires the permission to {verbs} all keys with the prefixes of the index";
        }

        return null;
    }

    /// <summary>Returns the error if a query asks for more results than the settings allow; else null.</summary>
    public static string? ErrorOfLimit(IndexQuery? query, byte[] command, SettingValues values)
    {
        long most = Ascii.EqualsIgnoreCase(command, "FT.SEARCH"u8) ? values.MaxSearchResults : values.MaxAggregateResults;
        if (most < 0 || query?.LargestPage is not (int offset, int count) || Math.Max(offset, count) <= most) return null;
        return FormattableString.Invariant($"{(count > most ? "LIMIT" : "OFFSET")} exceeds maximum of {most}");
    }

    /// <summary>Returns the arguments of a query with the default dialect. A DIALECT of the client comes later, and so wins.</summary>
    private static byte[][] WithDialect(in RespArgs args, SettingValues values)
    {
        byte[][] all = args.ToArrays();
        bool hasDialect = values.SearchDialect > 1 && (args.Is(0, "FT.SEARCH"u8) || args.Is(0, "FT.AGGREGATE"u8));
        return hasDialect ? [.. all[..3], [.. "DIALECT"u8], [(byte)('0' + values.SearchDialect)], .. all[3..]] : all;
    }

    private static RedisCommand Query(string name, string syntax, int arity, string summary) =>
        new(name, CommandGroup.Search, syntax, arity, summary)
        {
            Applications = ForApplications, Access = KeyAccess.Read, Needs = Rights.Read, Later = QueryAsync,
        };

    private static RedisCommand Change(string name, string syntax, int arity, string summary) =>
        Query(name, syntax, arity, summary) with { Access = KeyAccess.ReadWrite, Needs = Rights.Read | Rights.Write, Later = ChangeAsync };

    private static async Task QueryAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (args.Length > SmallBytes) await session.Host.Router.Yield();
        session.Login.Identify(out Grant grant);
        if (args.Length > MaxCommandBytes)
        {
            reply.Error(TooLarge);
            return;
        }

        byte[][] command = IndexQuery.WithSeed(WithDialect(args, session.Host.Live.Values), session.Host.Random);
        RespError? error = await new SearchRun(session, grant, command).RunAsync(reply).ConfigureAwait(false);
        if (error is not null) reply.Error(error);
    }

    private static async Task ListAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        var catalog = new ClusterCatalog(session, Grant.Open.Present);
        if (await catalog.ReadAsync().ConfigureAwait(false) is { } error) reply.Error(error);
        else if (!args.Is(0, "FT.ALIASLIST"u8)) catalog.Known.Catalog.WriteList(new SearchReply(reply));
        else if (catalog.Known.Catalog.WriteAliases([.. args.Span(1)], new SearchReply(reply)) is { } missing) reply.Error(missing);
    }

    private static async Task ChangeAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        session.Login.Identify(out Grant grant);
        CommandOutcome outcome = args.Length > MaxCommandBytes ? OfError(TooLarge)
            : Store.Databases.NumberOf(session.Database) != 0 && args.Is(0, "FT.CREATE"u8) ? OfError("Cannot create index on db != 0")
            : await new IndexChange(session, grant, args.ToArrays()).RunAsync().ConfigureAwait(false);
        if (outcome.Error is null) reply.Ok();
        else reply.Error(outcome.Error, outcome.Kind == CommandOutcomeKind.Unknown);
    }
}
