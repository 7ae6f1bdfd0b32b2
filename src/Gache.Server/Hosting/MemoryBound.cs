using System.Globalization;
using System.Runtime;

namespace Gache.Server.Hosting;

/// <summary>Finds out how much memory this process may have.</summary>
internal static class MemoryBound
{
    private const string CgroupRoot = "/sys/fs/cgroup";
    private const string MembershipFile = "/proc/self/cgroup";
    private const string MachineFile = "/proc/meminfo";
    private const long LeastHeapBytes = 20 << 20;

    /// <summary>The highest limit that the collected heap can get, in bytes. <see cref="LimitHeap"/> finds it.</summary>
    public static long LargestHeapBytes { get; private set; } = long.MaxValue / 2;

    /// <summary>Returns the limit in bytes.</summary>
    public static long OfProcess() => Of(
        Math.Min(CgroupLimit(CgroupRoot, MembershipFile), MachineMemory(MachineFile)),
        ResourceLimits.Get(ResourceLimits.AddressSpace),
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>Returns true if the limit is that of this process's container, service or heap. Others share any other limit.</summary>
    public static bool IsOwn()
    {
        long machineBytes = MachineMemory(MachineFile), systemBytes = Math.Min(machineBytes, CgroupLimit(CgroupRoot, MembershipFile));
        if (ResourceLimits.Get(ResourceLimits.AddressSpace) < systemBytes) return false; // the runtime reserves much of that space
        bool hasHeapLimit = OfProcess() < systemBytes / 100 * 99; // the runtime rounds
        return hasHeapLimit || (systemBytes < machineBytes && CgroupLimit(CgroupRoot, MembershipFile, onlyOwn: true) == systemBytes);
    }

    /// <summary>Returns the lowest of the limits, in bytes.</summary>
    /// <param name="systemBytes">The memory of the machine or of the container.</param>
    /// <param name="addressBytes">The limit of the address space.</param>
    /// <param name="heapBytes">The runtime's limit of its heap. In a container it is three quarters of the container's limit.</param>
    internal static long Of(long systemBytes, long addressBytes, long heapBytes) =>
        Math.Min(Math.Min(systemBytes, addressBytes), (heapBytes + 2) / 3 * 4);

    /// <summary>Returns the limit for the collected heap, in bytes. It is at most what the runtime chooses in a container.</summary>
    /// <remarks>The runtime does not read <c>memory.high</c>, and would let garbage grow beyond it.</remarks>
    /// <param name="plannedBytes">The limit of the <see cref="MemoryPlan"/>, or null.</param>
    /// <param name="cgroupBytes">The limit of the cgroup; <see cref="long.MaxValue"/> if there is none.</param>
    internal static long HeapOf(long? plannedBytes, long cgroupBytes) =>
        Math.Min(plannedBytes ?? long.MaxValue, Math.Max(LeastHeapBytes, cgroupBytes / 4 * 3));

    /// <summary>Lowers the limit of the collected heap. The collector then frees garbage before the process outgrows its limit.</summary>
    /// <param name="plannedBytes">The limit of the <see cref="MemoryPlan"/>, or null.</param>
    public static void LimitHeap(long? plannedBytes)
    {
        long bytes = HeapOf(plannedBytes, CgroupLimit(CgroupRoot, MembershipFile));
        long presentBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        LargestHeapBytes = HeapOf(presentBytes, CgroupLimit(CgroupRoot, MembershipFile));

        // With background collections the runtime sometimes refuses a fifth of its heap in one piece, although most of it is free.
        if (Math.Min(bytes, presentBytes) <= FreeHeap.SmallHeapBytes) GCSettings.LatencyMode = GCLatencyMode.Batch;
        if (bytes >= presentBytes) return;
        AppContext.SetData("GCHeapHardLimit", (ulong)bytes);
        GC.RefreshMemoryLimit();
    }

    /// <summary>Moves the limit of the collected heap while the node runs. Returns false if the heap is larger than that now.</summary>
    /// <param name="bytes">The new limit. It must not be above <see cref="LargestHeapBytes"/>.</param>
    public static bool TryMoveHeapLimit(long bytes)
    {
        GCMemoryInfo present = GC.GetGCMemoryInfo();
        if (bytes == present.TotalAvailableMemoryBytes) return true;

        // A heap that is nearly full would end the node at the next large request.
        bool isLower = bytes < present.TotalAvailableMemoryBytes;
        if (isLower && !new FreeHeap(bytes / 4 * 3).Has(0)) return false;
        if (bytes <= FreeHeap.SmallHeapBytes) GCSettings.LatencyMode = GCLatencyMode.Batch;
        try
        {
            AppContext.SetData("GCHeapHardLimit", (ulong)bytes);
            GC.RefreshMemoryLimit();
            return true;
        }
        catch (InvalidOperationException)
        {
            // The collector still holds pages of garbage. Only this kind of collection returns them at once.
            if (GC.GetTotalMemory(forceFullCollection: false) <= FreeHeap.SmallHeapBytes)
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            return false;
        }
    }

    /// <summary>Returns the lowest memory limit of the process's cgroup and of those above it, in version 1 and 2; <see cref="long.MaxValue"/> if there is none.</summary>
    /// <remarks>
    /// <c>memory.high</c> counts as a limit, because the kernel throttles the process above it.
    /// In a container the path may be the host's, which does not exist there. The root is then the container's own cgroup.
    /// </remarks>
    internal static long CgroupLimit(string root, string membershipFile, bool onlyOwn = false)
    {
        long least = long.MaxValue;
        try
        {
            foreach (string line in File.ReadLines(membershipFile))
            {
                if (line.Split(':', 3) is not [_, var controllers, var path]) continue;
                if (controllers.Length == 0) least = Math.Min(least, LeastUpwards(root, path, onlyOwn, "memory.max", "memory.high"));
                else if (controllers.Split(',').Contains("memory"))
                    least = Math.Min(least, LeastUpwards($"{root}/memory", path, onlyOwn, "memory.limit_in_bytes"));
            }
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // There are no cgroups here.
        }

        return least;
    }

    /// <summary>Returns the memory of the machine in bytes.</summary>
    /// <remarks>The runtime's own figure is only three quarters of a container's limit, because it is meant for the collected heap.</remarks>
    internal static long MachineMemory(string file)
    {
        const string name = "MemTotal:";
        const string unit = "kB";
        try
        {
            string? line = File.ReadLines(file).FirstOrDefault(line => line.StartsWith(name, StringComparison.Ordinal) && line.EndsWith(unit, StringComparison.Ordinal));
            if (line is not null && long.TryParse(line[name.Length..^unit.Length], NumberStyles.AllowLeadingWhite | NumberStyles.AllowTrailingWhite, CultureInfo.InvariantCulture, out long kilobytes))
                return kilobytes * 1024;
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // This is not Linux.
        }

        return GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
    }

    private static long LeastUpwards(string root, string own, bool onlyOwn, params string[] names)
    {
        long least = long.MaxValue;
        for (string path = own.TrimEnd('/'); ; path = path[..Math.Max(0, path.LastIndexOf('/'))])
        {
            foreach (string name in names)
            {
                string file = root + path + "/" + name;
                if (File.Exists(file)
                    && long.TryParse(File.ReadAllText(file).Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out long limit))
                    least = Math.Min(least, limit); // "max" is no number
            }

            if (path.Length == 0 || (onlyOwn && Directory.Exists(root + path))) return least;
        }
    }
}
