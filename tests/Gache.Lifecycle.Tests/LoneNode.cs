using Gache.Log;
using Gache.Primitives;
using Gache.Replication.Membership;
using Gache.Replication.Node.Founding;
using Gache.Replication.Transport;
using Gache.Simulation.Files;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>
/// A real <see cref="ShardNode"/> with its threads, on a simulated disk. Every node that it asks accepts it as a member. There are no other
/// nodes.
/// </summary>
internal sealed class LoneNode : ITransport, IJoinClient, IAsyncDisposable
{
    public static readonly ShardId Shard = new(2);
    public static readonly ClusterId Cluster = new(3);

    private static readonly LogOptions SmallLog = new()
    {
        SegmentSize = 48 << 10, ZeroAhead = 8 << 10, MaxBatchBytes = 16 << 10, MaxEntryBytes = 8 << 10, MaxConfigurationBytes = 4 << 10,
        MaxBatchEntries = 64,
    };

    public LoneNode(SimulatedFileSystem disk) => Node = new ShardNode(new ShardNodeOptions
    {
        Folder = "/data", RaftAddress = "n1:7000", ApiAddress = "n1:8000", JoinAddresses = ["n2:8000"], Log = SmallLog, Files = disk,
        Transport = (_, _) => this, JoinClient = this, Loggers = NullLoggerFactory.Instance,
    });

    public ShardNode Node { get; }

    /// <summary>The shard of the nodes that it asks.</summary>
    public ShardId Others { get; set; } = Shard;

    /// <summary>Polls until a condition is true.</summary>
    public static async Task UntilAsync(string what, Func<bool> isSo)
    {
        DateTime deadline = DateTime.UtcNow.AddMinutes(2);
        while (!isSo())
        {
            Assert.True(DateTime.UtcNow < deadline, $"timed out after 2 minutes, waiting until {what}");
            await Task.Delay(5, TestContext.Current.CancellationToken); // polls; the condition ends the wait
        }
    }

    public Task<JoinAnswer?> AskAsync(string apiAddress, JoinRequest request, CancellationToken cancel) =>
        Task.FromResult<JoinAnswer?>(new JoinAnswer(null, JoinRefusal.None, "", Cluster, Others, request.Node));

    public Task<FolderReport?> ReportAsync(string apiAddress, CancellationToken cancel) =>
        Task.FromResult<FolderReport?>(new FolderReport(new NodeId(77), apiAddress, IsEmpty: false, Others, First: null));

    public Task<FolderReport?> AskConsentAsync(string apiAddress, FoundingConsent wanted, CancellationToken cancel) =>
        ReportAsync(apiAddress, cancel);

    public Task<IReadOnlyList<string>> ResolveAsync(string apiAddress, NameFallback fallback, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<string>>([apiAddress]);

    public void Send(PeerMessage message)
    {
        // There are no other nodes.
    }

    public void SetPeers(IReadOnlyCollection<PeerAddress> peers)
    {
        // Nothing is dialled.
    }

    public void SetIdentity(PeerIdentity identity)
    {
        // No peer needs it.
    }

    public Task<PeerIdentity?> ProbeAsync(string raftAddress) => Task.FromResult<PeerIdentity?>(null);

    public void Dispose()
    {
        // It holds no connections.
    }

    public ValueTask DisposeAsync() => Node.DisposeAsync();
}
