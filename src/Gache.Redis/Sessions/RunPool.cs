namespace Gache.Redis.Sessions;

/// <summary>Keeps finished runs for the next commands, so that an idle session needs none. Any thread may use it.</summary>
/// <param name="host">The host of the sessions.</param>
/// <param name="keptCommands">The commands for which each run keeps its objects.</param>
/// <param name="maxIdleRuns">The most runs that are kept (P10).</param>
internal sealed class RunPool(RedisHost host, int keptCommands, int maxIdleRuns)
{
    private readonly Lock gate = new();
    private readonly Stack<CommandRun> idle = new(); // the last one is still in the processor's cache

    /// <summary>The commands for which each run keeps its objects.</summary>
    public int KeptCommands => keptCommands;

    /// <summary>Returns an empty run.</summary>
    public CommandRun Rent()
    {
        lock (gate)
        {
            if (idle.TryPop(out CommandRun? run)) return run;
        }

        return new CommandRun(host, this);
    }

    /// <summary>Takes a run back. Nothing may still be at work for its commands.</summary>
    public void Return(CommandRun run)
    {
        run.Clear();
        lock (gate)
        {
            if (idle.Count < maxIdleRuns) idle.Push(run);
        }
    }
}
