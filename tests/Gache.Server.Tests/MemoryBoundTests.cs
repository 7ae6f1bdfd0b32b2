using Gache.Server.Hosting;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks how the process finds out how much memory it may have.</summary>
public sealed class MemoryBoundTests : IDisposable
{
    private readonly string folder = Directory.CreateTempSubdirectory("gache-test-").FullName;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Theory]
    [InlineData("/slice/limited", 200)]
    [InlineData("/slice/other", long.MaxValue)]
    [InlineData("/of/the/host", 900)]
    public void A_limit_that_other_services_share_is_not_the_own_one(string path, long limit)
    {
        Write("memory.max", "900");
        Write("slice/memory.max", "300");
        Write("slice/limited/memory.max", "200");
        Write("slice/other/memory.max", "max");
        Assert.Equal(limit, MemoryBound.CgroupLimit(folder, Write("cgroup", $"0::{path}\n"), onlyOwn: true));
    }

    [Theory]
    [InlineData("4:memory:/a/b\n0::/\n", 500)]
    [InlineData("5:cpu:/a/b\n4:hugetlb,memory:/a\n0::/a/b\n", 1_000)]
    [InlineData("4:memory:/docker/of-the-host\n", 9_223_372_036_854_771_712)] // the root is the container's own
    public void A_limit_of_cgroups_version_1_counts_as_well(string membership, long limit)
    {
        Write("memory/memory.limit_in_bytes", "9223372036854771712\n"); // what version 1 says for "none"
        Write("memory/a/memory.limit_in_bytes", "1000\n");
        Write("memory/a/b/memory.limit_in_bytes", "500\n");
        Assert.Equal(limit, MemoryBound.CgroupLimit(folder, Write("cgroup", membership)));
    }

    [Theory]
    [InlineData("max", "max", "300", 300)]
    [InlineData("max", "200", "300", 200)]
    [InlineData("max", "400", "300", 300)]
    [InlineData("100", "200", "max", 100)]
    public void The_limit_above_which_the_kernel_throttles_counts_as_well(string parentHigh, string max, string high, long limit)
    {
        Write("slice/memory.high", parentHigh + "\n");
        Write("slice/service/memory.max", max + "\n");
        Write("slice/service/memory.high", high + "\n");
        Assert.Equal(limit, MemoryBound.CgroupLimit(folder, Write("cgroup", "0::/slice/service\n")));
    }

    [Theory]
    [InlineData(null, 4096, 3072)]
    [InlineData(150L, 256, 150)]
    [InlineData(null, 1, 20)]
    public void The_heap_stays_below_the_limit_of_the_cgroup(long? plannedMiB, long cgroupMiB, long heapMiB) =>
        Assert.Equal(heapMiB << 20, MemoryBound.HeapOf(plannedMiB << 20, cgroupMiB << 20));

    [Fact]
    public void If_the_path_of_a_cgroup_is_that_of_the_host_the_root_has_the_limit() =>
        Assert.Equal(Limited("0::/system.slice/docker-1234.scope\n"), MemoryBound.CgroupLimit(folder, Path.Combine(folder, "cgroup")));

    [Fact]
    public void The_memory_of_the_machine_is_its_whole_memory()
    {
        string file = Write("meminfo", "MemTotal:       24683728 kB\nMemFree:        21760000 kB\n");
        Assert.Equal(24_683_728L * 1024, MemoryBound.MachineMemory(file));
    }

    [Theory]
    [InlineData(4096, 9999, 4096, 4096)] // a machine
    [InlineData(256, 9999, 192, 256)] // a container: the runtime takes three quarters
    [InlineData(4096, 9999, 192, 256)] // DOTNET_GCHeapHardLimit
    [InlineData(4096, 1000, 4096, 1000)] // ulimit -v
    public void The_lowest_limit_counts(long systemMiB, long addressMiB, long heapMiB, long limitMiB) =>
        Assert.Equal(limitMiB << 20, MemoryBound.Of(systemMiB << 20, addressMiB << 20, heapMiB << 20));

    private long Limited(string membership)
    {
        Write("memory.max", "2000\n");
        Write("cgroup", membership);
        return 2_000;
    }

    private string Write(string name, string text)
    {
        string file = Path.Combine(folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text);
        return file;
    }
}
