using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// P1: somebody types <c>rm -rf data/*</c> in the wrong terminal. Writes that are acknowledged after that would be on no disk.
/// </summary>
public sealed class DeletedFilesTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_lone_node_whose_files_are_deleted_takes_no_more_writes_and_still_has_all_data(bool isFolderDeleted)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await shard.WriteAsync(shard.First, "key", "value");
        if (isFolderDeleted) Directory.Delete(shard.First.Folder, recursive: true);
        else Empty(shard.First.Folder);

        Answer? refused = null;
        await Wait.UntilAsync("writes are refused", async () => (refused = await shard.Client.SendAsync(HttpMethod.Post, shard.First.Key("later"), "1"u8.ToArray())).Status != 200);
        Assert.Equal((503, "not-serving", RequestOutcome.NotApplied), (refused!.Status, refused.Code, refused.Outcome));
        Assert.Contains("was deleted while the node was running", refused.Text, StringComparison.Ordinal);
        Assert.Equal("value", await shard.ReadAsync(shard.First, "key"));
        Assert.True(await shard.First.HasAlarmAsync("file-deleted"));

        Assert.Contains("gache backup FILE", refused.Text, StringComparison.Ordinal);
        using var elsewhere = new TestFolder();
        await using var backup = new ChildProcess("backup", ServerBinary.Path, ["backup", "copy", "--at", shard.First.Api], elsewhere.Path);
        Assert.True(await backup.ExitAsync() == 0, $"{backup.Log}");
    }

    [Fact]
    public async Task A_member_whose_files_are_deleted_ends_with_the_reason_and_the_others_continue()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "key", "value");
        Node emptied = await shard.LeaderAsync();
        Empty(emptied.Folder);

        Assert.Equal(74, await emptied.Process.ExitAsync());
        Assert.Contains("was deleted while the node was running", emptied.Process.Log.ToString(), StringComparison.Ordinal);
        Node other = shard.Running.First();
        Assert.Equal("value", await shard.ReadAsync(other, "key"));
        await shard.WriteAsync(other, "key", "goes on");
    }

    private static void Empty(string folder)
    {
        foreach (string file in Directory.GetFiles(folder)) File.Delete(file);
        foreach (string inner in Directory.GetDirectories(folder)) Directory.Delete(inner, recursive: true);
    }
}
