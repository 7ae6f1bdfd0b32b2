using Gache.Cluster;
using Gache.Log;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;

namespace Gache.Lifecycle;

/// <summary>The threads of a real process: the thread pool, and three threads for each member.</summary>
internal sealed class SystemThreads : INodeThreads
{
    private readonly DiskThreads disk = new();

    /// <summary>The only instance.</summary>
    public static SystemThreads Instance { get; } = new();

    /// <inheritdoc/>
    public TaskScheduler Scheduler => TaskScheduler.Default;

    /// <inheritdoc/>
    public void Run(Action work) => ThreadPool.UnsafeQueueUserWorkItem(static run => run(), work, preferLocal: false);

    /// <inheritdoc/>
    public void RunDiskWork(Action work) => disk.Run(work);

    /// <inheritdoc/>
    public void RunLong(Action work) =>
        _ = Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <inheritdoc/>
    public IDisposable StartClusterTicks(string name, Action<int> tick, Func<int> quiet, out Action hurry)
    {
        var ticker = new Ticker(name, tick, quiet, ClusterTimes.Tick, TimeProvider.System);
        ticker.Start();
        hurry = ticker.Hurry;
        return ticker;
    }

    /// <inheritdoc/>
    public IMemberThreads CreateForMember(FolderIdentity who, ReplicaStart start, ShardNodeOptions options) =>
        new MemberThreads(start.Log, options);

    private sealed class MemberThreads : IMemberThreads
    {
        private readonly TimeProvider time;
        private readonly LogWriterThread writer;
        private readonly BackgroundThread background = new();
        private Replica? driven;
        private Ticker? ticker;

        public MemberThreads(WriteAheadLog log, ShardNodeOptions options)
        {
            time = options.Time;
            writer = new LogWriterThread(log, options.Log, time, Pacer.Complete, failure => driven?.LogFailed(failure));
        }

        public IBackground Background => background;

        public Pacer Pacer { get; } = new();

        public LogWriterCounters LogCounters => writer.Counters;

        public TimeSpan CloseTimeout => TimeSpan.FromSeconds(5);

        public void Submit(LogWrite write) => writer.Submit(write);

        public void Start(Replica replica)
        {
            driven = replica;
            Pacer.Start(replica, writer, time);
            writer.Start();
            ticker = new Ticker("gache ticker", replica.TickBriefly, () => replica.QuietTicks, ReplicaOptions.Tick, time)
            {
                Owed = () => replica.TicksToHeartbeat,
                IsHurried = () => replica.IsHurried,
                Look = replica.Look,
            };
            (replica.TakePassedTicks, replica.Hurry) = (ticker.TakePassed, ticker.Hurry);
            ticker.Start();
        }

        public void Dispose()
        {
            ticker?.Dispose();
            writer.Dispose();
            background.Dispose();
        }
    }
}
