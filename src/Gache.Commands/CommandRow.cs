using Gache.Commands.Acl;

namespace Gache.Commands;

/// <summary>Executes a command on keys, and writes its reply. It may be called again, so it must have no other effect.</summary>
/// <param name="context">The keys, and the place for the reply.</param>
/// <param name="args">The command. Its arity is checked. So are the lengths of its keys, unless it is a script.</param>
public delegate void CommandFunction(CommandContext context, in RespArgs args);

/// <summary>One command of the Redis protocol. <c>COMMAND</c>, the checks of rights and the manual use these rows.</summary>
/// <param name="Name">The name, in upper case.</param>
/// <param name="Group">The group in the manual.</param>
/// <param name="Syntax">The arguments after the name, as Markdown for a table.</param>
/// <param name="Arity">The number of arguments, including the name. A negative number means "at least that many".</param>
/// <param name="Summary">What the command does.</param>
public record CommandRow(string Name, CommandGroup Group, string Syntax, int Arity, string Summary)
{
    /// <summary>The command as the rules of users name it; null if they cannot.</summary>
    public AclCommand? Acl { get; } = AclCommand.Find(Name);

    /// <summary>Where the keys are.</summary>
    public KeyPositions Keys { get; init; }

    /// <summary>The most that the command does with each of its keys.</summary>
    public KeyAccess Access { get; init; }

    /// <summary>Returns what the command does with its keys, if that depends on its arguments; null if it does not.</summary>
    public Func<RespArgs, KeyAccess>? AccessOf { get; init; }

    /// <summary>What the command does with its first key and with the others, if these differ; null if they do not.</summary>
    public (KeyAccess First, KeyAccess Others)? AccessByPlace { get; init; }

    /// <summary>Returns true if the command with these arguments may answer that another client was first; null if it never does.</summary>
    public Func<RespArgs, bool>? HasCondition { get; init; }

    /// <summary>Executes the command; null for a command that uses no keys.</summary>
    public CommandFunction? Run { get; init; }

    /// <summary>A shortcut for the most common writes, which apply decides without a rehearsal; null if there is none.</summary>
    public PlainWrite? Plain { get; init; }

    /// <summary>How the replies of several shards become one. Only such a command may name keys of several shards.</summary>
    public ReplyMerge Merge { get; init; }

    /// <summary>Returns what the command reaches beside the keys that it names; null if it never does.</summary>
    public Func<RespArgs, Reach>? ReachOf { get; init; }

    /// <summary>Returns the slot of a call that names no key; null for slot 0.</summary>
    public Func<Invocation, int>? SlotWithoutKeys { get; init; }

    /// <summary>Lets the command wait while its reply is null; null if it never does.</summary>
    public Blocking? Blocking { get; init; }

    /// <summary>Says how the first argument gives a script.</summary>
    public ScriptArgument Script { get; init; }

    /// <summary>The facts that the other members cannot tell.</summary>
    public CommandTraits Traits { get; init; }

    /// <summary>True if a client may send the command before it has logged in.</summary>
    public bool IsForAll { get; init; }

    /// <summary>True if the command takes effect at once within a transaction, too.</summary>
    public bool IsNeverQueued { get; init; }

    /// <summary>The arguments after the name, as plain text.</summary>
    public string PlainSyntax => Syntax.Replace("\\|", "|", StringComparison.Ordinal);

    /// <summary>True if the command works on keys with a value of some type.</summary>
    public bool IsOnValues => Group is >= CommandGroup.Strings and <= CommandGroup.Keys;

    /// <summary>True if the command exists only while the cluster's setting <c>json</c> is on.</summary>
    public bool NeedsJson => Group is CommandGroup.Json or CommandGroup.Search;

    /// <summary>True if the command may change keys.</summary>
    public bool IsWrite => (Access & KeyAccess.Write) != 0;

    /// <summary>True if the command uses what only a leader has: the rising time of scripts, or the counts of subscribers.</summary>
    public bool UsesLeadersState => Script != ScriptArgument.None || Group == CommandGroup.Channels;

    /// <summary>The error for too few or too many arguments. If a subcommand precedes the key, it names the forms that gache has.</summary>
    public RespError WrongCount =>
        CommandErrors.WrongCount(Name).FollowedBy(Keys is { First: > 1, AreFixed: true } ? $": {Name} supports {PlainSyntax}" : "");

