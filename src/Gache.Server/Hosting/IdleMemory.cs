using System.Runtime.InteropServices;
using Gache.Replication.History;

namespace Gache.Server.Hosting;

/// <summary>Returns memory to the system once a node has become quiet. Its start or a busy time took that memory, and nothing uses it any more.</summary>
/// <remarks>
/// On an idle node the collector may not run for hours, and the C library keeps what the compiler freed. Together this is a fifth of an idle node's memory. A full
/// collection stops the process for some milliseconds. So it runs only on a quiet node, and never with a large heap.
/// </remarks>
internal sealed partial class IdleMemory : IDisposable
{
    /// <summary>How often the node is checked.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    /// <summary>A node is quiet if it allocated no more than this in one interval. Gossip and heartbeats of nine nodes allocate 1 MiB.</summary>
    internal const long QuietBytes = 4L * 1024 * 1024;

    /// <summary>How much must be allocated after memory was returned before it is returned again.</summary>
    internal const long WorthwhileBytes = 256L * 1024 * 1024;

    /// <summary>The same for the bytes of busy intervals. Nothing collects those early, so the heap has grown by them.</summary>
    internal const long WorthwhileBusyBytes = 16L * 1024 * 1024;

    /// <summary>A quiet node's youngest objects are collected each time this much was allocated. The collector itself waits for eight times that, which is meant for
    /// busy nodes.</summary>
    internal const long QuietCollectionBytes = 4L * 1024 * 1024;

    /// <summary>With a larger heap the pause would be noticeable. The collector then decides by itself.</summary>
    internal const long MostHeapBytes = 64L * 1024 * 1024;

    /// <summary>So many bytes of large arrays do not count. A busy history leaves them, and only a full collection frees them.</summary>
    private const long MostLargeBytes = 4 * ChangeHistory.DefaultBytes;

    private const int LargeObjectHeap = 3;

    private readonly ITimer timer;
    private readonly Func<long> allocated;
    private readonly Action giveBack;
    private readonly Action collect;
    private long seen;
    private long busyBytes; // since memory was returned
    private long collectedAt;
    private long? givenBackAt;

    /// <summary>Starts to check the node.</summary>
    public IdleMemory(TimeProvider clock)
        : this(clock, () => GC.GetTotalAllocatedBytes(), GiveBack, () => GC.Collect(0))
    {
    }

    internal IdleMemory(TimeProvider clock, Func<long> allocated, Action giveBack, Action collect)
    {
        (this.allocated, this.giveBack, this.collect) = (allocated, giveBack, collect);
        timer = clock.CreateTimer(_ => Look(), null, Interval, Interval);
    }

    /// <inheritdoc/>
    public void Dispose() => timer.Dispose();

    /// <summary>Returns true if a full collection of a heap makes a short pause. Large arrays are a part of the heap.</summary>
    internal static bool IsQuickToCollect(long heapBytes, long largeBytes) =>
        heapBytes - Math.Min(largeBytes, MostLargeBytes) <= MostHeapBytes;

    private void Look()
    {
        long now = allocated();
        bool isQuiet = now - seen <= QuietBytes;
        if (!isQuiet) busyBytes += now - seen;
        seen = now;
        if (!isQuiet) return;
        if (givenBackAt is { } last && now - last < WorthwhileBytes && busyBytes < WorthwhileBusyBytes)
        {
            if (now - collectedAt < QuietCollectionBytes) return;
            collectedAt = now;
            collect();
            return;
        }

        givenBackAt = collectedAt = now;
        busyBytes = 0;
        giveBack();
    }

    private static void GiveBack()
    {
        GC.Collect(1); // young garbage must not make the heap look too large
        GCGenerationInfo large = GC.GetGCMemoryInfo().GenerationInfo[LargeObjectHeap];
        if (IsQuickToCollect(GC.GetTotalMemory(false), large.SizeAfterBytes - large.FragmentationAfterBytes))
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);

        if (!OperatingSystem.IsLinux()) return;
        try
        {
            _ = TrimNativeHeap(0); // the result says only whether memory was returned
        }
        catch (EntryPointNotFoundException)
        {
            // musl has no such call, and keeps little memory.
        }
    }

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int TrimNativeHeap(nuint keep);
}
