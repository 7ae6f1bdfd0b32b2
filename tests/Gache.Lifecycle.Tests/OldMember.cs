using System.Text;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Simulation.Files;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Lifecycle.Tests;

/// <summary>Creates the data folder of a member of a three-node shard, n1 to n3, that has lost the others.</summary>
internal static class OldMember
{
    public const int Keys = 40;
    public const ulong Term = 7;

    /// <summary>The identity of the first member.</summary>
    public static readonly FolderIdentity Old = new(new NodeId(1), new ShardId(2), new ClusterId(3));

    public static readonly Configuration Three = new(
        [.. Enumerable.Range(1, 3).Select(n => new Member(new NodeId((ulong)n), $"n{n}:7000", $"n{n}:8000"))], [new(1), new(2), new(3)]);

    /// <summary>The same three members, of which only the second one votes. It can lead without the others.</summary>
    public static readonly Configuration LedByTwo = new(Three.Members, [new(2)], learners: [new(1), new(3)]);

    public static readonly LogOptions SmallLog = new()
    {
        SegmentSize = 48 << 10, ZeroAhead = 8 << 10, MaxBatchBytes = 16 << 10, MaxEntryBytes = 8 << 10, MaxConfigurationBytes = 4 << 10,
        MaxBatchEntries = 64,
    };

    /// <summary>Returns a disk with the member's folder at /data, which has keys and a slot that is leaving.</summary>
    /// <param name="seed">The seed of the disk's random numbers.</param>
    /// <param name="member">The number of the member, 1 to 3.</param>
    /// <param name="keys">The number of its keys.</param>
    /// <param name="configuration">The configuration that it knows. The default has all three members.</param>
    /// <param name="command">The last command of its log; null for none.</param>
    public static SimulatedFileSystem Disk(
        int seed, int member = 1, int keys = Keys, Configuration? configuration = null, byte[]? command = null)
    {
        FolderIdentity who = Old with { Node = new NodeId((ulong)member) };
        var disk = new SimulatedFileSystem(new Random(seed));
        var folder = new DataFolder(disk, "/data");
        ReplicaStart.CreateLog(disk, folder, who, SmallLog);
        folder.WriteIdentity(who);
        using WriteAheadLog log = WriteAheadLog.Open(disk, folder.LogOf(who.Node), who.Shard, who.Node, SmallLog, out Recovered recovered);
        var entries = new List<Entry> { new(1, 1, EntryKind.Configuration, (configuration ?? Three).Encode()) };
        for (int i = 0; i < keys; i++)
            entries.Add(new Entry((ulong)i + 2, Term, EntryKind.Command, Command.EncodeSet(Key(i), new byte[100])));
        entries.Add(new Entry(
            (ulong)keys + 2, Term, EntryKind.Command,
            new SlotsCommand(CommandKind.Leave, new ShardId(9), false, SlotSet.Of(5, 5)).Encode()));
        if (command is not null) entries.Add(new Entry((ulong)keys + 3, Term, EntryKind.Command, command));
        Drain(
            log,
            new LogWrite { Number = recovered.LastWrite + 1, HardState = new HardState(Term, new NodeId(2)), Entries = entries.ToArray() });
        log.CloseCleanly();
        return disk;
    }

    /// <summary>Returns the disk of a member whose next start recovers the shard. The parameters are those of <see cref="Disk"/>.</summary>
    public static SimulatedFileSystem DiskToRecover(int member = 1, int keys = Keys, Configuration? configuration = null)
    {
        SimulatedFileSystem disk = Disk(member, member, keys, configuration);
        new RecoveryFiles(new DataFolder(disk, "/data")).WriteWish(Old with { Node = new NodeId((ulong)member) });
        return disk;
    }

    public static byte[] Key(int i) => Encoding.UTF8.GetBytes($"key-{i}");

    /// <summary>Writes and syncs a log write.</summary>
    public static void Drain(WriteAheadLog log, LogWrite write)
    {
        log.Submit(write);
        while (log.TryTake(out LogBatch batch))
        {
            log.Write(batch);
            log.Sync(batch);
        }
    }
}
