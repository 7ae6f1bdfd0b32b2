using System.Collections.Concurrent;
using Gache.Log;
using Gache.Replication;
using Gache.Replication.Proposals;
using Xunit;

namespace Gache.Lifecycle.Tests.Bootstrap;

/// <summary>Runs the work of all threads of nodes on the test's thread, in an order that a seed decides.</summary>
internal sealed class SteppedThreads(int seed) : TaskScheduler, INodeThreads
{
    private readonly Random random = new(seed);
    private readonly ConcurrentQueue<Action> arrived = new(); // a node that is disposed ends its work on the thread pool
    private readonly List<Action> pending = [];

    public TaskScheduler Scheduler => this;

    /// <summary>For how many ticks the threads of a member run before the thread that started them goes on.</summary>
    public int HeadStartTicks { get; set; }

    public void Run(Action work) => arrived.Enqueue(work);

    public void RunLong(Action work) => Run(work);

    /// <summary>Runs work until all nodes wait for a later time.</summary>
    public void RunUntilIdle()
    {
        // Under a context or a scheduler, the code after an await would continue on the thread pool.
        Assert.True(SynchronizationContext.Current is null && Current == Default, "the nodes would leave the test's thread");
        while (true)
        {
            while (arrived.TryDequeue(out Action? work)) pending.Add(work);
            if (pending.Count == 0) return;
            int chosen = random.Next(pending.Count);
            Action next = pending[chosen];
            pending.RemoveAt(chosen);
            next();
        }
    }

    public IDisposable StartClusterTicks(string name, Action<int> tick, Func<int> quiet, out Action hurry) =>
        throw new NotSupportedException("these nodes neither gossip nor watch");

    public IMemberThreads CreateForMember(FolderIdentity who, ReplicaStart start, ShardNodeOptions options) =>
        new MemberThreads(this, start.Log, options.Time);

    protected override void QueueTask(Task task) => Run(() => TryExecuteTask(task));

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task>? GetScheduledTasks() => null;

    private sealed class MemberThreads(SteppedThreads threads, WriteAheadLog log, TimeProvider time) : IMemberThreads, IBackground
    {
        private readonly Queue<Action> background = new();
        private Replica? driven; // null before the start and after the end
        private ITimer? ticker;
        private long started;
        private long ticks;
        private bool hasFailed;

        public IBackground Background => this;

        public Pacer Pacer { get; } = new();

        public LogWriterCounters? LogCounters => null;

        public TimeSpan CloseTimeout => TimeSpan.Zero;

        public void Run(Action work)
        {
            background.Enqueue(work);
            threads.Run(RunBackground);
        }

        public void Submit(LogWrite write)
        {
            if (hasFailed) return;
            log.Submit(write);
            threads.Run(Sync);
        }

        public void Start(Replica replica)
        {
            (driven, started) = (replica, time.GetTimestamp());
            ticker = time.CreateTimer(_ => threads.Run(Tick), null, ReplicaOptions.Tick, Timeout.InfiniteTimeSpan);
            threads.Run(Sync);
            for (int tick = 0; tick < threads.HeadStartTicks; tick++)
            {
                replica.TickBriefly(1);
                Sync();
            }
        }

        public void Dispose()
        {
            ticker?.Dispose();
            UseLog(log.CloseCleanly);
            driven = null;
            log.Dispose();
            RunBackground();
        }

        private void RunBackground()
        {
            while (background.TryDequeue(out Action? work)) work();
        }

        private void Tick()
        {
            if (driven is null) return;
            driven.TickBriefly(1);
            if (++ticks < time.GetElapsedTime(started).Ticks / ReplicaOptions.Tick.Ticks) threads.Run(Tick);
            else ticker!.Change(ReplicaOptions.Tick, Timeout.InfiniteTimeSpan);
        }

        private void Sync() => UseLog(() =>
        {
            if (!log.TryTake(out LogBatch batch)) return;
            log.Write(batch);
            driven!.LogCompleted(log.Sync(batch));
            if (log.NeedsPreparing) log.PrepareAhead();
            threads.Run(Sync);
        });

        private void UseLog(Action work)
        {
            if (driven is null || hasFailed) return;
            try
            {
                work();
            }
            catch (LogFailedException failure)
            {
                hasFailed = true;
                driven.LogFailed(failure);
            }
        }
    }
}
