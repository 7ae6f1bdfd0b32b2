using System.Globalization;
using System.Text.RegularExpressions;
using Gache.Cluster.Calls;
using Gache.Cluster.Watches;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Raft;
using Gache.Replication;
using Gache.Server.Hosting;
using Gache.Store.Transactions;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>P10: all budgets follow the memory that the process may have.</summary>
public sealed partial class MemoryPlanTests
{
    private const int MiB = 1 << 20;

    [Theory]
    [InlineData(128, 30)]
    [InlineData(1_024, 45)]
    [InlineData(8_192, 60)]
    public void A_running_node_takes_the_memory_for_a_larger_store_from_its_budgets(long limitMiB, int leastPercent)
    {
        var first = MemoryPlan.Of(limitMiB * MiB, null, null, usesTls: false, 20 * MiB);
        long capacity = first.FindStoreCapacity();
        Assert.InRange(100 * capacity / MiB / limitMiB, leastPercent, 80);
        MemoryPlan raised = first.WithStore(capacity);
        Assert.InRange(limitMiB * MiB, raised.SumBytes, first.WithStore(capacity + MiB).SumBytes);
        Assert.InRange(raised.Connections, first.Connections / 4, first.Connections - 1);
        Assert.Equal((first.BufferBytes, first.Replica.MaxQueuedBytes), (raised.BufferBytes, raised.Replica.MaxQueuedBytes));

        var requests = new ByteBudget(first.RequestBytes);
        ByteBudget part = requests.Part(MemoryBudgets.Searches);
        requests.LimitBytes = raised.RequestBytes;
        Assert.False(part.TryTake((raised.RequestBytes / 2) + 1));
    }

    [Theory]
    [InlineData(false, 20)]
    [InlineData(true, 20)]
    [InlineData(false, 32)]
    [InlineData(true, 32)]
    public void The_budgets_fit_into_every_limit_from_the_least_one_up(bool usesTls, int programMiB)
    {
        for (long limit = MemoryPlan.LeastLimitBytes; limit < 1L << 42; limit += (limit / 64) + 1)
        {
            var plan = MemoryPlan.Of(limit, null, null, usesTls, programMiB * MiB);
            Assert.Null(plan.Warning);
            Assert.Equal(limit / 4, plan.Replica.MaxStoreBytes);

            long heap = (2 * plan.RequestBytes) + plan.WatchBytes + plan.Replica.MaxQueuedBytes + plan.Replica.MaxWaitingBytes
                + (3 * plan.Replica.MaxBatchBytes) + (2 * plan.Raft.MaxInflightBytes) + (4L * plan.Connections * plan.BufferBytes);
            long others = (programMiB * MiB) + plan.Replica.MaxStoreBytes + plan.Replica.MaxPreimageBytes;
            Assert.InRange(plan.SumBytes, heap + others, limit);
            if (plan.HeapBytes is { } heapLimit) Assert.InRange(heapLimit, heap, limit - others + plan.Replica.MaxPreimageBytes);
            else Assert.True(limit > 2L << 30, "the collector needs a limit where memory is scarce");
        }
    }

    [Theory]
    [InlineData(64, 1)]
    [InlineData(128, 1)]
    [InlineData(128, 8)]
    [InlineData(256, 4)]
    [InlineData(512, 8)]
    public void The_largest_value_and_the_largest_transaction_fit_into_each_budget(int limitMiB, int valueMiB)
    {
        MemoryPlan plan = Plan(limitMiB, valueMiB: valueMiB);
        var settings = new ApiSettings { AdvertisedApi = "me:8001", Memory = new ByteBudget(plan.RequestBytes) };
        long command = (valueMiB * MiB) + (32 * 1024), largest = Math.Max(command, TxnCommand.MaxBytes + (32 * 1024));
        long calls = settings.Memory.Part(MemoryBudgets.ReceivedCalls).LimitBytes;

        Assert.True(settings.MaxRequestBytes >= Math.Max(largest, command * 4 / 3), "a line of a batch, in base64");
        Assert.True(settings.MaxHeldBytes >= command, "a reply");
        Assert.True(calls - CallLimits.ReservedForSmallBytes(calls) >= largest, "a forwarded request");
        Assert.True(plan.Replica.MaxQueuedBytes >= largest, "the queue");
        Assert.True(plan.Replica.MaxWaitingBytes >= command, "a write that waits");
    }

    [Theory]
    [InlineData(3700)] // what a machine of 4 GiB reports
    [InlineData(4096)]
    public void A_node_of_4_GiB_takes_a_million_arguments_and_128_MiB(int limitMiB)
    {
        var settings = new ApiSettings { AdvertisedApi = "me:8001", Memory = new ByteBudget(Plan(limitMiB).RequestBytes) };
        Assert.InRange(settings.MaxArguments, 1_000_000, int.MaxValue);
        Assert.InRange(settings.MaxReplyBytes, 128 * MiB, settings.MaxCommandBytes);
    }

