using Gache.Store.Effects;

namespace Gache.Commands.Scripts;

/// <summary>The commands that a script may call: those on keys and channels, and a few that a client's node answers otherwise.</summary>
public static class CallableCommands
{
    private const int WorkOfInfo = 200_000;
    private const int WorkOfSection = 512;

    private static readonly CommandIndex<CommandRow> Index = new(
    [
        .. CommandTable.All.Where(static row => row.Script == ScriptArgument.None),
        Row("PING", -1, Ping),
        Row("ECHO", 2, static (context, in args) => context.Reply.Bulk(args.Span(1))),
        Row("TIME", 1, Time),
        Row("INFO", -1, Describe),
        Row("SELECT", 2, Select),
        Row("WAIT", 3, static (context, in _) => context.Reply.Number(0)), // the script's own changes are nowhere yet
        Row("WAITAOF", 4, static (context, in _) => context.Reply.Raw("*2\r\n:0\r\n:0\r\n"u8)),
        Row("KEYS", 2, ListedKeys.Keys),
        Row("SCAN", -2, ListedKeys.Scan),
        Row("DBSIZE", 1, ListedKeys.Count),
        Row("RANDOMKEY", 1, ListedKeys.Any),
    ]);

    /// <summary>Finds a command by its name, in upper or lower case.</summary>
    public static CommandRow? Find(ReadOnlySpan<byte> name) => Index.Find(name);

    private static CommandRow Row(string name, int arity, CommandFunction run) =>
        new(name, CommandGroup.Scripts, "", arity, "") { Run = run };

    private static void Ping(CommandContext context, in RespArgs args)
    {
        if (args.Count > 2) context.Fail(CommandErrors.WrongCount("PING"));
        else if (args.Count == 2) context.Reply.Bulk(args.Span(1));
        else context.Reply.Status("PONG"u8);
    }

    private static void Time(CommandContext context, in RespArgs args)
    {
        ulong time = context.ScriptTime ??= context.Stored.NextMicrosecond();
        context.Reply.Array(2);
        Span<byte> digits = stackalloc byte[Numbers.MaxRealBytes];
        context.Reply.Bulk(digits[..Numbers.Format(time / 1_000_000, digits)]);
        context.Reply.Bulk(digits[..Numbers.Format(time % 1_000_000, digits)]);
    }

    private static void Describe(CommandContext context, in RespArgs args)
    {
        context.NeedsLeader = true;
        if (context.Stored.IsOfFollower) context.Stored.Refuse(CommandEnd.NeedsLeader); // scripts expect the role "master"
        context.Stored.Spend(WorkOfInfo + ((long)args.Count * WorkOfSection));
        if (!context.Stored.IsRefused) context.Reply.Bulk(context.DescribeNode?.Invoke(args, context.Application) ?? "");
    }

    private static void Select(CommandContext context, in RespArgs args)
    {
        if (CommandErrors.OfDatabase(args.Span(1), context.Keys.Database, out int database) is { } error)
        {
            context.Fail(error);
            return;
        }

        context.Keys = context.Keys.In(database);
        context.Reply.Ok();
    }
}
