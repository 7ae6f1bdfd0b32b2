using Gache.Lifecycle.Recovery;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication;
using Gache.Replication.Transport;
using Microsoft.Extensions.Logging;

namespace Gache.Lifecycle;

/// <summary>A member of a shard with its data loaded: its replica, connected with its folder and with the threads that drive it.</summary>
internal sealed class RunningMember : IDisposable
{
    private readonly ShardNodeOptions options;
    private readonly ReplicaStart start;
    private readonly RecoveryFiles recoveries;
    private readonly DataFolder folder;
    private long freeDiskBytes;

    /// <summary>Loads the member's data. The replica does nothing before <see cref="Start"/>.</summary>
    public RunningMember(
        ShardNodeOptions options, DataFolder folder, ShardLineage lineage, PeerIdentity identity, ITransport transport,
        Action<ShardId> rememberAdopted, Action<RunningMember, NodeEnd> end, ILogger logger)
    {
        (this.options, this.folder, Lineage, recoveries) = (options, folder, lineage, new RecoveryFiles(folder));
        NodeId node = Who.Node;
        folder.KeepIdentity(Who);
        if (options.Voters == 1) folder.EndWaitForSecondVoter();
        freeDiskBytes = options.Files.FreeBytes(options.Folder); // a folder that is deleted soon must not look like a full disk
        if (options.Replica.Past is not null) folder.DeleteFormerPasts(node);
        Past = new PastWatch(PastWatch.ReadJoin(folder, Who.Shard), options.Replica.Past?.KeepFor ?? TimeSpan.Zero, options.Time);
        start = ReplicaStart.OpenOrStaySilent(
            options.Files, folder, Who, options.Log, options.Raft, options.Random, options.Replica, options.Time);
        RefuseUnreachable();
        (ulong committed, ulong committedTerm) = recoveries.ReadCommitted(node);
        start.Core.RememberCommitted(committed, committedTerm);
        if (recoveries.ReadConflict(node) is { } conflict) start.Core.RememberConflict(conflict.Leader, conflict.Index);
        if (start.Recovered.Cut is { } cut) logger.TailCut(cut.File, cut.Offset, cut.Bytes);
        options.AttachIndexes(start.Store, logger.IndexFailed);
        Threads = options.Threads.CreateForMember(Who, start, options);
        Replica = new Replica(new ReplicaParts
        {
            Identity = identity,
            Core = start.Core,
            Log = start.Log,
            Store = start.Store,
            Snapshots = start.Snapshots,
            SnapshotBytes = start.SnapshotBytes,
            Damages = start.Damages,
            SilentBecause = start.SilentBecause,
            Submit = Threads.Submit,
            Pacer = Threads.Pacer,
            Background = Threads.Background,
            HandOver = options.Threads.Run,
            RunLong = options.Threads.RunLong,
            RunDiskWork = options.Threads.RunDiskWork,
            Transport = transport,
            Time = options.Time,
            Logger = logger,
            Options = options.Replica,
            End = how => end(this, how),
            Changed = options.Changed,
            RememberConflict = (leader, index) => recoveries.WriteConflict(node, leader, index),
            RememberMute = term => folder.WriteMute(node, term),
            MuteSinceTerm = folder.ReadMute(node),
            RememberMembers = known => MembersFile.Write(folder, node, known),
            EndWaitForSecondVoter = folder.AwaitsSecondVoter(Who) ? folder.EndWaitForSecondVoter : null,
            Clock = ClockFile.Read(folder, node),
            RememberClock = note => ClockFile.Write(folder, node, note),
            RememberAdopted = rememberAdopted,
            FindMissingFile = () => options.Files.Exists(folder.IdentityPath) ? start.Log.FindMissing() : folder.IdentityPath,
            CreateHistoryFile = () => folder.CreateHistory(node),
            FreeDiskBytes = ReadFreeDiskBytes,
        });
    }

    /// <summary>The replica.</summary>
    public Replica Replica { get; }

    /// <summary>The threads that drive the replica.</summary>
    public IMemberThreads Threads { get; }

    /// <summary>The shards that the member's shard has replaced, and the search for one that replaced it.</summary>
    public ShardLineage Lineage { get; }

    /// <summary>Knows whether the shard's past is too short.</summary>
    public PastWatch Past { get; }

    /// <summary>The member's identity.</summary>
    public FolderIdentity Who => Lineage.Who;

    /// <summary>Tells the shard this member's addresses; null until the member has begun.</summary>
    public Announcement? Announcement { get; set; }

    /// <summary>The API addresses of all members of the shard.</summary>
    public string[] ApiAddresses => [.. Replica.Status.Members.Select(member => member.ApiAddress)];

    /// <summary>Starts the threads.</summary>
    public void Start() => Threads.Start(Replica);

    /// <summary>Hands the lead over within the given time, and the vote within <see cref="Replica.LongestVoteHandOver"/>.</summary>
    public Task HandOverAsync(TimeSpan within) => Task.WhenAll(
        WaitAsync(Replica.HandOverAsync((int)(within / ReplicaOptions.Tick)), within),
        WaitAsync(Replica.AwaitReleaseAsync(), Replica.LongestVoteHandOver));

    /// <summary>
    /// Lets pending requests commit and hands leadership over. <see cref="Dispose"/> answers what is left after the time.
    /// </summary>
    public Task StopAsync(TimeSpan within) => WaitAsync(Replica.StopAsync((int)(within / ReplicaOptions.Tick)), within);

    /// <inheritdoc/>
    public void Dispose()
    {
        bool isClosed = Replica.Close(Threads.CloseTimeout);
        TryNote(() => recoveries.WriteCommitted(Replica.Status));
        Threads.Dispose(); // its background thread may be writing an earlier note of the clock
        if (isClosed && Replica.LastClockNote is { } clock) TryNote(() => ClockFile.Write(folder, Who.Node, clock));
        Replica.History.Dispose();
        if (isClosed) start.Store.Dispose(); // otherwise a step may still read the store; the process is about to end
    }

    private async Task WaitAsync(Task done, TimeSpan within) =>
        await options.Threads.AfterAsync(done).WaitAsync(within, options.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private long ReadFreeDiskBytes()
    {
        try
        {
            Volatile.Write(ref freeDiskBytes, options.Files.FreeBytes(options.Folder));
        }
        catch (FileFailedException) when (!options.Files.Exists(folder.IdentityPath))
        {
            // The folder was deleted. The replica notices that, and must keep running: its memory may have the only copy.
        }

        return Volatile.Read(ref freeDiskBytes);
    }

    private void RefuseUnreachable()
    {
        Member[] others = [.. start.Core.Configuration.Members.Where(member => member.Id != Who.Node)];
        if (options.RaftAddress is not null || others.Length == 0) return;
        start.Log.Dispose();
        start.Store.Dispose();
        throw new NodeMisconfiguredException(
            $"the data directory {options.Folder} belongs to a shard with {others.Length + 1} members. Without --raft-addr, "
            + $"the other members ({string.Join(", ", others.Select(other => other.RaftAddress))}) cannot reach this node. "
            + "Start this node with its old --raft-addr or --join");
    }

    private static void TryNote(Action write)
    {
        try
        {
            write();
        }
        catch (FileFailedException)
        {
            // An earlier note is still there.
        }
    }
}
