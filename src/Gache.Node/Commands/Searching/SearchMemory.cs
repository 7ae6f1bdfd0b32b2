using Gache.Commands;
using Gache.Primitives;
using Gache.Search;
using Gache.Store.Effects;

namespace Gache.Node.Commands.Searching;

/// <summary>
/// Limits the memory of searches and merges (P10). They share half of the memory for requests. One of them at a time may go beyond
/// that, as far as the heap is free, like a large command. Any thread may use it.
/// </summary>
/// <param name="requests">The node's memory for requests.</param>
internal sealed class SearchMemory(ByteBudget requests)
{
    /// <summary>A search needs no reservation up to this size, and reserves at least this much more than it holds.</summary>
    private const int SpareBytes = 256 * 1024;

    private static readonly RespError NoMemory = new(ErrorKind.TooMuchMemory, IndexQuery.NoMemory);

    private readonly ByteBudget budget = requests.Part(MemoryBudgets.Searches);
    private Reservation? unbudgeted;

    /// <summary>True while a search has gone beyond the budget.</summary>
    public bool IsFreeHeapTaken => Volatile.Read(ref unbudgeted) is not null;

    /// <summary>Begins the reservation of one search.</summary>
    public Reservation Reserve() => new(this);

    /// <summary>The memory of one search.</summary>
    internal sealed class Reservation(SearchMemory memory) : IDisposable
    {
        private readonly BudgetShare share = new(memory.budget);
        private long reservedBytes = SpareBytes;

        /// <summary>Grows to a size within the budget. Returns false if that is not enough.</summary>
        public bool TryGrow(long bytes)
        {
            if (bytes <= reservedBytes) return true;
            if (memory.unbudgeted == this || !share.TryGrow(bytes + SpareBytes - share.Bytes)) return false;
            reservedBytes = share.Bytes;
            return true;
        }

        /// <summary>Grows to a size beyond the budget. Returns the error, or null. It may wait for a garbage collection.</summary>
        public RespError? GrowInFreeHeap(long bytes, CommandLimits? limits)
        {
            if ((Interlocked.CompareExchange(ref memory.unbudgeted, this, null) ?? this) != this) return RedisErrors.TooManyValues;

            // A table that doubles needs a third of its size at once.
            if (limits?.HasFreeMemory((bytes / 2) + SpareBytes) is false) return NoMemory;
            reservedBytes = bytes + (bytes / 16) + SpareBytes;
            share.Dispose();
            return null;
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            share.Dispose();
            Interlocked.CompareExchange(ref memory.unbudgeted, null, this);
        }
    }
}
