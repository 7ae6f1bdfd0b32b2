using Gache.Primitives;
using Gache.Replication.Transport;

namespace Gache.Lifecycle.Bootstrap;

/// <summary>Remembers a member of some shard that looks for another member at the address of a node without a shard.</summary>
/// <remarks>Any thread may use this.</remarks>
/// <param name="time">The clock.</param>
internal sealed class AddressClaim(TimeProvider time)
{
    private readonly Lock gate = new();
    private Call? call;
    private long lastOfDialler; // timestamps
    private long lastOfAny;

    /// <summary>The call that counts; null if there is none.</summary>
    public Call? Current
    {
        get
        {
            // Silence proves nothing about a shard that may be this node's own: it may only be cut off (P8).
            lock (gate) return call = call is { IsForeign: true } && IsOver(lastOfAny) ? null : call;
        }
    }

    /// <summary>Notes a call. The first dialler stays until it stops calling, so that the node's reason for waiting is steady.</summary>
    /// <param name="dialler">The member that calls.</param>
    /// <param name="former">The member that it looks for.</param>
    public void Note(PeerIdentity dialler, NodeId former)
    {
        lock (gate)
        {
            lastOfAny = time.GetTimestamp();
            if (call is null || IsOver(lastOfDialler)) call = new Call(dialler, former);
            if (call.Dialler.Node == dialler.Node) lastOfDialler = lastOfAny;
        }
    }

    /// <summary>Notes whether the operator means another shard than that of a member. Returns false if that is not the dialler.</summary>
    public bool TryMark(string apiAddress, bool isForeign)
    {
        lock (gate)
        {
            if (call is null || call.Dialler.ApiAddress != apiAddress) return false;
            call = call with { IsForeign = isForeign };
            return true;
        }
    }

    private bool IsOver(long timestamp) => time.GetElapsedTime(timestamp) >= ForeignDiallers.Memory;

    /// <summary>A member that has dialled, and the member that it looked for.</summary>
    internal sealed record Call(PeerIdentity Dialler, NodeId Former, bool IsForeign = false)
    {
        /// <summary>Tells the operator of the called node what happened, and what to do.</summary>
        public string Describe(ShardNodeOptions options) =>
            $"member {Dialler.Node} of shard {Dialler.Shard} expects another member at this address ({options.RaftAddress}). "
            + (IsForeign
                ? $"--raft-join does not lead to that shard. To join it, add {Dialler.ApiAddress} to --raft-join. "
                    + $"To use this address for a new cluster or shard, run gache cluster remove {Former} --at {Dialler.ApiAddress}"
                : $"If that shard no longer exists, restart the node at {options.ApiAddress}");
    }
}
