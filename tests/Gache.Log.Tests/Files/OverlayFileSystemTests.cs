using Gache.Log.Files;
using Gache.Simulation.Files;
using Xunit;

namespace Gache.Log.Tests.Files;

public sealed class OverlayFileSystemTests
{
    private readonly SimulatedFileSystem disk = new(new Random(1));

    [Fact]
    public void Changed_names_are_seen_through_the_overlay_and_not_in_the_folder_below()
    {
        disk.CreateFolder("/d");
        foreach (string name in new[] { "a", "b", "c" })
        {
            using IFile file = disk.Create($"/d/{name}", 1);
            file.Write(0, [(byte)name[0]]);
        }

        long operations = disk.Operations;
        var overlay = new OverlayFileSystem(disk);
        overlay.Delete("/d/a");
        overlay.Rename("/d/c", "/d/b");
        overlay.Create("/d/e", 3).Dispose();
        overlay.CreateFolder("/d/f");
        overlay.Create("/d/f/g", 0).Dispose();

        Assert.Equal(["b", "e"], overlay.List("/d"));
        Assert.Equal(["g"], overlay.List("/d/f"));
        Assert.Equal((false, true, false, true), (overlay.Exists("/d/a"), overlay.Exists("/d/b"), overlay.Exists("/d/c"), overlay.Exists("/d/f")));
        using IFile renamed = overlay.Open("/d/b");
        byte[] read = new byte[2];
        Assert.Equal((1, (byte)'c'), (renamed.Read(0, read), read[0]));
        Assert.Equal(ErrorNumbers.NotFound, Assert.Throws<FileFailedException>(() => overlay.Open("/d/a")).ErrorNumber);
        Assert.Equal(ErrorNumbers.NotFound, Assert.Throws<FileFailedException>(() => overlay.Delete("/d/c")).ErrorNumber);
        Assert.Equal(ErrorNumbers.Exists, Assert.Throws<FileFailedException>(() => overlay.Create("/d/b", 1)).ErrorNumber);
        Assert.Equal((operations, "a b c"), (disk.Operations, string.Join(' ', disk.List("/d"))));
    }

    [Fact]
    public void Written_bytes_are_read_back_and_the_file_below_stays_unchanged()
    {
        const int Size = 200_000;
        var dice = new Random(2);
        byte[] old = new byte[Size];
        dice.NextBytes(old);
        disk.CreateFolder("/d");
        using IFile below = disk.Create("/d/a", Size);
        below.Write(0, old);

        var overlay = new OverlayFileSystem(disk);
        byte[] expected = [.. old, .. new byte[Size]];
        int length = Size;
        for (int step = 0; step < 200; step++)
        {
            using IFile file = overlay.Open("/d/a"); // the other handle's bytes are there
            byte[] written = new byte[dice.Next(100_000)];
            if (step % 3 != 0) dice.NextBytes(written);
            int at = dice.Next((2 * Size) - written.Length);
            file.Write(at, written);
            written.CopyTo(expected, at);
            if (written.Length > 0) length = Math.Max(length, at + written.Length);

            int from = dice.Next(2 * Size);
            byte[] read = new byte[dice.Next(100_000)];
            int count = file.Read(from, read);
            Assert.Equal((length, Math.Clamp(length - from, 0, read.Length)), (file.Length, count));
            Assert.True(expected.AsSpan(from, count).SequenceEqual(read.AsSpan(0, count)), $"step {step}");
        }

        byte[] left = new byte[Size + 1];
        Assert.Equal(Size, below.Read(0, left));
        Assert.Equal(old, left[..Size]);
    }
}
