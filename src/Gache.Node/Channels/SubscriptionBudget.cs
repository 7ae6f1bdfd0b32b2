using Gache.Primitives;
using Gache.Store;

namespace Gache.Node.Channels;

/// <summary>Limits the memory of subscriptions, or of the counts of other nodes (P10). The caller must lock it.</summary>
/// <remarks>
/// A quarter of the memory for requests comes first. A node with more subscriptions, such as a broker's, usually has few connections.
/// So the rest is borrowed from their memory, and is the first to be returned.
/// </remarks>
/// <param name="requests">The node's memory for requests.</param>
/// <param name="spare">The memory that connections may lend; null for none.</param>
internal sealed class SubscriptionBudget(ByteBudget requests, ByteBudget? spare = null)
{
    /// <summary>The node plans two bytes for each byte of a request, which is copied once. A subscription is not copied.</summary>
    private const int BytesOfRequestByte = 2;

    private readonly ByteBudget own = requests.Part(MemoryBudgets.Subscriptions);
    private readonly Dictionary<Scope, long> ofApplications = [];
    private long ownBytes;
    private long borrowedBytes;

    /// <summary>Takes this number of bytes. If they are not available, takes nothing and returns false.</summary>
    public bool TryTake(long bytes)
    {
        if (own.TryTake(((ownBytes + bytes) / BytesOfRequestByte) - own.Taken)) ownBytes += bytes;
        else if (spare?.TryTake(bytes) is true) borrowedBytes += bytes;
        else return false;
        return true;
    }

    /// <summary>Does the same for a scope. An application gets at most half of all, so that others can still subscribe.</summary>
    public bool TryTake(long bytes, Scope scope)
    {
        if (!scope.IsApplication) return TryTake(bytes);
        long held = ofApplications.GetValueOrDefault(scope) + bytes;
        if (held > ((own.LimitBytes * BytesOfRequestByte) + (spare?.LimitBytes ?? 0)) / 2 || !TryTake(bytes)) return false;
        if (held > 0) ofApplications[scope] = held;
        return true;
    }

    /// <summary>Gives back bytes that were taken for a scope.</summary>
    public void Return(long bytes, Scope scope)
    {
        if (ofApplications.Remove(scope, out long held) && held > bytes) ofApplications[scope] = held - bytes;
        Return(bytes);
    }

    /// <summary>Gives bytes back.</summary>
    public void Return(long bytes)
    {
        long repaid = Math.Min(bytes, borrowedBytes);
        borrowedBytes -= repaid;
        spare?.Return(repaid);
        ownBytes -= bytes - repaid;
        own.Return(own.Taken - (ownBytes / BytesOfRequestByte));
    }
}
