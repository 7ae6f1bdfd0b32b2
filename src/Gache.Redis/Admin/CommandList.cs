using System.Text;
using Gache.Commands;
using Gache.Redis.Search;

namespace Gache.Redis.Admin;

/// <summary>Answers COMMAND from the table.</summary>
internal static class CommandList
{
    private const int MostNames = 512; // more than Redis has commands (P10)
    private const int MostBytesOfRow = 640; // in a reply; a subcommand is a row of its own
    private const int MostBytesOfKey = 64; // in a reply, beside the key itself

    /// <summary>The commands and their subcommands by their names.</summary>
    private static readonly Dictionary<string, RedisCommand> Rows = RedisCommands.All
        .SelectMany(static command => Subcommands.Of(command).Prepend(command))
        .ToDictionary(static command => command.Name, StringComparer.OrdinalIgnoreCase);

    private static readonly int LongestName = Rows.Keys.Max(static name => name.Length);

    /// <summary>Answers the command.</summary>
    public static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        RespError? error = null;
        if (args.Is(1, "COUNT"u8) && args.Count == 2) reply.Number(RedisCommands.All.Count(one => Exists(session, one)));
        else if (args.Count == 1 || args.Is(1, "INFO"u8) || args.Is(1, "DOCS"u8)) error = Describe(session, args, reply);
        else if (args.Is(1, "LIST"u8)) error = List(session, args, reply);
        else if ((args.Is(1, "GETKEYS"u8) || args.Is(1, "GETKEYSANDFLAGS"u8)) && args.Count > 2) error = FindKeys(session, args, reply);
        else error = RedisCommands.UnknownSubcommand(args);
        if (error is not null) reply.Error(error);
    }

    /// <summary>Answers a command whose reply may have to wait for memory.</summary>
    public static Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        Answer(session, args, reply);
        return Task.CompletedTask;
    }

    private static bool Exists(RedisSession session, RedisCommand command) => !command.NeedsJson || session.Host.HasJson;

    private static RespError? Describe(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (args.Count - 2 > MostNames)
            return new(ErrorKind.CommandTooLarge, $"ERR COMMAND can describe at most {MostNames} commands at once");

        RedisCommand?[] named = args.Count <= 2
            ? [.. RedisCommands.All.Where(one => Exists(session, one))]
            : [.. Enumerable.Range(2, args.Count - 2).Select(Find)];
        RedisCommand[] known = [.. named.OfType<RedisCommand>()];
        long rows = args.Count <= 2 ? 0 : known.Sum(static one => 1 + Subcommands.Of(one).Length); // the whole table is small
        if (session.ReserveReply(rows * MostBytesOfRow) is { } full) return full;
        if (args.Is(1, "DOCS"u8))
        {
            reply.Map(known.Length);
            foreach (RedisCommand command in known) CommandDescriptions.WriteDocs(reply, command);
            return null;
        }

        reply.Array(named.Length);
        foreach (RedisCommand? command in named)
        {
            if (command is null) reply.Null();
            else CommandDescriptions.WriteInfo(reply, command);
        }

        return null;

        RedisCommand? Find(int at) =>
            args[at].Length <= LongestName && Rows.TryGetValue(args.Text(at), out RedisCommand? row) && Exists(session, row) ? row : null;
    }

    private static string? List(RedisSession session, RespArgs args, RespWriter reply)
    {
        Func<RedisCommand, bool>? isWanted = args.Count == 2 ? static _ => true
            : args.Count != 5 || !args.Is(2, "FILTERBY"u8) ? null
            : args.Is(3, "MODULE"u8)
                ? one => BuiltInModules.Of(session.Host, session.Login.Scope)
                    .Any(module => module.Group == one.Group && Ascii.Equals(args.Span(4), module.Name))
            : args.Is(3, "ACLCAT"u8) ? one => CommandFlags.CategoriesOf(one).Exists(name => Ascii.EqualsIgnoreCase(args.Span(4), name))
            : args.Is(3, "PATTERN"u8) ? one => Glob.IsMatch(args.Span(4), Encoding.ASCII.GetBytes(one.Name), ignoresCase: true)
            : null;
        if (isWanted is null) return CommandErrors.Syntax;
        IEnumerable<RedisCommand> own = Rows.Values.Where(one => !session.Login.Scope.IsApplication || one.Applications.Allows(one.Name));
        RedisCommand[] found = [.. own.Where(one => Exists(session, one) && isWanted(one))];
        reply.Array(found.Length);
        foreach (RedisCommand command in found) reply.Bulk(command.Name.ToLowerInvariant());
        return null;
    }

    private static RespError? FindKeys(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (RedisCommands.Find(args.Span(2)) is not { } command || !Exists(session, command)) return "ERR Invalid command specified";
        if (command.Keys.First == 0) return "ERR The command has no key arguments";
        RespArgs call = args.From(2);
        if (!command.Takes(call.Count)) return "ERR Invalid number of arguments specified for command";
        KeyIndexes keys = command.Keys.In(call);
        if (session.ReserveReply(args.Length + ((long)keys.Count * MostBytesOfKey)) is { } full) return full;

        bool withFlags = args.Is(1, "GETKEYSANDFLAGS"u8);
        reply.Array(keys.Count);
        foreach (int at in keys)
        {
            if (withFlags) reply.Array(2);
            reply.Bulk(call.Span(at));
            if (!withFlags) continue;
            CommandDescriptions.WriteFlags(reply, CommandFlags.FlagsOfKey(command, command.AccessToKey(call, at), at == keys.First));
        }

        return null;
    }
}
