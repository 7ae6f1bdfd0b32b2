using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>The groups of an application are known when it reaches its quota, however fast it gets there (P10).</summary>
public sealed class QuotaCensusTests
{
    [Theory]
    [InlineData(500)]
    [InlineData(270_000)] // the second push begins far from the quota, and ends above it
    public void A_worker_registers_right_after_a_queue_has_filled_the_quota(int jobBytes)
    {
        using var keys = new TestKeys();
        ClusterSettings quota = ApplicationTable.SettingOf([new ApplicationOptions(1, "shop") { MaxBytes = 500_000 }], version: 1)!;
        keys.Apply(new ShardSettings(quota, default).EncodeCommand());
        for (int jobs = 0; Push("queue"u8, jobBytes) == CommandEnd.Done; jobs++) Assert.InRange(jobs, 0, 1_000);

        Assert.Equal(CommandEnd.Done, Push("commands"u8, 500));
        Assert.Equal(CommandEnd.NoQuota, Push("queue"u8, 500));

        // A leader takes the samples that are due before each batch. No status comes between these batches.
        CommandEnd Push(ReadOnlySpan<byte> name, int bytes)
        {
            keys.Store.Groups.Sample();
            return keys.Run(RespArgs.Of(["RPUSH"u8.ToArray(), Databases.KeyOf(Databases.Of(1, 0), name.ToArray()), new byte[bytes]])).End;
        }
    }
}
