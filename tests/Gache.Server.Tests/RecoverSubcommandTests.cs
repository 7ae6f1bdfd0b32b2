using System.Security.Cryptography;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Raft.Membership;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks the messages for wrong uses of <c>gache cluster recover</c>. Tests with real nodes check what it does.</summary>
public sealed class RecoverSubcommandTests
{
    private const int DamagedByte = 20; // in the head of a snapshot, and of a log's segment

    [Fact]
    public async Task Its_help_shows_the_command_as_people_type_it()
    {
        (int code, string output, string errors) = await TypeAsync("--help");

        Assert.Equal((0, ""), (code, errors));
        Assert.Contains("gache cluster recover", output, StringComparison.Ordinal);
        Assert.Contains("--yes-lose <SHARD>", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--yes-lose SHARD instead of --yes", "--raft-dir", "nowhere", "--yes")]
    [InlineData("--yes-lose SHARD instead of --yes", "--raft-dir", "nowhere", "-y")]
    [InlineData("--unknown is not an option", "--raft-dir", "nowhere", "--unknown")]
    [InlineData("--raft-dir", "--dry-run")]
    public async Task An_invalid_command_line_gets_one_line_that_names_the_help(string words, params string[] line)
    {
        (int code, string output, string errors) = await TypeAsync(line);

        Assert.Equal((64, ""), (code, output));
        Assert.Contains(words, errors, StringComparison.Ordinal);
        Assert.EndsWith("see gache cluster recover --help\n", errors, StringComparison.Ordinal);
        Assert.Single(errors.TrimEnd().Split('\n'));
    }

    /// <summary>A start repairs what it can. A dry run must not change the folder, which may be the only one left.</summary>
    [Theory]
    [InlineData("snapshots", 65)] // the only one there is, so the folder cannot be read
    [InlineData("log", 0)] // its head can be made again from what follows
    public async Task A_dry_run_leaves_a_damaged_folder_as_it_is_and_says_the_same_again(string part, int code)
    {
        string place = Directory.CreateTempSubdirectory("gache-recover-").FullName;
        try
        {
            string dir = MakeFolder(place);
            string damaged = Assert.Single(Directory.GetFiles(dir, "*", SearchOption.AllDirectories), path => Path.GetFileName(Path.GetDirectoryName(path)) == part);
            byte[] bytes = await File.ReadAllBytesAsync(damaged, TestContext.Current.CancellationToken);
            bytes[DamagedByte] ^= 1;
            await File.WriteAllBytesAsync(damaged, bytes, TestContext.Current.CancellationToken);

            string[] before = Content(dir);
            (int Code, string Output, string Errors) first = await TypeAsync("--raft-dir", dir, "--dry-run", "--copy");
            Assert.Equal(before, Content(dir));
            Assert.Equal(first, await TypeAsync("--raft-dir", dir, "--dry-run", "--copy"));
            Assert.True(first.Code == code, first.ToString());
            await TypeAsync("--raft-dir", dir, "--raft-dir", dir);
            await TypeAsync("--raft-dir", dir, "--apart", Path.Combine(place, "look"));
            Assert.Equal(before, Content(dir));

            OpenAsStart(dir);
            Assert.NotEqual(before, Content(dir)); // which shows that there was something to repair
        }
        finally
        {
            Directory.Delete(place, recursive: true);
        }
    }

    /// <summary>Creates the folder of a single member, with a snapshot and a log.</summary>
    private static string MakeFolder(string place)
    {
        RealFileSystem disk = RealFileSystem.Instance;
        var log = new LogOptions { SegmentSize = 48 << 10, ZeroAhead = 8 << 10, MaxBatchBytes = 16 << 10, MaxEntryBytes = 8 << 10, MaxConfigurationBytes = 4 << 10, MaxBatchEntries = 64 };
        var who = new FolderIdentity(new NodeId(1), new ShardId(2), new ClusterId(3));
        var founded = new DataFolder(disk, Path.Combine(place, "founded"));
        ReplicaStart.Found(disk, founded, who, new Configuration([new Member(who.Node, "", "")], [who.Node]), null, log, new Random(1));
        founded.WriteIdentity(who);
        var made = new DataFolder(disk, Path.Combine(place, "made"));
        using ShardRecovery recovery = ShardRecovery.Open(disk, founded, log, new Random(1));
        recovery.CopyApart(disk, made);
        return made.Location;
    }

    private static void OpenAsStart(string dir)
    {
        RealFileSystem disk = RealFileSystem.Instance;
        try
        {
            ShardRecovery.Open(disk, new DataFolder(disk, dir), new LogOptions(), new Random(1)).Dispose();
        }
        catch (LogDamagedException)
        {
            // The test needs only the changes that the start made before it failed.
        }
    }

    /// <summary>Returns all files with their checksums. Leaves out the lock, which names the last process that used the folder.</summary>
    private static string[] Content(string dir) =>
    [
        .. Directory.GetFiles(dir, "*", SearchOption.AllDirectories).Where(path => !Path.GetFileName(path).StartsWith("lock", StringComparison.Ordinal)).Order(StringComparer.Ordinal)
            .Select(path => $"{path} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}"),
    ];

    private static async Task<(int Code, string Output, string Errors)> TypeAsync(params string[] line)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        int code = await TypedCommand.RunAsync(["cluster", "recover", .. line], output, errors);
        return (code, output.ToString(), errors.ToString());
    }
}
