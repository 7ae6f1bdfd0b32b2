using System.Collections.Concurrent;

namespace Gache.Redis.Sessions;

/// <summary>Keeps finished runs for the next commands, so that an idle session needs none. Any thread may use it.</summary>
/// <param name="host">The host of the sessions.</param>
/// <param name="keptCommands">The commands for which each run keeps its objects.</param>
/// <param name="maxIdleRuns">The most runs that are kept (P10).</param>
internal sealed class RunPool(RedisHost host, int keptCommands, int maxIdleRuns)
{
    private readonly ConcurrentQueue<CommandRun> idle = new();
    private CommandRun? warm; // commands that never wait all use this one
    private int freePlaces = maxIdleRuns - 1;

    /// <summary>The commands for which each run keeps its objects.</summary>
    public int KeptCommands => keptCommands;

    /// <summary>Returns an empty run.</summary>
    public CommandRun Rent()
    {
        if (warm is not null && Interlocked.Exchange(ref warm, null) is { } last) return last;
        if (!idle.TryDequeue(out CommandRun? run)) return new CommandRun(host, this);
        Interlocked.Increment(ref freePlaces);
        return run;
    }

    /// <summary>Takes a run back. Nothing may still be at work for its commands.</summary>
    public void Return(CommandRun run)
    {
        run.Clear();
        if (warm is null && Interlocked.CompareExchange(ref warm, run, null) is null) return;
        if (Interlocked.Decrement(ref freePlaces) >= 0) idle.Enqueue(run);
        else Interlocked.Increment(ref freePlaces);
    }
}
