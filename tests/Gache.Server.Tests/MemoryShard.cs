using System.Text;
using Gache.Log;
using Gache.Node.Commands;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Replication.Node;
using Gache.Replication.Node.Founding;
using Gache.Replication.Past;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Replication.Transport;
using Gache.Server.Tests.Applications;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Slots;
using Gache.Store.Time;
using Gache.Store.WriteLimits;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>A shard in memory that uses the real store. It answers at once, or as a test chose.</summary>
internal sealed class MemoryShard : IShard, IDisposable
{
    private const int SmallBytes = 2_000; // reads of several keys copy such a value

    private readonly KeyValueStore keys = new();
    private readonly Lock gate = new();
    private readonly Scope scope = InsideApplication.Scope;
    private int waiting;
    private int reads;
    private long held;
    private Task lastWrite = Task.CompletedTask;

    public static NodeId Node { get; } = new(7);

    public ReplicaStatus Status { get; set; } = Leading();

    public ReplicaCounters Counters { get; } = new();

    public LogWriterCounters? LogCounters { get; } = new(TimeProvider.System);

    public StageTimes? Stages { get; set; } = new(TimeProvider.System);

    public TransportCounters? Peers { get; } = new();

    /// <summary>If set, the answer to every request.</summary>
    public Refusal? Refusal { get; set; }

    /// <summary>If set, may refuse a write by its key, which is empty for a command on several keys.</summary>
    public Func<string, Refusal?>? RefusalOf { get; set; }

    /// <summary>If set, may refuse a read by its key.</summary>
    public Func<string, Refusal?>? ReadRefusalOf { get; set; }

    /// <summary>The bytes of values that were read and not given back yet.</summary>
    public long HeldBytes => Interlocked.Read(ref held);

    public bool IsFull { get; set; }

    /// <summary>The limits of rehearsed commands.</summary>
    public BatchLimits WriteLimits { get; set; } = BatchLimits.None;

    public bool IsFullFor(long writeBytes) => IsFull;

    /// <summary>If set, a read waits for the task that this returns for its key. The key is empty for an inspection.</summary>
    public Func<string, Task?>? GateOf { get; set; }

    /// <summary>If set, reads and writes wait for this task.</summary>
    public Task? Gate { get; set; }

    /// <summary>If set, writes wait for this task.</summary>
    public Task? WriteGate { get; set; }

    /// <summary>If set, a long request waits for this task, which may refuse it.</summary>
    public Func<ShardRequest, Task<Refusal?>>? LongGate { get; set; }

    /// <summary>If true, requests take up to 2 ms. As at a replica, writes keep their order, and reads may overtake them.</summary>
    public bool IsSlow { get; init; }

    /// <summary>The number of reads.</summary>
    public int Reads => Volatile.Read(ref reads);

    public List<JoinRequest> Joins { get; } = [];

    public JoinAnswer JoinAnswer { get; set; } = new(null, JoinRefusal.None, "", new ClusterId(3), new ShardId(5), new NodeId(9)) { Slots = SlotSet.All };

    public int Writes { get; private set; }

    /// <summary>The number of requests that reached <see cref="Gate"/> or <see cref="WriteGate"/>.</summary>
    public int Waiting => Volatile.Read(ref waiting);

    public ReadLevel LastLevel { get; private set; }

    public static ReplicaStatus Leading() => new()
    {
        Node = Node,
        Shard = new ShardId(5),
        Cluster = new ClusterId(3),
        Role = ReplicaRole.Leader,
        Term = 4,
        Leader = Node,
        LeaderApi = "127.0.0.1:8001",
        IsLeaderHeard = true,
        Members = [new MemberStatus(Node, "127.0.0.1:7001", "127.0.0.1:8001", "leader", 0, true) { FeatureLevel = FeatureLevels.Latest }],
        FirstIndex = 1,
        LastIndex = 10,
        DurableIndex = 10,
        CommitIndex = 10,
        AppliedIndex = 10,
        ShardCommitIndex = 10,
        ShardCommitIndexSecondAgo = 10,
        HasCaughtUp = true,
        IsLoading = false,
        SnapshotIndex = 0,
        Revision = 9,
        KeyCount = 3,
        StoreBytes = 1000,
        MaxStoreBytes = 1_000_000,
        QueuedRequests = 0,
        Alarms = [],
        MayServe = true,
        HasRoomForSlots = true,
    };

