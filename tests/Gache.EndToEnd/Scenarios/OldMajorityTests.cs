using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// Two of three members are started from older copies of their folders. They are a majority. The third member has the writes that were
/// acknowledged since, and must keep them.
/// </summary>
[StartsFirst]
public sealed class OldMajorityTests
{
    /// <param name="isStopped">Whether the third member is stopped as well, and restarted after the others.</param>
    [Theory]
    [InlineData(false)]
    [ThoroughData(true)]
    public async Task The_only_member_with_the_latest_writes_keeps_them_and_both_sides_report_it(bool isStopped)
    {
        await using Shard shard = await Shard.StartAsync();
        Node living = shard.First;
        await shard.WriteAsync(living, "k", "old");
        foreach (Node node in shard.Nodes.Skip(1))
        {
            await node.StopAsync();
            TestFolder.Copy(node.Folder, shard.Folder[$"copy of {node.Name}"]);
            await node.StartReadyAsync();
        }

        for (int i = 0; i < 20; i++) await shard.WriteAsync(living, "k", $"new {i}");
        await living.HasAsync("k", "new 19");
        if (isStopped) await living.StopAsync();
        else living.Process.Send(UnixSignal.Stop); // so that the other two elect one of themselves
        foreach (Node node in shard.Nodes.Skip(1))
        {
            await node.Process.KillAsync();
            Directory.Delete(node.Folder, recursive: true);
            Directory.Move(shard.Folder[$"copy of {node.Name}"], node.Folder);
        }

        foreach (Node node in shard.Nodes.Skip(1)) node.Start();
        foreach (Node node in shard.Nodes.Skip(1)) await node.ReadyAsync();
        if (isStopped) living.Start();
        else living.Process.Send(UnixSignal.Continue);

        foreach (Node node in shard.Nodes)
        {
            string said = await node.RaisesAsync(node == living ? "log-conflict" : "member-log-conflict", TimeSpan.FromSeconds(90));
            Assert.Contains(living.Api, said, StringComparison.Ordinal);
        }

        // The message explains how to look at its data, and does not tell the user to delete it.
        await living.StopAsync();
        (int code, string text) = await RecoverTests.RecoverAsync(living);
        Assert.True(code != 0 && text.Contains("Keep this data directory", StringComparison.Ordinal), text);
        (code, text) = await RecoverTests.RecoverAsync(living, "--apart", shard.Folder["apart"]);
        Assert.True(code == 0, text);

        await using var apart = new Node("apart", shard.Folder["apart"]) { HasRaft = false, From = shard.Folder.Path };
        await apart.StartReadyAsync();
        Assert.Equal("new 19", await shard.ReadAsync(apart, "k"));
    }
}
