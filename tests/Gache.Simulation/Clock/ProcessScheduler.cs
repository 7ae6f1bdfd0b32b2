namespace Gache.Simulation.Clock;

/// <summary>Runs each task as an event of a process, in place of the thread pool.</summary>
internal sealed class ProcessScheduler(SimulatedProcess process) : TaskScheduler
{
    /// <inheritdoc/>
    protected override void QueueTask(Task task) => process.After(TimeSpan.Zero, () => TryExecuteTask(task));

    /// <inheritdoc/>
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    /// <inheritdoc/>
    protected override IEnumerable<Task>? GetScheduledTasks() => null;
}
