extern alias product;

using System.Collections;
using System.Runtime.InteropServices;
using Gache.EndToEnd.Harness;
using Gache.Lifecycle;
using Gache.Simulation.Files;
using Gache.Store;
using Gache.Store.Paging;
using Microsoft.Extensions.Logging.Abstractions;
using product::Gache.Server.Hosting;
using product::Gache.Server.Options;

namespace Gache.Outside;

/// <summary>A server inside the test that keeps hardly any data in memory. No option allows so little.</summary>
/// <remarks>Its disk is simulated, so that most reads go to another thread. The cache of a real one would answer them all.</remarks>
internal sealed class PagedNode : IAsyncDisposable
{
    private readonly TaskCompletionSource<PosixSignal> stop = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ServiceNotices notices = new(null, TimeProvider.System, NullLogger.Instance);
    private readonly StringWriter errors = new();
    private readonly Task<int> ended;
    private KeyValueStore? store;

    /// <summary>Starts the server with a node's arguments.</summary>
    public PagedNode(string[] arguments)
    {
        ServerOptions options = CommandLine.Read(arguments, new Hashtable(), ServerProcess.Version).Options!;
        var memory = MemoryPlan.Of(MemoryBound.OfProcess(), options);
        ended = new ServerProcess(options, memory, errors, NullLoggerFactory.Instance, notices) { Adjust = Shrink }.RunAsync(stop.Task);
    }

    /// <summary>The number of leaves and values that came back from its disk.</summary>
    public long LoadedCount => store!.Pager.LoadedCount;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        stop.SetResult(PosixSignal.SIGTERM);
        int exitCode = await ended.WaitAsync(Wait.Deadline);
        notices.Dispose();
        using (errors) Assert.True(exitCode == 0, $"the server has ended with {exitCode}: {errors}");
    }

    private ShardNodeOptions Shrink(ShardNodeOptions node) => node with
    {
        Files = new SimulatedFileSystem(new Random(1)) { Faults = { CachedProbability = 0.3 } },
        Replica = node.Replica with
        {
            MaxResidentBytes = 0,
            PagerSizes = new PagerSizes { LeastFileBytes = 256 << 10 },
            SnapshotAfterBytes = 64 << 10,
        },
        AttachIndexes = (opened, failed) => node.AttachIndexes(store = opened, failed),
    };
}
