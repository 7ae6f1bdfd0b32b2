using Gache.Cluster.Slots;
using Gache.Node.Requests;
using Gache.Primitives;

namespace Gache.Redis.Tracking;

/// <summary>Finds the connection that <c>REDIRECT</c> names. If it is at another node, brings the invalidations there.</summary>
/// <remarks>
/// A message is the connection's id (8 bytes), the user and the sender's name (blobs), and "all" (1). A group (2) and a blob follow for
/// each key. The reply says whether that user has this connection (1).
/// </remarks>
internal sealed class Redirects
{
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock gate = new();
    private readonly Dictionary<(long Id, string User), RedirectTarget> remote = [];
    private readonly Dictionary<(long Id, string Sender), long> renewedAt = [];
    private readonly RedisHost host;
    private readonly AllNodes nodes;
    private volatile string ownName;

    /// <summary>Creates the object, and lets it reply to other nodes.</summary>
    public Redirects(RedisHost host, AllNodes nodes)
    {
        (this.host, this.nodes) = (host, nodes);
        ownName = NewName();
        nodes.ReplyTo(NodeQuestion.Invalidate, message => new[] { TryReceive(message.Span) ? (byte)1 : (byte)0 });
    }

    private TimeProvider Time => host.Router.Time;

    /// <summary>Returns the target for a client; null if no node that answers has such a connection of the same user.</summary>
    public async Task<RedirectTarget?> FindAsync(RedisSession source, long id)
    {
        string user = source.Login.Owner;
        if (host.Sessions.ContainsKey(id) || !host.Tracking.HasKeys) return InboxOf(id, user);
        List<Task<ClusterPeer?>> asked = [.. nodes.Others().Select(ProbeAsync)];
        while (asked.Count > 0)
        {
            Task<ClusterPeer?> next = await Task.WhenAny(asked).ConfigureAwait(false); // a dead node must not delay the client
            if (await next.ConfigureAwait(false) is { } peer) return Enter(source, peer, id, user);
            asked.Remove(next);
        }

        return null;

        async Task<ClusterPeer?> ProbeAsync(ClusterPeer peer) =>
            await SendAsync(peer, id, user, null).ConfigureAwait(false) is true ? peer : null;
    }

    /// <summary>A sender changes its name when it has lost invalidations. So its new streams do not hide the end of an old one.</summary>
    private string NewName() => $"{host.Settings.AdvertisedApi} {Time.GetUtcNow().Ticks}";

    private RedirectTarget? InboxOf(long id, string user) =>
        host.Sessions.GetValueOrDefault(id) is { IsEnding: false } found && found.Login.Owner == user ? found.BeginTracking().Inbox : null;

    private RedirectTarget Enter(RedisSession source, ClusterPeer peer, long id, string user)
    {
        RedirectTarget? target;
        lock (gate)
        {
            if (remote.TryGetValue((id, user), out target) && target.TryEnter(source)) return target;
            remote[(id, user)] = target = new RedirectTarget(id, host.Tracking.QueueBudget);
            target.TryEnter(source);
        }

        _ = ForwardAsync(target, peer, user);
        return target;
    }

    /// <summary>Sends a target its invalidations. If its node cannot be reached, the clients that rely on it are disconnected.</summary>
    private async Task ForwardAsync(RedirectTarget target, ClusterPeer peer, string user)
    {
        bool? isThere = true;
        while (isThere is true && !target.CloseIfUnused())
        {
            await target.WhenAnyWaitAsync().WaitAsync(RenewalInterval, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            (Invalidations? taken, long began) = (target.Take(), Time.GetTimestamp());
            while ((isThere = await SendAsync(peer, target.Id, user, taken).ConfigureAwait(false)) is null
                && Time.GetElapsedTime(began) < RenewalInterval)
                await Task.Delay(RetryInterval, Time).ConfigureAwait(false);

            taken?.Clear();
        }

        lock (gate)
        {
            if (isThere is null) ownName = NewName();
            if (remote.GetValueOrDefault((target.Id, user)) == target) remote.Remove((target.Id, user));
        }

        foreach (RedisSession source in target.Close().Where(_ => isThere is null))
        {
            source.IsEnding = true;
            source.Connection.Wake();
        }
    }

    /// <summary>Returns whether the peer has the connection; null if it does not answer.</summary>
    private async Task<bool?> SendAsync(ClusterPeer peer, long id, string user, Invalidations? invalidations)
    {
        var message = new ByteWriter();
        message.WriteUInt64((ulong)id);
        message.WriteText(user);
        message.WriteText(ownName);
        message.WriteBoolean(invalidations is { IsAll: true });
        foreach ((byte[] key, ushort group) in invalidations?.Keys ?? [])
        {
            message.WriteUInt16(group);
            message.WriteBlob(key);
        }

        NodeReply reply =
            await nodes.AskAsync(peer, NodeQuestion.Invalidate, message.WrittenMemory, AllNodes.Timeout).ConfigureAwait(false);
        return reply.Fault is null ? reply.Body.Span is [1] : null;
    }

    private bool TryReceive(ReadOnlySpan<byte> message)
    {
        var reader = new ByteReader(message);
        (long id, string user, string sender) = ((long)reader.ReadUInt64(), reader.ReadText(), reader.ReadText());
        if (InboxOf(id, user) is not { } inbox) return false;
        var received = new Invalidations(host.Tracking.QueueBudget);
        if (reader.ReadBoolean()) received.AddAll();
        while (reader is { IsValid: true, Remaining: > 0 })
        {
            ushort group = reader.ReadUInt16();
            received.Add(reader.ReadBlob().ToArray(), group);
        }

        bool isNew, isTaken = inbox.TryAdd(received);
        received.Clear();
        lock (gate) (isNew, renewedAt[(id, sender)]) = (!renewedAt.ContainsKey((id, sender)), Time.GetTimestamp());
        if (isNew) _ = InvalidateAfterSilenceAsync(inbox, sender);
        return isTaken;
    }

    /// <summary>A sender that is silent may be dead or cut off. Nobody tracks the keys that were read there.</summary>
    private async Task InvalidateAfterSilenceAsync(RedirectTarget inbox, string sender)
    {
        for (bool isSilent = false; !isSilent;)
        {
            await Task.Delay(RenewalInterval, Time).ConfigureAwait(false);
            lock (gate)
            {
                isSilent = Time.GetElapsedTime(renewedAt[(inbox.Id, sender)]) > ShardChanges.LongestSilence;
                if (isSilent) renewedAt.Remove((inbox.Id, sender));
            }
        }

        var all = new Invalidations(host.Tracking.QueueBudget);
        all.AddAll();
        inbox.TryAdd(all);
    }
}