    /// <summary>Returns <see cref="WrongCount"/>, unless the arguments are a form of MEMORY that gache lacks. Those name no key.</summary>
    public RespError ErrorOfCount(in RespArgs args) =>
        Name == "MEMORY" && args.Count > 1 && !args.Is(1, "USAGE"u8) ? Types.ObjectCommands.UnknownOfMemory(args) : WrongCount;

    /// <summary>Returns true if the command needs only a store's keys, and changes none. Channels and indexes are no keys.</summary>
    public bool OnlyReadsKeys(in RespArgs args) =>
        Group is not (CommandGroup.Channels or CommandGroup.Search) && (!IsWrite || (AccessWith(args) & KeyAccess.Write) == 0);

    /// <summary>Returns what the command does with its keys, given its arguments.</summary>
    public KeyAccess AccessWith(in RespArgs args) => AccessOf?.Invoke(args) ?? Access;

    /// <summary>Returns what the command does with one of its keys.</summary>
    /// <param name="args">The command.</param>
    /// <param name="index">The index of the key among the arguments.</param>
    public KeyAccess AccessToKey(in RespArgs args, int index) =>
        AccessByPlace is { } places ? index == Keys.In(args).First ? places.First : places.Others : AccessWith(args);

    /// <summary>Returns what the command reaches, given its arguments.</summary>
    public Reach ReachWith(in RespArgs args) => ReachOf?.Invoke(args) ?? Reach.NamedKeys;

    /// <summary>Returns true if the command may have this number of arguments.</summary>
    public bool Takes(int count) => Arity >= 0 ? count == Arity : count >= -Arity;

    /// <summary>Returns true if the command has one of these traits.</summary>
    public bool Has(CommandTraits traits) => (Traits & traits) != 0;
}

/// <summary>The ways in which a command uses a key. Each needs the right of the same name.</summary>
[Flags]
public enum KeyAccess
{
    /// <summary>The command uses no key.</summary>
    None = 0,

    /// <summary>The reply tells of the key's value.</summary>
    Read = 1,

    /// <summary>The command may change the key.</summary>
    Write = 2,

    /// <summary>Both.</summary>
    ReadWrite = Read | Write,
}

/// <summary>How the replies to the parts of a command become one.</summary>
public enum ReplyMerge
{
    /// <summary>The command cannot be split.</summary>
    None,

    /// <summary>Each part replies with a number, and these are added.</summary>
    Sum,

    /// <summary>Each part replies with an array that has one element for each key.</summary>
    ByKey,

    /// <summary>Each part sets keys to the values that follow them, and replies OK. See <see cref="CallOptions.SplitsMset"/>.</summary>
    Ok,
}

/// <summary>The groups of commands in the manual.</summary>
public enum CommandGroup
{
    /// <summary>The connection and the node.</summary>
    Connection,

    /// <summary>Slots and nodes.</summary>
    Cluster,

    /// <summary>Values.</summary>
    Strings,

    /// <summary>Values with fields.</summary>
    Hashes,

    /// <summary>Values with items in their order.</summary>
    Lists,

    /// <summary>Values with members.</summary>
    Sets,

    /// <summary>Values with members in the order of their scores.</summary>
    SortedSets,

    /// <summary>Values with entries in the order of their ids.</summary>
    Streams,

    /// <summary>JSON documents.</summary>
    Json,

    /// <summary>Indexes of hashes and documents, and their queries.</summary>
    Search,

    /// <summary>Keys with any kind of value.</summary>
    Keys,

    /// <summary>Several commands as one.</summary>
    Transactions,

    /// <summary>Programs in Lua.</summary>
    Scripts,

    /// <summary>Messages and their subscribers.</summary>
    Channels,
}

/// <summary>What a command may use.</summary>
public enum Reach
{
    /// <summary>Only the keys that it names.</summary>
    NamedKeys,

    /// <summary>Things in its first slot that are no keys of clients, such as channels.</summary>
    FirstSlot,

    /// <summary>Any key of its shard.</summary>
    Shard,
}

/// <summary>The ways in which a command gives a script.</summary>
public enum ScriptArgument
{
    /// <summary>The command has no script.</summary>
    None,

    /// <summary>The argument is the script.</summary>
    Text,

    /// <summary>The argument is the script's SHA-1, in hexadecimal digits.</summary>
    Hash,

    /// <summary>The argument is the name of a function. The script is its library.</summary>
    Function,
}
