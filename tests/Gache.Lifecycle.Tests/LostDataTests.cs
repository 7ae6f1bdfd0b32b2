using Gache.Log;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Transport;
using Gache.Simulation.Files;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>
/// P7: a node that lost its data never votes again under its old identity, if it or a running member can notice the loss.
/// </summary>
public sealed class LostDataTests
{
    private static readonly NodeId Leader = new(99);

    [Fact]
    public async Task A_member_that_was_told_that_it_lost_data_is_still_silent_after_a_restart()
    {
        var disk = new SimulatedFileSystem(new Random(1));
        await using (var run = new LoneNode(disk))
        {
            run.Node.Start();
            await LoneNode.UntilAsync("it has joined", () => run.Node.Replica is not null);
            run.Node.MessageArrived(
                new LostDataNotice { To = run.Node.Status.Node, From = Leader, Term = 5, IsRemoved = false, ApiAddresses = ["n2:8000"] },
                Leader, 1);
            await LoneNode.UntilAsync("it is silent", () => !run.Node.Status.MayServe);
        }

        await using var again = new LoneNode(disk);
        again.Node.Start();

        Assert.False(again.Node.Status.MayServe);
        Assert.Equal(AlarmCode.DataLost, again.Node.Status.Alarms[0].Code);
        Assert.Equal(NodeState.Silent, again.Node.State);
    }

    [Fact]
    public async Task A_member_rejoins_although_the_file_of_its_bootstrap_is_damaged()
    {
        await using var run = new LoneNode(new SimulatedFileSystem(new Random(1)));
        run.Node.Start();
        await LoneNode.UntilAsync("it has joined", () => run.Node.Replica is not null);
        NodeId old = run.Node.Status.Node;
        run.Node.Folder.Replace("founding", "damaged"u8.ToArray());

        var notice = new LostDataNotice { To = old, From = Leader, Term = 5, IsRemoved = true, ApiAddresses = ["n2:8000"] };
        run.Node.MessageArrived(notice, Leader, 1);

        await LoneNode.UntilAsync("it has rejoined or ended", () =>
            run.Node.State == NodeState.Ended || (run.Node.Replica is { } replica && replica.Status.Node != old));
        Assert.Equal(NodeState.Member, run.Node.State);
    }

    /// <summary>
    /// P1: the addresses in its options may be another cluster's by now, and clients still send their writes to this node.
    /// </summary>
    [Fact]
    public async Task A_member_that_begins_anew_joins_only_its_own_shard()
    {
        var disk = new SimulatedFileSystem(new Random(1));
        NodeId old;
        await using (var run = new LoneNode(disk))
        {
            run.Node.Start();
            await LoneNode.UntilAsync("it has joined", () => run.Node.Replica is not null);
            old = run.Node.Status.Node;
            run.Others = new ShardId(77);
            run.Node.MessageArrived(
                new LostDataNotice { To = old, From = Leader, Term = 5, IsRemoved = true, ApiAddresses = ["n2:8000"] }, Leader, 1);
            await SaysWhyAsync(run.Node);
        }

        await using var again = new LoneNode(disk) { Others = new ShardId(77) };
        again.Node.Start();
        await SaysWhyAsync(again.Node);
        again.Others = LoneNode.Shard;
        await LoneNode.UntilAsync("it has joined again", () => again.Node.Replica is not null);
        Assert.NotEqual(old, again.Node.Status.Node);

        static async Task SaysWhyAsync(ShardNode node)
        {
            await LoneNode.UntilAsync("it names the shard that it waits for", () =>
                node.Status.Alarms is [{ Code: AlarmCode.NoShard } alarm]
                    && alarm.Text.Contains($"{LoneNode.Shard}", StringComparison.Ordinal));
            Assert.Null(node.Replica);
            Assert.Equal(NodeState.Rejoining, node.State);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_whose_log_is_gone_does_not_start(bool isSnapshotsGone)
    {
        var disk = new SimulatedFileSystem(new Random(1));
        await using (var run = new LoneNode(disk))
        {
            run.Node.Start();
            await LoneNode.UntilAsync("it has joined", () => run.Node.Replica is not null);
        }

        var folder = new DataFolder(disk, "/data");
        NodeId node = folder.ReadIdentity()!.Node;
        foreach (string gone in isSnapshotsGone ? (string[])[folder.LogOf(node), folder.SnapshotsOf(node)] : [folder.LogOf(node)])
            foreach (string file in disk.List(gone).ToArray()) disk.Delete(Path.Combine(gone, Path.GetFileName(file)));

        await using var again = new LoneNode(disk);
        LogDamagedException refused = Assert.Throws<LogDamagedException>(again.Node.Start);

        Assert.Contains(
            $"this is node {node} of shard {LoneNode.Shard}, but its log is missing", refused.Message, StringComparison.Ordinal);
    }
}
