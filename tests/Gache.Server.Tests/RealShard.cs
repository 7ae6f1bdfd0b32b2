using System.Text;
using Gache.Commands.Indexes;
using Gache.Lifecycle;
using Gache.Log;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Node.Founding;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Server.Hosting;
using Gache.Simulation.Files;
using Gache.Server.Tests.Applications;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>A shard of one real replica on a simulated disk. A test that must force an answer uses <see cref="MemoryShard"/>.</summary>
/// <remarks>The replica gets ticks, but its store time stands still. A busy machine therefore changes no time to live.</remarks>
internal sealed class RealShard : IAsyncDisposable
{
    private readonly StoppedTime time = new();
    private readonly Timer ticker;

    private RealShard(uint level, SlotSet? slots, LiveSettings? live)
    {
        byte[]? first = slots is null ? null : new SlotsCommand(CommandKind.Found, default, false, slots).Encode();
        Node = new ShardNode(new ShardNodeOptions
        {
            Folder = "/data",
            RaftAddress = null,
            ApiAddress = "127.0.0.1:8001",
            BootstrapLevel = level,
            Founding = (_, _) => Task.FromResult(new FoundingPermit(new ClusterId(3), first)),
            Replica = new ReplicaOptions { RequestTimeout = TimeSpan.FromMinutes(5), Settings = live },
            Log = new LogOptions { ZeroAhead = 64 << 10 },
            Files = new SimulatedFileSystem(new Random(1)) { TellsWrittenLength = true },
            Time = time,
            Transport = static (_, _) => new NoPeers(),
            JoinClient = null!,
            Loggers = NullLoggerFactory.Instance,
            AttachIndexes = new IndexOptions().AttachTo,
        });
        Node.Start();
        ticker = new Timer(_ => Node.Replica?.Tick(), null, TimeSpan.Zero, ReplicaOptions.Tick);
    }

    public ShardNode Node { get; }

    /// <summary>Starts a shard with these slots, or with all, and waits until it serves.</summary>
    public static async Task<RealShard> StartAsync(uint level = FeatureLevels.Latest, SlotSet? slots = null, LiveSettings? live = null)
    {
        var shard = new RealShard(level, slots, live);
        await Polling.UntilAsync(() => shard.Node.Status is { Role: ReplicaRole.Leader, MayServe: true, HasCaughtUp: true } status
            && status.AppliedIndex == status.LastIndex && status.FeatureLevel == level);
        shard.time.Stop(); // not earlier: a new leader commits only after a delay
        return shard;
    }

    /// <summary>Lets a node wait longer for the replica, which may answer late on a busy machine.</summary>
    public static Func<ApiSettings, ApiSettings> WithLongTimeout(Func<ApiSettings, ApiSettings>? change) =>
        settings => (change?.Invoke(settings) ?? settings) with { ForwardTimeout = TimeSpan.FromMinutes(1) };

    public async ValueTask DisposeAsync()
    {
        await ticker.DisposeAsync();

        // The thread of the log may have answered the test, and goes on with it. It cannot wait for its own end.
        await Task.Run(() => Node.DisposeAsync().AsTask());
    }

    private sealed class StoppedTime : TimeProvider
    {
        private readonly Lock gate = new();
        private long? stoppedAt;

        public void Stop()
        {
            lock (gate) stoppedAt = System.GetTimestamp();
        }

        public override long GetTimestamp()
        {
            lock (gate) return stoppedAt ?? System.GetTimestamp();
        }
    }
}

/// <summary>Writes and reads the keys of any shard without a protocol.</summary>
internal static class ShardKeys
{
    /// <summary>Stores a value under each of many keys.</summary>
    public static async Task FillAsync(this IShard shard, IEnumerable<string> keys)
    {
        foreach (string[] batch in keys.Chunk(1_000))
            await Task.WhenAll(batch.Select(key => shard.SetAsync(Encoding.UTF8.GetBytes(key), "v"u8.ToArray())));
    }

    /// <summary>Stores a value, and returns its revision.</summary>
    public static async Task<ulong> SetAsync(this IShard shard, byte[] key, byte[] value)
    {
        WriteAnswer answer = await shard.WriteAsync(TestNode.Free, Command.EncodeSet(InsideApplication.KeyOf(key), value));
        await Task.Yield(); // the test must not go on in a thread of the replica
        Assert.Null(answer.Refusal);
        return answer.Revision;
    }

    /// <summary>Returns the value of a key; null if there is none.</summary>
    public static async Task<byte[]?> StoredAsync(this IShard shard, byte[] key)
    {
        using ReadAnswer answer = await shard.ReadAsync(TestNode.Free, InsideApplication.KeyOf(key), ReadLevel.Linearizable);
        await Task.Yield(); // as above
        Assert.Null(answer.Refusal);
        return answer.IsFound ? answer.Value.ToArray() : null;
    }
}
