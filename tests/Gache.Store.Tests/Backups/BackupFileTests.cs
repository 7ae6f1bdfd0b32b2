using System.Text;
using Gache.Store.Backups;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Backups;

/// <summary>Checks that a damaged or incomplete backup is never accepted.</summary>
public sealed class BackupFileTests : IDisposable
{
    private readonly KeyValueStore store = new();
    private readonly byte[] file;

    public BackupFileTests()
    {
        for (int i = 0; i < 10; i++) store.Set(Encoding.UTF8.GetBytes($"key-{i}"), StoreDriver.Value(i * 7, i));
        file = CopiedStore.Copy(store);
    }

    public void Dispose() => store.Dispose();

    [Fact]
    public async Task A_whole_backup_is_read_to_its_end()
    {
        BackupReader read = await CopiedStore.ReadAsync(new MemoryStream(file));

        read.CheckThatAllIsThere();
        Assert.Equal((10, Slot.Count, file.Length), (read.Keys, read.Complete.Count, read.Length));
    }

    [Theory]
    [InlineData(7)]
    [InlineData(4_099)]
    [InlineData(1 << 30)]
    public async Task A_backup_is_read_in_pieces_of_any_length(int most)
    {
        using var full = new KeyValueStore();
        for (int i = 0; i < 200; i++) full.Set(Encoding.UTF8.GetBytes($"key-{i}"), StoreDriver.Value(i % 50 == 0 ? 600_000 : i * 7, i));
        byte[] bytes = CopiedStore.Copy(full);

        BackupReader read = await CopiedStore.ReadAsync(new Pieces(bytes, most));

        read.CheckThatAllIsThere();
        Assert.Equal((200, bytes.Length), (read.Keys, read.Length));
    }

    [Fact]
    public async Task Each_single_flipped_byte_is_noticed()
    {
        for (int at = 0; at < file.Length; at++)
        {
            byte[] damaged = [.. file];
            damaged[at] ^= (byte)(1 + (at % 255));
            await RefusedAsync(damaged, $"byte {at}");
        }
    }

    [Fact]
    public async Task Each_cut_and_any_bytes_after_the_end_are_noticed()
    {
        for (int length = 0; length < file.Length; length++)
        {
            string words = await RefusedAsync(file[..length], $"cut after {length}");
            Assert.Contains("cut off", words, StringComparison.Ordinal);
        }

        await RefusedAsync([.. file, 0], "one byte more");
        await RefusedAsync([.. file, .. file], "twice");
    }

    [Fact]
    public async Task A_missing_doubled_or_exchanged_part_is_noticed()
    {
        var parts = new List<byte[]>();
        for (int at = 40; at < file.Length;)
        {
            int length = BitConverter.ToInt32(file, at) + 8;
            parts.Add(file[at..(at + length)]);
            at += length;
        }

        byte[] head = file[..40];
        Assert.True(parts.Count > 20, $"only {parts.Count} parts");
        for (int i = 0; i < parts.Count; i++)
        {
            await RefusedAsync([.. head, .. parts.Where((_, at) => at != i).SelectMany(part => part)], $"without part {i}");
            await RefusedAsync([.. head, .. parts[..(i + 1)].Concat(parts[i..]).SelectMany(part => part)], $"part {i} twice");
            if (i > 0) await RefusedAsync([.. head, .. parts[..(i - 1)].Append(parts[i]).Append(parts[i - 1]).Concat(parts[(i + 1)..]).SelectMany(part => part)], $"part {i} is before its predecessor");
        }
    }

    [Fact]
    public async Task A_part_of_the_slots_is_not_a_backup()
    {
        BackupReader read = await CopiedStore.ReadAsync(new MemoryStream(CopiedStore.Copy(store, SlotSet.Of(10, 16_383))));

        Assert.Contains("slots 0-9 are missing", Assert.Throws<BackupDamagedException>(read.CheckThatAllIsThere).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_of_another_kind_is_named_as_such()
    {
        Assert.Contains("not a gache backup", await RefusedAsync(new byte[100], "zeros"), StringComparison.Ordinal);
        Assert.Contains("not a gache backup", await RefusedAsync(Encoding.UTF8.GetBytes(new string('x', 100)), "text"), StringComparison.Ordinal);
    }

    private static async Task<string> RefusedAsync(byte[] damaged, string what)
    {
        try
        {
            await CopiedStore.ReadAsync(new MemoryStream(damaged));
        }
        catch (BackupDamagedException refused)
        {
            return refused.Message;
        }

        Assert.Fail($"{what}: it was accepted as a whole backup");
        return "";
    }

    /// <summary>Returns at most so many bytes at once, as a connection does.</summary>
    private sealed class Pieces(byte[] bytes, int most) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(buffer.Length, most)], cancellationToken);
    }
}
