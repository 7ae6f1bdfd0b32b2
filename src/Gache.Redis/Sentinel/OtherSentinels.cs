using System.Text;
using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;

namespace Gache.Redis.Sentinel;

/// <summary>Asks the other members of the shard where clients reach their Sentinel ports.</summary>
internal sealed class OtherSentinels(Router router)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private volatile SentinelPeer[] known = [];
    private Task<SentinelPeer?[]>? asking;
    private (long At, int Members) asked;

    /// <summary>The members that have named a Sentinel port. Any thread may read it.</summary>
    public IReadOnlyList<SentinelPeer> Known => known;

    /// <summary>Takes the answers that have come, and asks again if that is due. Only one thread may call it.</summary>
    public void Poll(ReplicaStatus status)
    {
        if (asking is { IsCompleted: false }) return;
        if (asking is { IsCompletedSuccessfully: true }) known = [.. asking.Result.OfType<SentinelPeer>()];
        asking = null;
        if (asked.Members == status.Members.Count && router.Time.GetElapsedTime(asked.At) < Interval) return;
        asked = (router.Time.GetTimestamp(), status.Members.Count);
        asking = Task.WhenAll(router.OtherMembers().Where(one => Router.IsOfOwnShard(one.Peer, status)).Select(one => AskAsync(one.Peer)));
    }

    private async Task<SentinelPeer?> AskAsync(ClusterPeer peer)
    {
        CallResult result = await router
            .CallAsync(peer, Router.NoSlot, CallKind.SentinelAddress, default, isRead: false, CancellationToken.None, Interval)
            .ConfigureAwait(false);
        if (result.Outcome != CallOutcome.Answered)
            return Array.Find(known, one => one.Node == peer.Node) is { } last ? last with { IsDown = true } : null;

        return HostPort.TryParse(Encoding.UTF8.GetString(result.Body.Span), out HostPort address)
            ? new SentinelPeer(peer.Node, address, IsDown: false)
            : null;
    }
}
