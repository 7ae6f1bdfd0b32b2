using System.Text;
using Gache.Cluster.Slots;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;

namespace Gache.Node.Operate;

/// <summary>Asks each shard who leads it now, and which of its members are alive. It has both ends of that question.</summary>
/// <remarks>Any thread may use it. See DESIGN.md, "The map for cluster clients".</remarks>
internal sealed class ShardProbe
{
    /// <summary>How long a node may take. That is longer than the pause between two dials, so a closed port shows in time.</summary>
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromMilliseconds(300);

    private readonly Lock gate = new();
    private readonly Router router;
    private readonly AllNodes nodes;
    private readonly Func<ReplicaStatus?> status;
    private readonly ApiSettings settings;
    private Task running = Task.CompletedTask;
    private Task<ShardView[]>? next;

    /// <summary>Creates the probe, and lets this node reply to those of others.</summary>
    /// <param name="router">Knows the other nodes.</param>
    /// <param name="nodes">Asks them.</param>
    /// <param name="status">Returns this node's view of its shard; null while the node starts.</param>
    /// <param name="settings">The node's options.</param>
    public ShardProbe(Router router, AllNodes nodes, Func<ReplicaStatus?> status, ApiSettings settings)
    {
        (this.router, this.nodes, this.status, this.settings) = (router, nodes, status, settings);
        nodes.ReplyTo(NodeQuestion.ListMembers, _ => Encode(status()));
    }

    /// <summary>Returns all shards, as they have answered after this call. Calls that wait together share one round of questions.</summary>
    public Task<ShardView[]> ReadAsync()
    {
        lock (gate) return next ??= ReadAfterAsync(running);
    }

    /// <summary>Encodes the term and the members. Only a leader that hears a majority knows them, so other nodes send nothing.</summary>
    private static ReadOnlyMemory<byte> Encode(ReplicaStatus? own)
    {
        if (own is not { Role: ReplicaRole.Leader, IsLeaderHeard: true }) return default;
        var writer = new ByteWriter();
        writer.WriteUInt64(own.Term);
        foreach (MemberStatus member in own.Members)
        {
            // A new leader takes all voters for reachable at first, also the dead one that it replaces.
            bool hasAnswered = member.Role != "voter" || member.LagEntries != own.LastIndex;
            writer.WriteUInt128(member.Node.Value);
            writer.WriteBlob(Encoding.UTF8.GetBytes(member.ApiAddress));
            writer.WriteBlob(Encoding.UTF8.GetBytes(member.Role));
            writer.WriteBoolean(member.IsReachable is not false && hasAnswered);
        }

        return writer.WrittenMemory;
    }

    /// <summary>Returns a shard as its leader describes it; null if the reply is not that of a leader.</summary>
    private static ShardView? Decode(ShardView known, NodeReply reply)
    {
        var reader = new ByteReader(reply.Body.Span);
        ulong term = reader.ReadUInt64();
        List<MemberView> members = [];
        while (reader is { IsValid: true, Remaining: > 0 })
        {
            var node = new NodeId(reader.ReadUInt128());
            (string api, string role) = (Encoding.UTF8.GetString(reader.ReadBlob()), Encoding.UTF8.GetString(reader.ReadBlob()));
            MemberView member = known.Members.FirstOrDefault(one => one.Node == node) ?? new(node, "", api, "", role, null, null);
            members.Add(member with { ApiAddress = api, Role = role, IsReachable = reader.ReadBoolean(), IsMissing = false });
        }

        return reader.IsValid && members.Find(static member => member.Role == "leader") is { ApiAddress: var leader }
            ? known with { Term = term, ApiAddress = leader, LeaderApi = leader, Members = members }
            : null;
    }

    private async Task<ShardView[]> ReadAfterAsync(Task earlier)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await router.Yield();
        lock (gate) (running, next) = (next!, null);
        return await Task.WhenAll(ShardView.All(status(), router.Cluster, settings).Select(ProbeAsync)).ConfigureAwait(false);
    }

    /// <summary>Asks the known leader, and the other members if it does not confirm. Without a leader this node's view stays.</summary>
    private async Task<ShardView> ProbeAsync(ShardView shard)
    {
        foreach (bool isLeader in (bool[])[true, false])
        {
            MemberView[] asked = [.. shard.Members.Where(one => one.IsReachable is not false && (one.Role == "leader") == isLeader)];
            NodeReply[] replies = await Task.WhenAll(asked.Select(AskAsync)).ConfigureAwait(false);
            ShardView[] led = [.. replies.Select(reply => Decode(shard, reply)).OfType<ShardView>()];
            if (led.MaxBy(static one => one.Term) is { } latest) return latest;
            MemberView[] dead = [.. asked.Where((_, i) => replies[i].IsUnreachable)];
            shard = shard with { Members = [.. shard.Members.Select(one => dead.Contains(one) ? one with { IsReachable = false } : one)] };
        }

        return shard;
    }

    /// <summary>Returns an empty reply if a member is late. It may only be busy, so that does not make it unreachable.</summary>
    private async Task<NodeReply> AskAsync(MemberView member)
    {
        string address = member.ClusterAddress.Length > 0 ? member.ClusterAddress : member.RaftAddress;
        ClusterPeer? peer = member.Node == status()?.Node ? null : new ClusterPeer(member.Node, member.ApiAddress, address);
        if (peer is not null && (!router.CanCall || address.Length == 0)) return default;
        Task<NodeReply> asking = nodes.AskAsync(peer, NodeQuestion.ListMembers, default, AllNodes.Timeout);
        await ((Task)asking.WaitAsync(ReplyTimeout, router.Time)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return asking.IsCompleted ? await asking.ConfigureAwait(false) : default;
    }
}
