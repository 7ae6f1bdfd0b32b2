using Gache.Server.Access;

namespace Gache.Server.Redis;

/// <summary>Plans the steps that carry out a command.</summary>
/// <returns>False if the command with these arguments must be computed from the state of its keys.</returns>
internal delegate bool PlanSteps(StepPlan plan, in RespArgs args);

/// <summary>Writes the reply of a command whose steps were carried out.</summary>
internal delegate void ReplyOfSteps(RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args);

/// <summary>Computes a command from the state of its keys, and writes its reply. It may be called several times, and has no other effect.</summary>
internal delegate void ComputeOnKeys(ComputedKeys keys, in RespArgs args, RespWriter reply);

/// <summary>Answers a command that needs only the connection, or data that the node has in memory.</summary>
internal delegate void AnswerAtOnce(RedisSession session, in RespArgs args, RespWriter reply);

/// <summary>Answers a command that asks other parts of the node or other nodes. It cannot be part of a transaction.</summary>
internal delegate Task AnswerLater(RedisSession session, RespArgs args, RespWriter reply);

/// <summary>One command of the Redis protocol. The table of these rows is the only place that names commands: replies, rights, COMMAND and the manual are made from it.</summary>
/// <param name="Name">The name, in upper case.</param>
/// <param name="Group">The group in the manual.</param>
/// <param name="Words">The arguments after the name, for the manual.</param>
/// <param name="Arity">The number of words, including the name. A negative number means "at least that many".</param>
/// <param name="Does">What the command does, for the manual.</param>
internal sealed record RedisCommand(string Name, CommandGroup Group, string Words, int Arity, string Does)
{
    /// <summary>Where the keys are.</summary>
    public KeyWords Keys { get; init; }

    /// <summary>The right that the command needs for each of its keys, or a role.</summary>
    public Rights Needs { get; init; }

    /// <summary>Returns the rights that the command needs if they depend on its arguments; null if they do not.</summary>
    public Func<RespArgs, Rights>? NeedsOf { get; init; }

    /// <summary>Returns true if the command with these arguments may answer that another client was first; null if it never does.</summary>
    public Func<RespArgs, bool>? HasCondition { get; init; }

    /// <summary>True if a client may send the command before it has logged in.</summary>
    public bool IsForAll { get; init; }

    /// <summary>True if the command takes effect at once within a transaction, too.</summary>
    public bool IsNeverQueued { get; init; }

    /// <summary>Plans the steps of the command; null if it is always computed.</summary>
    public PlanSteps? Plan { get; init; }

    /// <summary>Writes the reply of the steps.</summary>
    public ReplyOfSteps? Reply { get; init; }

    /// <summary>Computes the command. Every command on keys that can be part of a transaction has this.</summary>
    public ComputeOnKeys? Compute { get; init; }

    /// <summary>Answers the command at once.</summary>
    public AnswerAtOnce? Answer { get; init; }

    /// <summary>Answers the command later.</summary>
    public AnswerLater? Later { get; init; }

    /// <summary>The arguments after the name, as plain text.</summary>
    public string PlainWords => Words.Replace("\\|", "|", StringComparison.Ordinal);

    /// <summary>True if the command may change keys.</summary>
    public bool IsWrite => (Needs & Rights.Write) != 0;

    /// <summary>The place of the command in the table, for its counters.</summary>
    public int Index { get; set; }

    /// <summary>Returns the rights that the command needs with these arguments.</summary>
    public Rights NeedsWith(in RespArgs args) => NeedsOf?.Invoke(args) ?? Needs;

    /// <summary>Returns true if the command may have this number of words.</summary>
    public bool Takes(int words) => Arity >= 0 ? words == Arity : words >= -Arity;
}

/// <summary>The groups of commands in the manual.</summary>
internal enum CommandGroup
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

    /// <summary>Keys with any kind of value.</summary>
    Keys,

    /// <summary>Several commands as one.</summary>
    Transactions,
}

/// <summary>Where the keys of a command are among its words.</summary>
/// <param name="First">The first key; 0 if there is none.</param>
/// <param name="Last">The last key; negative counts from the end, -1 being the last word.</param>
/// <param name="Step">The number of words from one key to the next.</param>
internal readonly record struct KeyWords(int First, int Last, int Step)
{
    /// <summary>One key, which follows the name.</summary>
    public static readonly KeyWords One = new(1, 1, 1);

    /// <summary>All words that follow the name are keys.</summary>
    public static readonly KeyWords All = new(1, -1, 1);

    /// <summary>Returns the index after the last key of a command with this number of words.</summary>
    public int End(int words) => First == 0 ? 0 : (Last < 0 ? words + Last : Last) + 1;
}
