using Gache.Primitives;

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
