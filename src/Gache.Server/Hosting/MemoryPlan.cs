using System.Runtime.CompilerServices;
using Gache.Cluster.Watches;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Raft;
using Gache.Replication;
using Gache.Server.Options;

namespace Gache.Server.Hosting;

/// <summary>Divides the memory that the process may have among all its uses (P10). DESIGN.md, "Memory", explains the shares.</summary>
/// <remarks>
/// Each budget is a share of the heap. It is at least what the largest value needs, and at most the default of its option.
/// </remarks>
internal sealed class MemoryPlan
{
    /// <summary>The least memory in which a node with default options fits.</summary>
    public const long LeastLimitBytes = 128 * MiB;

    /// <summary>The connections that a node accepts however little memory it has.</summary>
    public const int LeastConnections = 100;

    /// <summary>
    /// From this limit on, a large store does not lower connections, queues or watches. A machine of 4 GiB has this much.
    /// </summary>
    public const long LargeLimitBytes = 3584 * MiB;

    private const long KiB = 1024;
    private const long MiB = 1024 * KiB;

    /// <summary>A default of the largest value needs this many times its size in memory beside the store.</summary>
    private const long FreeBytesOfValueByte = 80;

    /// <summary>The most that key, options and head add to a value.</summary>
    private const long CommandOverheadBytes = 64 * KiB;

    /// <summary>The least memory for requests. A transaction of the largest size fits into it.</summary>
    private const long LeastRequestBytes = 11 * MiB;

    /// <summary>The least limit of one command's effects. They are copied several times on their way to the followers.</summary>
    private const long LeastEffectsBytes = (4 * MiB) + (256 * KiB);

    /// <summary>The memory that OpenSSL uses for a connection, outside the heap.</summary>
    private const long TlsBytes = 24 * KiB;

    /// <summary>The defaults of the largest value where memory allows them, the best first.</summary>
    private static readonly int[] LargerDefaults = [OptionTable.LargestMaxValueBytes, 8 << 20, 4 << 20];

    private readonly long tlsBytes;
    private readonly long limitBytes;
    private readonly long programBytes;

    private MemoryPlan(long limitBytes, long storeBytes, int maxValueBytes, bool usesTls, long programBytes, MemoryPlan? running = null)
    {
        (this.limitBytes, this.programBytes) = (limitBytes, programBytes);
        (ReplicaOptions replica, RaftOptions raft) = (new(), new());
        long preimageBytes = Math.Min(storeBytes / 8, replica.MaxPreimageBytes);
        long allocatorBytes = storeBytes / 8;
        long heap = limitBytes - programBytes - storeBytes - preimageBytes - allocatorBytes;
        long commandBytes = maxValueBytes + CommandOverheadBytes;
        MaxValueBytes = maxValueBytes;

        bool isLarge = limitBytes >= LargeLimitBytes;
        RequestBytes = Math.Max(heap / 6, Math.Max(LeastRequestBytes, 5 * commandBytes));
        WatchBytes = Within(heap / 32, MiB, WatchBounds.MaxInFlightBytesOfAll);
        LargeCommandHeapBytes = Math.Max(heap / 8 * 5, 3 * LeastRequestBytes); // requests that come later need the rest
        Replica = replica with
        {
            MaxStoreBytes = storeBytes,
            MaxPreimageBytes = preimageBytes,
            BusyHistoryBytes = Within(heap / 16, 0, replica.BusyHistoryBytes), // a part of the store's limit, but in the heap
            MaxQueuedBytes = Within(heap / 12, Math.Max(5 * MiB, 2 * commandBytes), replica.MaxQueuedBytes),
            MaxWaitingBytes = Within(heap / 64, commandBytes, replica.MaxWaitingBytes),
            MaxBlockedBytes = isLarge
                ? Math.Clamp(heap / 32, replica.MaxWaitingBytes, replica.MaxBlockedBytes)
                : Math.Max(heap / 64, commandBytes),
            MaxBatchBytes = Within(heap / 128, 512 * KiB, replica.MaxBatchBytes),
            MaxEffectsBytes = Within(heap / 16, Math.Max(LeastEffectsBytes, commandBytes), replica.MaxEffectsBytes),
        };
        Raft = raft with
        {
            MaxBytesPerMessage = Math.Min(Replica.MaxBatchBytes, raft.MaxBytesPerMessage),
            MaxInflightBytes = Math.Min(4 * Replica.MaxBatchBytes, raft.MaxInflightBytes),
        };

        // A running node cannot resize its queues and buffers. Its requests and connections make up for that.
        if (running is not null)
            (WatchBytes, Raft, Replica) = (running.WatchBytes, running.Raft, running.Replica with { MaxStoreBytes = storeBytes });

        // A batch is encoded for the log and for each of two followers. Followers that are behind get entries from the disk.
        long replicationBytes = (3 * Math.Max(Replica.MaxBatchBytes, commandBytes)) + (2 * Raft.MaxInflightBytes) + raft.MaxCacheBytes;
        long usedBytes = (4 * MiB) + (Math.Max(0, heap) / 16) // the node's own objects, and garbage
            + (2 * RequestBytes) // a request is copied once on its way
            + Replica.MaxQueuedBytes + Math.Max(Replica.MaxWaitingBytes, Replica.MaxBlockedBytes) + WatchBytes + replicationBytes;

        // Connections get the rest. They get larger buffers only if there is memory for all of them.
        long forEach = (heap - usedBytes) / ClientConnections.Most;
        BufferBytes = ApiSettings.LargestBufferBytes;
        tlsBytes = usesTls ? TlsBytes : 0;
        while (BufferBytes > BudgetShare.SmallBytes && ConnectionBytes > forEach) BufferBytes /= 2;
        BufferBytes = running?.BufferBytes ?? BufferBytes;
        long fitting = (heap - usedBytes) / ConnectionBytes;
        Connections = running is null
            ? (int)Within(fitting, LeastConnections, ClientConnections.Most)
            : (int)Math.Clamp(fitting, Math.Max(LeastConnections, running.Connections / 4), running.Connections);

        SumBytes = limitBytes - heap + usedBytes + (Connections * ConnectionBytes);
        bool hasLessThanDefault = Connections < ClientConnections.Most || BufferBytes < ApiSettings.LargestBufferBytes;

        // A full heap surely ends the node. So its limit includes the store's reserves, which are seldom in use at the same time.
        long mostHeapBytes = heap + preimageBytes + allocatorBytes - (Connections * tlsBytes);
        HeapBytes = hasLessThanDefault && SumBytes <= limitBytes ? mostHeapBytes : null;

        long Within(long share, long least, long most) => isLarge ? most : Math.Clamp(share, least, most);
    }

