using Gache.Log;
using Gache.Replication;
using Gache.Replication.Proposals;

namespace Gache.Lifecycle;

/// <summary>Provides every thread that a node uses. The simulation runs their work as events of its only thread.</summary>
internal interface INodeThreads
{
    /// <summary>Runs tasks that may block.</summary>
    TaskScheduler Scheduler { get; }

    /// <summary>Runs an action soon, outside the caller's work.</summary>
    void Run(Action work);

    /// <summary>Runs an action that may compute for seconds. It must not take a thread from the actions of <see cref="Run"/>.</summary>
    void RunLong(Action work);

    /// <summary>Runs a read or a write that blocks. Many may run at once.</summary>
    void RunDiskWork(Action work) => Run(work);

    /// <summary>Starts a thread that counts <see cref="Cluster.ClusterTimes.Tick"/> until it is disposed.</summary>
    /// <param name="name">The thread's name.</param>
    /// <param name="tick">Gets the number of ticks that have passed.</param>
    /// <param name="quiet">Returns for how many ticks nothing is due.</param>
    /// <param name="hurry">Lets the thread ask <paramref name="quiet"/> again.</param>
    IDisposable StartClusterTicks(string name, Action<int> tick, Func<int> quiet, out Action hurry);

    /// <summary>Creates the threads for a member whose data was just loaded. They own its log from here on.</summary>
    IMemberThreads CreateForMember(FolderIdentity who, ReplicaStart start, ShardNodeOptions options);
}

/// <summary>The threads that drive one replica: the log writer, the ticker and the background. Disposing them closes the log.</summary>
internal interface IMemberThreads : IDisposable
{
    /// <summary>Runs work that waits for the disk.</summary>
    IBackground Background { get; }

    /// <summary>Decides when the next batch is proposed, and which thread syncs it.</summary>
    Pacer Pacer { get; }

    /// <summary>The counters of the log writer; null if it keeps none.</summary>
    LogWriterCounters? LogCounters { get; }

    /// <summary>How long to wait for a step that another thread runs, before the member is closed without it.</summary>
    TimeSpan CloseTimeout { get; }

    /// <summary>Passes a write to the log writer.</summary>
    void Submit(LogWrite write);

    /// <summary>Starts to write and to tick.</summary>
    void Start(Replica replica);
}

/// <summary>Runs tasks on a node's threads.</summary>
/// <remarks>The scheduler is hidden from the tasks. Otherwise the code that awaits them would continue on the thread pool.</remarks>
internal static class NodeTasks
{
    private const TaskCreationOptions Detached = TaskCreationOptions.DenyChildAttach | TaskCreationOptions.HideScheduler;

    /// <summary>Runs work that may block.</summary>
    public static Task RunAsync(this INodeThreads threads, Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, Detached, threads.Scheduler);

    /// <summary>Runs work that may block, and returns its result.</summary>
    public static Task<T> RunAsync<T>(this INodeThreads threads, Func<T> work, CancellationToken cancel = default) =>
        Task.Factory.StartNew(work, cancel, Detached, threads.Scheduler);

    /// <summary>Returns a task that completes on the node's threads after another one. It hides the other one's failure.</summary>
    public static Task AfterAsync(this INodeThreads threads, Task task) =>
        task.ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.HideScheduler, threads.Scheduler);
}
