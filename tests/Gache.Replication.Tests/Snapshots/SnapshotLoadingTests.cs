using System.Text;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication.Snapshots;
using Gache.Simulation.Files;
using Gache.Store;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Snapshots;

/// <summary>A large snapshot is read and checked on one thread, and loaded on another.</summary>
public sealed class SnapshotLoadingTests : IDisposable
{
    private const int Keys = 20_000;
    private const int ValueBytes = 1_000;
    private static readonly FolderIdentity Who = new(new NodeId(1), new ShardId(2), new ClusterId(3));

    private readonly SimulatedFileSystem disk = new(new Random(1));
    private readonly SnapshotFolder snapshots;
    private readonly SnapshotFile file;
    private readonly KeyValueStore loaded = new();
    private readonly UInt128 checksum;

    public SnapshotLoadingTests()
    {
        using var store = new KeyValueStore();
        for (int i = 0; i < Keys; i++) store.Apply((ulong)i + 1, Command.EncodeSet(Encoding.ASCII.GetBytes($"key{i}"), new byte[ValueBytes]));
        checksum = store.Checksum;
        var folder = new DataFolder(disk, "/data");
        folder.CreateNodeFolders(Who.Node);
        MemberSeed.Write(disk, folder, Who, new Member(Who.Node, "raft:1", "api:1"), 1, store, new LogOptions());
        snapshots = new SnapshotFolder(disk, folder.SnapshotsOf(Who.Node), Who.Shard);
        file = snapshots.NewestValid()!;
    }

    [Fact]
    public void All_keys_are_there()
    {
        Load();
        Assert.Equal((Keys, checksum), (loaded.KeyCount, loaded.Checksum));
    }

    [Theory]
    [InlineData(0.01)] // the reader is at most a few chunks ahead
    [InlineData(0.5)]
    [InlineData(0.99)]
    public void Damage_at_any_place_is_reported(double where)
    {
        long length;
        using (IFile bytes = disk.Open(file.Path)) length = bytes.Length;
        disk.Corrupt(file.Path, (long)(length * where), 1);
        Assert.Throws<SnapshotFileDamagedException>(Load);
    }

    public void Dispose() => loaded.Dispose();

    private void Load()
    {
        using SnapshotReader reader = snapshots.Read(file);
        SnapshotLoading.Into(loaded, reader);
    }
}
