using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Redis.Acl;

namespace Gache.Redis;

/// <summary>Answers a command that needs only the connection, or data that the node has in memory.</summary>
internal delegate void AnswerAtOnce(RedisSession session, in RespArgs args, RespWriter reply);

/// <summary>Answers a command that asks other parts of the node or other nodes.</summary>
internal delegate Task AnswerLater(RedisSession session, RespArgs args, RespWriter reply);

/// <summary>A command as a session sees it: one on keys, or one that the client's node answers itself.</summary>
internal sealed record RedisCommand : CommandRow
{
    /// <summary>Creates a command that the client's node answers.</summary>
    public RedisCommand(string name, CommandGroup group, string syntax, int arity, string summary)
        : base(name, group, syntax, arity, summary)
    {
    }

    /// <summary>Creates a command on keys.</summary>
    public RedisCommand(CommandRow row)
        : base(row) => Needs = (Rights)row.Access;

    /// <summary>The right that the command needs for each of its keys, or a role.</summary>
    public Rights Needs { get; init; }

    /// <summary>The rights as the manual names them, if the command checks them itself.</summary>
    public string? NeedsInManual { get; init; }

    /// <summary>True if ACL rules do not apply. In Redis they belong to a server, and not to its Sentinels.</summary>
    public bool IgnoresRules { get; init; }

    /// <summary>Whether applications may send the command.</summary>
    public required ApplicationUse Applications { get; init; }

    /// <summary>The subcommands that are for operators, if not all are.</summary>
    public string[] AdminSubcommands { get; init; } = [];

    /// <summary>Returns the login among the arguments, or null. The command is answered only after that login has succeeded.</summary>
    public Func<RespArgs, (string? Name, string Secret)?>? LoginOf { get; init; }

    /// <summary>Answers the command at once.</summary>
    public AnswerAtOnce? Answer { get; init; }

    /// <summary>Answers the command later. Without <see cref="Answer"/> it cannot be part of a transaction.</summary>
    public AnswerLater? Later { get; init; }

    /// <summary>True if a transaction may have the command all the same. The leader then runs it as a script's command.</summary>
    public bool IsScriptInTransaction { get; init; }

    /// <summary>True for a flush. A transaction may have it, too. See <see cref="Keyspace.FlushCommands"/>.</summary>
    public bool Flushes { get; init; }

    /// <summary>For a command with both kinds of answers: returns true if these arguments need <see cref="Later"/>.</summary>
    public Func<RespArgs, bool>? WaitsIf { get; init; }

    /// <summary>Replaces <see cref="Answer"/> outside a transaction. It may block the client, so the command has no deadline.</summary>
    public AnswerLater? Blocks { get; init; }

    /// <summary>The row that replaces this one for a client that <see cref="RedisSession.IsRedirected"/>; null if there is none.</summary>
    public RedisCommand? IfRedirected { get; init; }

    /// <summary>True if the slow log counts all the time of <see cref="Later"/>, because the command works in many small parts.</summary>
    public bool RunsInParts { get; init; }

    /// <summary>The names of the subcommands, such as <c>SLOWLOG|GET</c>.</summary>
    public string[] SubcommandNames { get; init; } = [];

    /// <summary>True if the command goes to the shard of its keys, and its function's reply is for the client.</summary>
    public bool IsOnKeys => Run is not null && Later is null;

    /// <summary>True for <c>GET</c>, and for writes of a whole string such as <c>SET</c>. These need no function on the shortcut.</summary>
    public bool IsPlain => Plain is not null || Has(CommandTraits.PlainRead);

    /// <summary>True if the command subscribes or unsubscribes.</summary>
    public bool IsSubscription => Group == CommandGroup.Channels && Later is not null;

    /// <summary>True if a node answers the command before it can serve keys.</summary>
    public bool IsAnsweredAtStart => Answer is not null && !Has(CommandTraits.HealthCheck);

    /// <summary>True if the command may change keys, by itself or through its transaction.</summary>
    public bool MayChange => IsWrite || Has(CommandTraits.RunsTransaction);

    /// <summary>The error for a client that <see cref="RedisSession.OnlyReceives"/>; null if it may send the command.</summary>
    public string? ErrorWhileReceiving => Has(CommandTraits.ForSubscribers) ? null : $"ERR Can't execute '{Name.ToLowerInvariant()}': "
        + "only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context";

    /// <summary>The place of the command in the table, for its counters.</summary>
    public int Index { get; init; }

    /// <summary>Returns true if <see cref="Answer"/> answers the command with these arguments.</summary>
    public bool AnswersAtOnce(in RespArgs args) => Answer is not null && WaitsIf?.Invoke(args) is not true;

    /// <summary>Returns the name of the subcommand that the arguments choose, or else the command's own.</summary>
    public string NameWith(in RespArgs args)
    {
        foreach (string name in SubcommandNames)
            if (args.Count > 1 && Ascii.EqualsIgnoreCase(args.Span(1), name.AsSpan(Name.Length + 1))) return name;

        return Name;
    }

    /// <summary>Returns the error for a subcommand that gache does not have.</summary>
    public RespError UnknownSubcommand(in RespArgs args)
    {
        return new RespError(
            Metrics.Probes.IsOfNewerServers(args) ? ErrorKind.Ordinary : ErrorKind.Unsupported,
            $"ERR unknown subcommand '{args.Text(1)}': {Name} supports {PlainSyntax}");
    }

    /// <summary>Returns the rights that the command needs with these arguments.</summary>
    public Rights NeedsWith(in RespArgs args) => AccessOf is null ? Needs : (Rights)AccessOf(args);
}
