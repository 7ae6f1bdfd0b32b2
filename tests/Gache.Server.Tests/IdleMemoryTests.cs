using Gache.Server.Hosting;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks that a quiet node returns memory, and does not repeat it without need.</summary>
public sealed class IdleMemoryTests : IDisposable
{
    private readonly HandClock clock = new();
    private readonly IdleMemory memory;
    private long allocated;
    private int given;
    private int collected;

    public IdleMemoryTests() => memory = new IdleMemory(clock, () => allocated, () => given++, () => collected++);

    public void Dispose() => memory.Dispose();

    [Fact]
    public void After_its_start_a_quiet_node_returns_memory_once()
    {
        Allocate(IdleMemory.QuietBytes + 1);
        Assert.Equal(0, given); // the node was starting
        for (int look = 0; look < 10; look++) Allocate(IdleMemory.QuietBytes);
        Assert.Equal(1, given);
    }

    [Theory]
    [InlineData(100, 70, true)]
    [InlineData(100, 10, false)]
    [InlineData(1_000, 990, false)]
    public void The_arrays_of_a_busy_history_do_not_prevent_a_full_collection(long heapMiB, long largeMiB, bool isQuick) =>
        Assert.Equal(isQuick, IdleMemory.IsQuickToCollect(heapMiB << 20, largeMiB << 20));

    [Fact]
    public void After_a_busy_time_a_node_returns_memory_again()
    {
        Allocate(0);
        Allocate(IdleMemory.WorthwhileBusyBytes);
        Assert.Equal(1, given); // the node was busy
        Allocate(0);
        Assert.Equal(2, given);
    }

    [Fact]
    public void A_busy_node_is_left_alone()
    {
        for (int look = 0; look < 10; look++) Allocate(IdleMemory.QuietBytes + 1);
        Assert.Equal(0, given);
    }

    /// <summary>The collector's own threshold is for busy nodes, and an idle one would grow up to it.</summary>
    [Fact]
    public void The_youngest_objects_of_a_quiet_node_are_collected_from_time_to_time()
    {
        Allocate(0);
        Assert.Equal((1, 0), (given, collected));
        for (int look = 0; look < 16; look++) Allocate(IdleMemory.QuietCollectionBytes / 4);
        Assert.Equal((1, 4), (given, collected));
        for (int look = 0; look < 4; look++) Allocate(IdleMemory.QuietBytes + 1);
        Assert.Equal((1, 4), (given, collected)); // the node was busy
    }

    private void Allocate(long bytes)
    {
        allocated += bytes;
        clock.Tick();
    }

    private sealed class HandClock : TimeProvider
    {
        private Action? look;

        public void Tick() => look?.Invoke();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Assert.Equal((IdleMemory.Interval, IdleMemory.Interval), (dueTime, period));
            look = () => callback(state);
            return new Timer();
        }

        private sealed class Timer : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period) => false;

            public void Dispose()
            {
                // It holds no resources.
            }

            public ValueTask DisposeAsync() => ValueTask.CompletedTask;
        }
    }
}