    [Theory]
    [InlineData(256, null, 1)]
    [InlineData(512, null, 4)]
    [InlineData(1024, null, 8)]
    [InlineData(1024, 750, 1)]
    [InlineData(2048, null, 14)]
    [InlineData(8192, 6144, 14)]
    public void The_default_of_the_largest_value_follows_the_memory(int limitMiB, int? storeMiB, int valueMiB) => Assert.Equal(
        valueMiB * MiB, MemoryPlan.Of((long)limitMiB * MiB, (long?)storeMiB * MiB, null, usesTls: false, 20 * MiB).MaxValueBytes);

    [Fact]
    public void A_large_machine_gets_the_highest_limits()
    {
        MemoryPlan plan = Plan(16 * 1024);
        var settings = new ApiSettings { AdvertisedApi = "me:8001", Memory = new ByteBudget(plan.RequestBytes) };

        Assert.Equal(new ReplicaOptions { MaxStoreBytes = 4L << 30 }, plan.Replica);
        Assert.Equal(new RaftOptions(), plan.Raft);
        Assert.Equal((12_000, 64 * 1024, WatchBounds.MaxInFlightBytesOfAll), (plan.Connections, plan.BufferBytes, plan.WatchBytes));
        Assert.Equal((16 * MiB, 16 * MiB), (settings.MaxRequestBytes, settings.MaxHeldBytes));
        Assert.False(settings.Memory.Part(MemoryBudgets.ReadingTransactions).IsReduced);
        Assert.Null(plan.HeapBytes);
    }

    [Theory]
    [InlineData(3700, null, false)]
    [InlineData(4096, 2048, false)]
    [InlineData(4096, 3072, true)]
    [InlineData(8192, 6144, true)]
    public void A_machine_of_4_GiB_keeps_its_connections_queues_and_watches_with_any_store(int limitMiB, int? storeMiB, bool warns)
    {
        MemoryPlan plan = Plan(limitMiB, storeMiB);
        Assert.Equal((12_000, WatchBounds.MaxInFlightBytesOfAll), (plan.Connections, plan.WatchBytes));
        var usual = new ReplicaOptions { MaxStoreBytes = plan.Replica.MaxStoreBytes };
        Assert.Equal(usual with { MaxBlockedBytes = plan.Replica.MaxBlockedBytes }, plan.Replica);
        Assert.InRange(plan.Replica.MaxBlockedBytes, usual.MaxWaitingBytes, usual.MaxBlockedBytes);
        Assert.Equal(new RaftOptions(), plan.Raft);
        Assert.Equal(warns, plan.Warning is not null);
    }

    [Fact]
    public void A_larger_store_and_TLS_leave_memory_for_fewer_connections()
    {
        Assert.True(Plan(1024, storeMiB: 600).Connections < Plan(1024).Connections);
        Assert.True(MemoryPlan.Of(1024 * MiB, null, MiB, usesTls: true, 20 * MiB).Connections < Plan(1024).Connections);
    }

    [Fact]
    public void A_node_below_the_least_limit_says_what_it_needs() => Assert.Equal(
        "this node is limited to 64MiB of memory, and can run out of memory under load; give the node at least 128MiB",
        Plan(64).Warning);

    [Theory]
    [InlineData(1000)]
    [InlineData(1_000_000)]
    public void A_store_that_cannot_fit_keeps_its_limit_and_the_warning_names_the_largest_one_that_fits(int storeMiB)
    {
        MemoryPlan plan = Plan(1024, storeMiB);
        Assert.Equal((long)storeMiB * MiB, plan.Replica.MaxStoreBytes);
        Assert.Equal((Plan(1024).RequestBytes, null), (plan.RequestBytes, plan.HeapBytes));

        int most = NumberIn(plan.Warning);
        Assert.Contains("--max-memory", plan.Warning, StringComparison.Ordinal);
        Assert.Null(Plan(1024, most).Warning);
        Assert.NotNull(Plan(1024, most + 1).Warning);
    }

    [Fact]
    public void The_warning_about_values_that_cannot_fit_names_the_least_memory_for_them()
    {
        string? warning = Plan(128, valueMiB: 8).Warning;
        int least = NumberIn(warning);
        Assert.Contains("--max-value 8MiB", warning, StringComparison.Ordinal);
        Assert.Null(Plan(least, valueMiB: 8).Warning);
        Assert.NotNull(Plan(least - 1, valueMiB: 8).Warning);
    }

    private static MemoryPlan Plan(long limitMiB, long? storeMiB = null, int valueMiB = 1) =>
        MemoryPlan.Of(limitMiB * MiB, storeMiB * MiB, valueMiB * MiB, usesTls: false, 20 * MiB);

    private static int NumberIn(string? warning) => int.Parse(Advice().Match(warning!).Groups[1].Value, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"(?:lower it to|needs) (\d+)MiB")]
    private static partial Regex Advice();
}
