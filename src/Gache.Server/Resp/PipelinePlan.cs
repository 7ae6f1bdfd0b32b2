using Gache.Commands;
using Gache.Node.Commands;
using Gache.Replication.Node;

namespace Gache.Server.Resp;

/// <summary>Commands that run together. The objects are used again for the next commands, of any connection.</summary>
/// <param name="local">Gives the commands to this node's replica.</param>
internal sealed class PipelinePlan(LocalRun local)
{
    private const int KeptSteps = 64; // of an unused plan

    private readonly List<CommandStep> own = []; // the first ones are in use

    /// <summary>Gives the commands to this node's replica.</summary>
    public LocalRun Local => local;

    /// <summary>The commands while they are plain, and have no steps. The lists are empty then.</summary>
    public PlainRun Plain => local.Plain;

    /// <summary>The commands.</summary>
    public List<PlannedCommand> Commands { get; } = [];

    /// <summary>The steps of the commands that are not refused.</summary>
    public List<CommandStep> Steps { get; } = [];

    /// <summary>True if a command may write.</summary>
    public bool HasWrites { get; private set; }

    /// <summary>Adds a command that is to be executed.</summary>
    public void Add(in Invocation command, Permit permit, in CallOptions options, WatchedKey[]? watched)
    {
        if (Steps.Count == own.Count) own.Add(new CommandStep());
        CommandStep step = own[Steps.Count].Begin(permit, command, options, watched);
        Steps.Add(step);
        Commands.Add(new PlannedCommand((RedisCommand)command.Row, command.Args, step, null));
        HasWrites |= command.Row.IsWrite;
    }

    /// <summary>Removes all commands. Nothing may still be at work for them.</summary>
    public void Clear()
    {
        foreach (CommandStep step in Steps) step.Forget();
        if (own.Count > KeptSteps)
        {
            own.RemoveRange(KeptSteps, own.Count - KeptSteps);
            own.Capacity = KeptSteps;
        }

        HasWrites = false;
        Steps.Clear();
        Commands.Clear();
        local.Plain.Clear();
        if (Commands.Capacity > KeptSteps) (Steps.Capacity, Commands.Capacity) = (0, 0);
    }
}

/// <summary>A command of a plan.</summary>
/// <param name="Command">The command; null if there is none with this name.</param>
/// <param name="Args">Its arguments.</param>
/// <param name="Step">Its step; null if it is refused.</param>
/// <param name="Error">Why it is refused; null if it is not.</param>
internal readonly record struct PlannedCommand(RedisCommand? Command, RespArgs Args, CommandStep? Step, string? Error)
{
    /// <summary>True if the reply can be written.</summary>
    public bool IsDone => Step is null || Step.IsDone;
}
