using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>P3, P4, P10: disks with torn writes, with damage, and without free space.</summary>
[ShortForm]
public sealed class DiskTests
{
    private const int DamagedData = 65;
    private const int SmallDiskMiB = 320;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_flipped_byte_in_the_middle_stops_the_start_with_file_and_offset()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        for (int i = 0; i < 20; i++) await shard.WriteAsync(shard.First, $"k{i}", $"value-{i}-of-twenty");
        await shard.First.StopAsync();
        (string file, long offset) = Find(shard.First.Folder, "value-7-of-twenty");
        using (FileStream stream = File.Open(file, FileMode.Open))
        {
            stream.Position = offset;
            stream.WriteByte((byte)'V');
        }

        shard.First.Start();

        Assert.Equal(DamagedData, await shard.First.Process.ExitAsync());
        string last = shard.First.Process.Errors.Lines[^1];
        Assert.Contains(Path.GetFileName(file), last, StringComparison.Ordinal);
        Assert.Contains("offset", last, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_torn_tail_is_cut_and_reported()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        for (int i = 0; i < 20; i++) await shard.WriteAsync(shard.First, $"k{i}", $"value-{i}-of-twenty");
        await shard.First.Process.KillAsync();
        (string file, _) = Find(shard.First.Folder, "value-19-of-twenty");
        byte[] segment = await File.ReadAllBytesAsync(file, Cancel);
        int end = segment.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        using (FileStream stream = File.Open(file, FileMode.Open))
        {
            stream.Position = (end + 63) / 64 * 64;
            stream.Write(segment.AsSpan(end / 2, 37)); // a part of an old record
        }

        await shard.First.StartReadyAsync();

        for (int i = 0; i < 20; i++) Assert.Equal($"value-{i}-of-twenty", await shard.ReadAsync(shard.First, $"k{i}"));
        await Wait.UntilAsync("it reports the cut", () => shard.First.Process.Log.Contains("They were never fsynced"));
    }

    [Fact]
    public async Task With_a_full_disk_puts_are_refused_and_reads_and_deletes_continue()
    {
        using var folder = new TestFolder();
        await using var node = new Node("node", folder["data"]) { From = folder.Path };
        node.StartOnSmallDisk(SmallDiskMiB);
        await node.ReadyAsync();
        byte[] value = new byte[1 << 20];
        Random.Shared.NextBytes(value);

        int written = 0;
        Answer answer;
        while ((answer = await node.Client.SendAsync(HttpMethod.Post, node.Key($"k{written}"), value)).Status == 200)
        {
            written++;
            Assert.True(written < SmallDiskMiB, "the disk cannot hold everything that was acknowledged");
        }

        Assert.Equal((507, "disk-full", RequestOutcome.NotApplied), (answer.Status, answer.Code, answer.Outcome));
        Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/livez")).Status);
        for (int i = 0; i < written; i++)
        {
            Assert.True((await node.Client.SendAsync(HttpMethod.Get, node.Key($"k{i}"))).Body.AsSpan().SequenceEqual(value), $"k{i} of {written} is not there");
            Assert.Equal(204, (await node.Client.SendAsync(HttpMethod.Delete, node.Key($"k{i}"))).Status);
        }

        await Wait.UntilAsync("puts are taken again after everything was deleted", async () =>
            (await node.Client.SendAsync(HttpMethod.Post, node.Key("again"), value)).Status == 200);
        Assert.False(node.Process.HasExited);
    }

    /// <summary>Returns the file and the offset of a text in a folder, whatever the format of the files is.</summary>
    private static (string File, long Offset) Find(string folder, string text)
    {
        foreach (string file in Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories))
        {
            int offset = File.ReadAllBytes(file).AsSpan().IndexOf(Encoding.UTF8.GetBytes(text));
            if (offset >= 0) return (file, offset);
        }

        throw new InvalidOperationException($"no file in {folder} has \"{text}\"");
    }
}
