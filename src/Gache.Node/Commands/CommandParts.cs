using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Commands.Scripts;
using Gache.Node.Commands.Searching;
using Gache.Node.Top;
using Gache.Primitives;
using Gache.Store.Effects;
using Gache.Store.WriteLimits;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Commands;

/// <summary>What a node has for the commands of its own clients, and for those that other nodes forward.</summary>
/// <param name="memory">The node's memory for requests.</param>
/// <param name="log">Gets the faults of commands.</param>
internal sealed partial class CommandParts(ByteBudget memory, ILogger log)
{
    /// <summary>The scripts that this node has compiled.</summary>
    public ScriptCache Scripts { get; } = new(memory.Part(MemoryBudgets.Scripts), memory.Part(MemoryBudgets.CompilingScripts));

    /// <summary>The subscribers at all nodes.</summary>
    public SubscriberCounts Subscribers { get; } = new();

    /// <inheritdoc cref="CommandContext.AllowsLongStrings"/>
    public bool AllowsLongStrings { get; init; }

    /// <summary>Returns true if the commands for JSON and search exist.</summary>
    public Func<bool> HasJson { get; init; } = static () => true;

    /// <summary>Returns false while the node starts, and <see cref="HasJson"/> may still become true by itself.</summary>
    public Func<bool> KnowsSettings { get; init; } = static () => true;

    /// <summary>Returns true if the application with this id is removed.</summary>
    public Func<int, bool> IsRemoved { get; init; } = static _ => false;

    /// <summary>Chooses members for commands such as <c>SPOP</c>.</summary>
    public Random Random { get; init; } = Random.Shared;

    /// <inheritdoc cref="CommandContext.OnCaughtError"/>
    public Action<RespError>? OnCaughtError { get; set; }

    /// <summary>Gets each long call that this node has run as the leader for another node.</summary>
    public Action<CommandCall>? OnForwardedStop { get; set; }

    /// <summary>The measured limits of commands; null if only their work is counted.</summary>
    public CommandLimits? Limits { get; set; }

    /// <summary>The clock in microseconds that measures <see cref="Gache.Commands.CommandCall.RunMicroseconds"/>.</summary>
    public Func<long> Clock { get; init; } = static () => 0;

    /// <summary>The clients that have popped, through this node or while it has led.</summary>
    public PoppingClients Pops => field ?? Interlocked.CompareExchange(ref field, new(Clock), null) ?? field;

    /// <summary>Asks the leaders that long requests have lost; null in a node that asks no questions.</summary>
    public LeaderSurvival? Survival { get; set; }

    /// <summary>Takes long reads to followers; null in a node that asks no questions.</summary>
    public LongReadRouter? LongReads { get; set; }

    /// <summary>Runs the searches that outlast their first slice; null in a node that answers none.</summary>
    public SearchScheduler? Searches { get; init; }

    /// <summary>Stops the long script that runs at this node.</summary>
    public ScriptKill LongScript { get; } = new();

    /// <summary>The last commands, for MONITOR.</summary>
    public MonitorFeed Monitor { get; } = new(memory);

    /// <inheritdoc cref="CommandContext.DescribeNode"/>
    public Func<RespArgs, int, string>? DescribeNode { get; set; }

    /// <inheritdoc cref="CommandContext.Renamed"/>
    public RenamedCommands? Renamed { get; init; }

    /// <summary>The stops of the shard while this node leads it.</summary>
    public ShardStops Stops { get; } = new(log);

    /// <summary>Counts the keys of scripts while somebody looks; null if nobody can.</summary>
    public NodeTop? Top { get; init; }

    /// <summary>Logs a fault in a command's function.</summary>
    public void Failed(Exception fault) => CommandFailed(log, fault);

    [LoggerMessage(EventId = 560, Level = LogLevel.Error, Message = "a command hit a bug in gache and was undone. Please report this")]
    private static partial void CommandFailed(ILogger log, Exception fault);
}