    public async ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command)
    {
        if (!IsSlow) return await ApplyAsync(command);
        var own = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Task.WhenAll(Interlocked.Exchange(ref lastWrite, own.Task), LagAsync());
        WriteAnswer answer = await ApplyAsync(command);
        own.SetResult();
        return answer;
    }

    private async ValueTask<WriteAnswer> ApplyAsync(byte[] command)
    {
        if (Gate is { } wait) await PassAsync(wait);
        if (WriteGate is { } disk) await PassAsync(disk);
        if (Refusal is { } refusal) return new WriteAnswer(refusal);

        Assert.True(Command.TryParse(command, out CommandView view));
        if (NameOf(view.Key) is var name && RefusalOf?.Invoke(name) is { } own) return new WriteAnswer(own);
        if (view.Kind is >= CommandKind.Found and <= CommandKind.Recover)
        {
            Assert.NotNull(Store);
            ApplyResult result = Store.Apply(Store.AppliedIndex + 1, command);
            return new WriteAnswer(result.Status == ApplyStatus.Done ? null : new Refusal(RefusalCode.Outdated, "the slot is in another phase"), Number: result.Number);
        }

        lock (gate)
        {
            Writes++;
            Command.StampTime(command, Time);
            ApplyResult result = keys.Apply(keys.AppliedIndex + 1, command);
            return new WriteAnswer(null, result.Revision, result.Existed, result.Status, result.Number, result.Body);
        }
    }

    public ValueTask<WriteAnswer> WriteUnlessAbandonedAsync(
        Permit permit, byte[] command, TermTicket ticket, CancellationToken abandoned) =>
        abandoned.IsCancellationRequested ? GiveUpAsync(abandoned) : WriteAsync(permit, command);

    public async ValueTask WriteThroughFailoverAsync(Permit permit, KeyWrites writes)
    {
        // A replica's queue takes no write behind one that it has refused.
        var running = new Task<WriteAnswer>[writes.Count];
        for (int i = 0; i < running.Length; i++)
        {
            bool isFull = i > 0 && running[i - 1] is { IsCompletedSuccessfully: true, Result.Refusal.Code: RefusalCode.Overloaded };
            running[i] = isFull ? running[i - 1] : WriteAsync(permit, writes.CommandAt(i)).AsTask();
        }

        WriteAnswer[] answers = await Task.WhenAll(running);
        for (int i = 0; i < answers.Length; i++) writes[i] = answers[i];
    }

    public ReceiptWait? ExpectReceipt(ulong term, int parts) => null;

    public Task<ulong> CloseRequestAsync(TermTicket ticket) => Task.FromResult(0UL);

    public Receipt FindReceipt(in ForeignRequest request, out Task? later)
    {
        later = null;
        return default;
    }

    public Replication.Waiting.ItemWaits? ItemWaits => null;

    public Replication.History.ChangeHistory? History => null;

    public async ValueTask RunAsync(Permit permit, StoreRequest request)
    {
        request.Refusal = await AdmitAsync((ShardRequest)request);
        bool isLost = !request.IsReadOnly && request.Refusal is { Code: RefusalCode.Timeout or RefusalCode.LeadershipLost };
        if (request.Refusal is not null && !isLost) return; // an outcome is unknown only after a rehearsal
        lock (gate)
        {
            AppliedKeys view = request.IsReadOnly ? new AppliedKeys(keys) : new Rehearsal(keys, new LogOptions().MaxEntryBytes);
            view.IsLong = request.IsLong;
            (view as Rehearsal)?.WriteLimits = WriteLimits;
            view.Begin(Now);
            request.Run(view, noSpace: null);
            if ((view as Rehearsal)?.End() is not [_, ..] effects || isLost) return;
            Writes++;
            foreach (byte[] entry in effects) keys.Apply(keys.AppliedIndex + 1, entry);
        }
    }

    private Moment Now => new(Time, (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    private async ValueTask<Refusal?> AdmitAsync(ShardRequest request)
    {
        if (IsSlow) await LagAsync();
        ReadOnlyMemory<byte> first = request.Calls[0].Keys().FirstOrDefault("none"u8.ToArray());
        if (request.IsReadOnly) return await AdmitAsync(first, request.Level);
        if (Gate is { } wait) await PassAsync(wait);
        if (WriteGate is { } disk) await PassAsync(disk);
        if (request.IsLong && LongGate is { } stop && await stop(request) is { } refusal) return refusal;
        if (request.Abandoned.IsCancellationRequested) return new Refusal(RefusalCode.DeadlineInQueue, "the client has gone");
        return Refusal ?? RefusalOf?.Invoke(Encoding.UTF8.GetString(first.Span));
    }

    private async Task PassAsync(Task wait)
    {
        Interlocked.Increment(ref waiting);
        await wait;
    }

    public Together Gather() => default;

    public ValueTask<ReadAnswer> ReadAsync(Permit permit, ReadOnlyMemory<byte> key, ReadLevel level) => ReadAsync(key, level, 0);

    /// <summary>The work of packing so far.</summary>
    public long PackingWork => keys.PackingWork;

    private async ValueTask<ReadAnswer> ReadAsync(ReadOnlyMemory<byte> key, ReadLevel level, int maxPackedBytes)
    {
        if (scope.IsApplication && key.Span.SequenceEqual(ReservedKeys.Access)) return new(true, 1, InsideApplication.Users(scope), null);
        if (IsSlow) await LagAsync();
        return await AdmitAsync(key, level) is { } refusal ? new ReadAnswer(refusal) : Read(key, maxPackedBytes);
    }

    public async ValueTask ReadAsync(Permit permit, KeyReads reads, ReadLevel level)
    {
        if (IsSlow) await LagAsync();
        var refusals = new Refusal?[reads.Count];
        for (int i = 0; i < reads.Count; i++) refusals[i] = await AdmitAsync(reads.KeyAt(i), level);
        lock (gate)
        {
            for (int i = 0; i < reads.Count; i++)
            {
                ReadAnswer one = (refusals[i] ?? reads.NoRoom) is { } refusal ? new(refusal) : Read(reads.KeyAt(i), reads.MaxPackedBytes);
                if (one.Value.Length is > 0 and <= SmallBytes)
                {
                    one.Dispose();
                    one = new ReadAnswer(true, one.Revision, one.Value, null, one.ExpiresInMilliseconds)
                    {
                        Collection = one.Collection,
                    };
                }

                reads.Answer(i, one);
            }
        }
    }

    /// <summary>Returns a key as a test names it. Inside an application, no request may reach another key.</summary>
    private string NameOf(ReadOnlySpan<byte> key)
    {
        if (scope.IsApplication && !key.IsEmpty) Assert.Equal(scope, Scope.OfKey(key));
        return Encoding.UTF8.GetString(scope.IsApplication ? Databases.NameOf(key) : key);
    }

    private static Task LagAsync() => Task.Delay(Random.Shared.Next(3));

    private async ValueTask<Refusal?> AdmitAsync(ReadOnlyMemory<byte> key, ReadLevel level)
    {
        Interlocked.Increment(ref reads);
        if (Gate is { } wait) await PassAsync(wait);
        string name = NameOf(key.Span);
        if (GateOf?.Invoke(name) is { } own) await own;
        LastLevel = level;
        return Refusal ?? ReadRefusalOf?.Invoke(name);
    }

    private ReadAnswer Read(ReadOnlyMemory<byte> key, int maxPackedBytes)
    {
        lock (gate)
        {
            if (!keys.TryGet(key.Span, out ValueRef found)) return new ReadAnswer(false, 0, default, null);
            ulong? left = found.Expires ? keys.RemainingMilliseconds(Slot.Of(key.Span), found, Now) : null;
            byte[] value = found.IsHead ? keys.Pack(Slot.Of(key.Span), found, maxPackedBytes) ?? [] : found.Bytes.ToArray();
            return new ReadAnswer(true, found.Revision, value, new Holding(this, value.Length), left) { Collection = found.Head?.Size };
        }
    }

    private sealed class Holding : IDisposable
    {
        private readonly MemoryShard shard;
        private int bytes;

        public Holding(MemoryShard shard, int bytes)
        {
            (this.shard, this.bytes) = (shard, bytes);
            Interlocked.Add(ref shard.held, bytes);
        }

        public void Dispose() => Interlocked.Add(ref shard.held, -Interlocked.Exchange(ref bytes, 0));
    }

    /// <summary>The time and the terms of the last request that waited.</summary>
    public (TimeSpan Wait, ReadTerms? Terms) LastWait { get; private set; }

    /// <summary>Completes when a waiting write has arrived.</summary>
    public Task WaitBegan => waitBegan.Task;

    /// <summary>Completes when the client of a waiting write has gone.</summary>
    public Task Gone => gone.Task;

    private readonly TaskCompletionSource waitBegan = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource gone = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command, TimeSpan wait, TermTicket ticket, CancellationToken gone)
    {
        LastWait = (wait, null);
        gone.Register(() => this.gone.TrySetResult());
        bool waits = WaitsForClient; // a test may change it as soon as the wait has begun
        waitBegan.TrySetResult();
        return waits ? GiveUpAsync(gone) : WriteAsync(permit, command);
    }

    /// <summary>Whether a write that waits does so until its client gives up.</summary>
    public bool WaitsForClient { get; set; }

    private static async ValueTask<WriteAnswer> GiveUpAsync(CancellationToken gone)
    {
        await Task.Delay(Timeout.Infinite, gone).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new WriteAnswer(new Refusal(RefusalCode.DeadlineInQueue, "the client has gone"));
    }

    public ValueTask<ReadAnswer> ReadAsync(Permit permit, ReadOnlyMemory<byte> key, ReadTerms terms, CancellationToken gone)
    {
        if (!scope.IsApplication || !key.Span.SequenceEqual(ReservedKeys.Access)) LastWait = (terms.Wait, terms);
        return ReadAsync(key, terms.Level, terms.MaxPackedBytes);
    }

    /// <summary>The store's time in milliseconds. Keys that expire by then are deleted.</summary>
    public ulong Time
    {
        get;
        set
        {
            field = value;
            lock (gate) keys.Apply(keys.AppliedIndex + 1, Command.EncodeTime(value));
        }
    }

    /// <summary>Whether an inspection sees the keys that clients wrote.</summary>
    public bool LooksAtKeys { get; set; }

    /// <summary>The state that inspections see, if the test has one.</summary>
    public KeyValueStore? Store { get; set; }

    /// <summary>If set, chooses the state for each inspection of this member. Null means the usual one.</summary>
    public Func<KeyValueStore?>? OwnStore { get; set; }

    public Task<Inspected<T>> InspectLatestAsync<T>(Permit permit, Func<KeyValueStore, Moment, T> look, ReadLevel level) =>
        InspectLatestAsync(permit, store => look(store, Now));

    public async Task<Inspected<T>> InspectLatestAsync<T>(Permit permit, Func<KeyValueStore, T> look)
    {
        if (GateOf?.Invoke("") is { } own) await own;
        return Refusal is { } refusal ? new Inspected<T>(default, refusal)
            : (Store ?? (LooksAtKeys ? keys : null)) is { } store ? new Inspected<T>(look(store), null)
            : new Inspected<T>(default, new Refusal(RefusalCode.NotServing, "a snapshot is loaded"));
    }

    public Task<Inspected<T>> InspectOwnAsync<T>(Permit permit, Func<KeyValueStore, ulong, T> look)
    {
        if (!Status.MayServe) return Task.FromResult(new Inspected<T>(default, new Refusal(RefusalCode.NotServing, "this node may not serve")));
        lock (gate) return Task.FromResult(new Inspected<T>(look(OwnStore?.Invoke() ?? Store ?? keys, Time), null));
    }

    public Func<ulong, EntryCopies?> CopiesOf { get; set; } = static _ => new EntryCopies(1, 0, 0);

    public Task<EntryCopies?> CountCopiesAsync(ulong index) => Task.FromResult(CopiesOf(index));

    public FolderReport Folder { get; set; } = new(Node, "127.0.0.1:8001", false, new ShardId(5), null);

    public PastReader? OpenPast(Permit permit, PastMoment moment, ulong appliedIndex) => null;

    public FolderReport Report() => Folder;

    public FolderReport Agree(FoundingConsent wanted) => Folder = Folder with { Consent = wanted };

    public Task<InitAnswer> InitAsync(CancellationToken cancel) =>
        Task.FromResult(new InitAnswer(Status.Cluster, Status.Cluster.IsNone ? "in no shard" : ""));

    public Task<JoinAnswer> JoinAsync(JoinRequest request)
    {
        Joins.Add(request);
        return Task.FromResult(JoinAnswer);
    }

    /// <summary>The requests to remove a member or to transfer the leadership.</summary>
    public List<(string What, NodeId Node)> Wishes { get; } = [];

    public MemberAnswer MemberAnswer { get; set; } = new(null, MemberRefusal.None, "");

    public Task<MemberAnswer> RemoveMemberAsync(NodeId node, NodeId successor = default)
    {
        Wishes.Add(("remove", node));
        return Task.FromResult(MemberAnswer);
    }

    public Task<MemberAnswer> TransferLeadershipAsync(NodeId to)
    {
        Wishes.Add(("transfer", to));
        return Task.FromResult(MemberAnswer);
    }

    public Task<MemberAnswer> HoldRepairsAsync(TimeSpan time)
    {
        Wishes.Add(($"hold {time}", default));
        return Task.FromResult(MemberAnswer);
    }

    public Task<MemberAnswer> StateSizeAsync(int voters) => Task.FromResult(MemberAnswer);

    public LevelAnswer LevelAnswer { get; set; } = new(null, 1, 2);

    public Task<LevelAnswer> UpgradeAsync()
    {
        Wishes.Add(("upgrade", default));
        return Task.FromResult(LevelAnswer);
    }

    /// <summary>Applies a command to the keys that clients write.</summary>
    public void Apply(byte[] command)
    {
        lock (gate) Assert.Equal(ApplyStatus.Done, keys.Apply(keys.AppliedIndex + 1, command).Status);
    }

    /// <summary>Lets a new shard serve only these slots.</summary>
    public void Own(SlotSet slots) =>
        keys.Apply(keys.AppliedIndex + 1, new SlotsCommand(CommandKind.Found, default, false, slots).Encode());

    /// <summary>Stores a value under each of many keys.</summary>
    public void Fill(IEnumerable<string> names)
    {
        lock (gate)
        {
            foreach (string name in names)
                keys.Apply(keys.AppliedIndex + 1, Command.EncodeSet(InsideApplication.KeyOf(Encoding.UTF8.GetBytes(name)), "v"u8));
        }
    }

    /// <summary>Returns the value of a key, which is given as bytes.</summary>
    public byte[]? Stored(ReadOnlySpan<byte> key)
    {
        lock (gate) return keys.TryGet(InsideApplication.KeyOf(key), out ValueRef found) ? found.Bytes.ToArray() : null;
    }

    public void Dispose()
    {
        lock (gate) keys.Dispose();
    }
}
