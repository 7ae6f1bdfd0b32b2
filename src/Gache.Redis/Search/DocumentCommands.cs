using System.Globalization;
using Gache.Commands;
using Gache.Commands.Types.Hashes;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Replication.Node;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Search;

/// <summary>Answers <c>FT.ADD</c> and <c>FT.DEL</c>, with which applications from the time of RediSearch 1 write their hashes.</summary>
internal static class DocumentCommands
{
    private const int KeyAt = 2;
    private const int ScoreAt = 3;

    private static readonly CommandRow Delete = CommandTable.Find("DEL"u8)!;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Row("FT.ADD", "index key 1 [REPLACE [PARTIAL] [NOCREATE]] FIELDS field value…", -7, "writes a hash", AddAsync),
        Row("FT.DEL", "index key [DD]", -3, "removes a key", DeleteAsync),
    ];

    private static RedisCommand Row(string name, string syntax, int arity, string summary, AnswerLater answer) =>
        new(name, CommandGroup.Search, syntax, arity, summary)
        {
            Applications = ForApplications,
            Keys = new(KeyAt, KeyAt, 1), Access = KeyAccess.ReadWrite, Needs = Rights.Read | Rights.Write, Later = answer,
        };

    private static async Task AddAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (ReadAddition(args, out Invocation addition) is { } error) reply.Error(error);
        else await RunAsync(session, args, addition, reply).ConfigureAwait(false);
    }

    private static async Task DeleteAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (args.Count > 4) reply.Error(CommandErrors.WrongCount("FT.DEL"));
        else await RunAsync(session, args, new(Delete, RespArgs.Of("DEL"u8.ToArray(), args[KeyAt])), reply).ConfigureAwait(false);
    }

    /// <summary>Returns the error, or null.</summary>
    private static RespError? ReadAddition(in RespArgs args, out Invocation addition)
    {
        addition = default;
        if (!double.TryParse(args.Span(ScoreAt), CultureInfo.InvariantCulture, out double score)) return "Could not parse document score";
        if (score != 1) return "ERR gache does not support scores of single documents: give FT.ADD the score 1";
        AdditionOptions options = AdditionOptions.None;
        int at = ScoreAt + 1;
        for (; at < args.Count && !args.Is(at, "FIELDS"u8); at++)
        {
            if (args.Is(at, "REPLACE"u8)) options |= AdditionOptions.Replace;
            else if (args.Is(at, "PARTIAL"u8)) options |= AdditionOptions.Partial;
            else if (args.Is(at, "NOCREATE"u8)) options |= AdditionOptions.NoCreate;
            else return "ERR gache supports only the options REPLACE, PARTIAL and NOCREATE of FT.ADD, followed by FIELDS";
        }

        if (at + 2 >= args.Count) return "No field list found";
        addition = HashAddition.Of(args[KeyAt], options, args.From(at + 1));
        return null;
    }

    /// <summary>As in RediSearch, the index must exist, but only its prefixes decide whether it takes the key.</summary>
    private static async Task RunAsync(RedisSession session, RespArgs args, Invocation write, RespWriter reply)
    {
        session.Login.Identify(out Grant grant);
        Permit permit = grant.Present;
        var catalog = new ClusterCatalog(session, permit);
        RespError? error = await catalog.ReadAsync().ConfigureAwait(false) ?? (catalog.Known.Catalog.Find(args.Span(1)) is { } index
            ? SearchCommands.ErrorOfRights(grant, [.. index.Prefixes, args[KeyAt].ToArray()], KeyAccess.ReadWrite)
            : "Unknown Index name");
        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        var call = new CommandCall([write with { Database = session.Database }]) { Options = session.Options with { ReportsKeys = false } };
        CommandOperation written = await session.CallAsync(permit, call).ConfigureAwait(false);
        if (written.Error is { } failure) reply.Error(failure, written.IsUnknown);
        else written.WriteReply(reply);
    }
}
