using Gache.Replication;
using Gache.Simulation.Clock;
using Gache.Simulation.Disks;

namespace Gache.Simulation.Nodes;

/// <summary>Runs work that waits for the disk, one piece after the other. Each piece is an event of its own.</summary>
internal sealed class NodeBackground(SimulatedProcess process, DiskSpeed speed) : IBackground
{
    private readonly Queue<Action> waiting = new();
    private bool isBusy;
    private bool isClosed;

    /// <inheritdoc/>
    public void Run(Action work)
    {
        if (isClosed) return;
        waiting.Enqueue(work);
        if (isBusy) return;
        isBusy = true;
        Next();
    }

    /// <summary>Does the work that is left, and takes no more.</summary>
    public void Close()
    {
        isClosed = true;
        while (waiting.TryDequeue(out Action? work)) work();
    }

    private void Next() => process.After(speed.DrawBackground(), () =>
    {
        if (!waiting.TryDequeue(out Action? work)) return;
        if (waiting.Count > 0) Next();
        else isBusy = false;
        work();
    });
}