    /// <summary>
    /// The memory of the program itself, in bytes: code, stacks and what libraries allocate. A runtime that compiles needs more.
    /// </summary>
    public static long ProgramBytes => (RuntimeFeature.IsDynamicCodeSupported ? 32 : 20) * MiB;

    /// <summary>The memory for bodies, answers and calls of other nodes together, in bytes (<see cref="ApiSettings.Memory"/>).</summary>
    public long RequestBytes { get; }

    /// <summary>The live heap up to which a large command may go on, in bytes. It uses what the budgets leave free at that time.</summary>
    public long LargeCommandHeapBytes { get; private set; }

    /// <summary>The largest value for which the budgets are made, in bytes.</summary>
    public int MaxValueBytes { get; }

    /// <summary>The most bytes of changes that are on their way to all watchers.</summary>
    public long WatchBytes { get; }

    /// <summary>The limits of the replica: store, queue, batches and waiting requests.</summary>
    public ReplicaOptions Replica { get; private set; }

    /// <summary>The limits of messages to followers.</summary>
    public RaftOptions Raft { get; }

    /// <summary>The most connections of clients.</summary>
    public int Connections { get; }

    /// <summary>See <see cref="ApiSettings.BufferBytes"/>.</summary>
    public int BufferBytes { get; }

    /// <summary>The memory of the process when every budget is used up, in bytes.</summary>
    public long SumBytes { get; }

    /// <summary>
    /// The limit for the collected heap, in bytes. Null leaves it to the runtime: memory is ample, or too small for any plan.
    /// </summary>
    public long? HeapBytes { get; private set; }

    /// <summary>Says what does not fit into the memory, and what to do; null if all fits.</summary>
    public string? Warning { get; private set; }

    /// <summary>The heap of all connections, in bytes (<see cref="ApiSettings.ConnectionMemory"/>).</summary>
    public long ConnectionHeapBytes => Connections * HeapOfConnection(BufferBytes);

    private long ConnectionBytes => HeapOfConnection(BufferBytes) + tlsBytes;

    /// <summary>Returns the bytes of a busy connection: a buffer for each direction, and the commands it runs without a budget.</summary>
    public static long HeapOfConnection(int bufferBytes) => 4L * bufferBytes;

    /// <summary>Makes the plan for a node of this program.</summary>
    /// <param name="limitBytes">The memory that the process may have.</param>
    /// <param name="options">The node's options.</param>
    /// <param name="isOwnLimit">True if that memory is meant for this node alone.</param>
    public static MemoryPlan Of(long limitBytes, ServerOptions options, bool isOwnLimit = false)
    {
        MemoryPlan usual = With(options.MaxMemoryBytes);
        if (!isOwnLimit || options.MaxMemoryBytes is not null || usual.Warning is not null) return usual;
        long mostBytes = MiB * Boundary(usual.Replica.MaxStoreBytes / MiB, limitBytes / MiB, store =>
            With(store) is { Warning: null } plan && plan.MaxValueBytes == usual.MaxValueBytes && plan.Connections >= usual.Connections);
        return mostBytes > usual.Replica.MaxStoreBytes ? With(mostBytes) : usual;

        MemoryPlan With(long? store) => Of(limitBytes, store, options.MaxValueBytes, options.HasTls, ProgramBytes);
    }

    /// <summary>Makes the plan for a node in this process.</summary>
    public static MemoryPlan OfProcess(ServerOptions options) => Of(MemoryBound.OfProcess(), options, MemoryBound.IsOwn());

    /// <summary>Makes a plan. It keeps the operator's options even if they do not fit, and then has a <see cref="Warning"/>.</summary>
    /// <param name="limitBytes">The memory that the process may have.</param>
    /// <param name="maxMemoryBytes">The limit of the store; null for a quarter of <paramref name="limitBytes"/>.</param>
    /// <param name="maxValueBytes">The largest value; null for the default that the memory allows.</param>
    /// <param name="usesTls">True if clients connect over TLS.</param>
    /// <param name="programBytes">See <see cref="ProgramBytes"/>.</param>
    public static MemoryPlan Of(long limitBytes, long? maxMemoryBytes, int? maxValueBytes, bool usesTls, long programBytes)
    {
        if (maxValueBytes is { } given) return ForValues(limitBytes, maxMemoryBytes, given, usesTls, programBytes);

        // JSON takes up to six times the bytes of a value. So the default leaves far more memory than the budgets need.
        MemoryPlan least = ForValues(limitBytes, maxMemoryBytes, OptionTable.LeastDefaultMaxValueBytes, usesTls, programBytes);
        long freeBytes = limitBytes - least.Replica.MaxStoreBytes;
        foreach (int valueBytes in LargerDefaults.Where(bytes => freeBytes >= FreeBytesOfValueByte * bytes))
        {
            MemoryPlan larger = ForValues(limitBytes, maxMemoryBytes, valueBytes, usesTls, programBytes);
            if (larger.Warning is null || least.Warning is not null) return larger;
        }

        return least;
    }

    /// <summary>Returns the plan of a node that has started with this one, and gets another limit of its store.</summary>
    public MemoryPlan WithStore(long storeBytes) =>
        storeBytes <= Replica.MaxStoreBytes ? this : new(limitBytes, storeBytes, MaxValueBytes, tlsBytes > 0, programBytes, running: this);

    /// <summary>Returns the highest limit of the store for which <see cref="WithStore"/> fits, and at least the present one.</summary>
    public long FindStoreCapacity()
    {
        long ownBytes = Replica.MaxStoreBytes;
        if (Warning is not null) return ownBytes;
        return Math.Max(ownBytes, MiB * Boundary(ownBytes / MiB, limitBytes / MiB, store => WithStore(store).SumBytes <= limitBytes));
    }

    private static MemoryPlan ForValues(long limitBytes, long? maxMemoryBytes, int maxValueBytes, bool usesTls, long programBytes)
    {
        long storeBytes = maxMemoryBytes ?? limitBytes / 4;
        MemoryPlan plan = With(limitBytes, Math.Min(storeBytes, limitBytes));
        if (plan.SumBytes <= limitBytes) return plan;

        // The store may never become so large. Until it does, the budgets of a node with the default store serve the clients best.
        long usualBytes = Math.Min(storeBytes, limitBytes / 4);
        plan = With(limitBytes, usualBytes);
        string advice;
        if (plan.SumBytes <= limitBytes)
        {
            long most = Boundary(usualBytes / MiB, limitBytes / MiB, store => With(limitBytes, store).SumBytes <= limitBytes);
            advice = $"--max-memory {ByteSize.Format(storeBytes)} leaves too little memory for requests: "
                + $"lower it to {most}MiB, or give the node more memory";
        }
        else
        {
            long least = Boundary(4096, 0, limit => With(limit, Math.Min(maxMemoryBytes ?? limit, limit / 4)).SumBytes <= limit);
            advice = maxValueBytes > OptionTable.LeastDefaultMaxValueBytes
                ? $"with --max-value {ByteSize.Format(maxValueBytes)}, the node needs {least}MiB: "
                    + "raise its memory limit, or lower --max-value"
                : $"give the node at least {ByteSize.Format(LeastLimitBytes)}";
        }

        plan.Replica = plan.Replica with { MaxStoreBytes = storeBytes };
        plan.HeapBytes = null;
        long besideFullStore = With(limitBytes, Math.Min(storeBytes, limitBytes)).LargeCommandHeapBytes;
        plan.LargeCommandHeapBytes = Math.Max(besideFullStore, plan.LargeCommandHeapBytes / 4);
        plan.Warning = $"this node is limited to {limitBytes / MiB}MiB of memory, and can run out of memory under load; {advice}";
        return plan;

        MemoryPlan With(long limit, long store) => new(limit, store, maxValueBytes, usesTls, programBytes);
    }

    /// <summary>Returns the size in MiB that still fits, between one that fits and one that does not.</summary>
    private static long Boundary(long fittingMiB, long otherMiB, Func<long, bool> fitsBytes)
    {
        while (Math.Abs(fittingMiB - otherMiB) > 1)
        {
            long middle = (fittingMiB + otherMiB) / 2;
            if (fitsBytes(middle * MiB)) fittingMiB = middle;
            else otherMiB = middle;
        }

        return fittingMiB;
    }
}
