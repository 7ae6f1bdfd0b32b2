namespace Gache.Search.Collections;

/// <summary>Keeps the items that come first in an order, up to a limit of at least one.</summary>
internal sealed class Top<T>(int limit, Comparison<T> order)
{
    private readonly PriorityQueue<T, T> heap = new(Math.Min(limit, 16), Comparer<T>.Create((a, b) => order(b, a)));

    public bool IsFull => heap.Count == limit;

    /// <summary>Gets the item that the next better one would replace.</summary>
    public T Last => heap.Peek();

    /// <summary>Adds an item. Returns the one that drops out, if any, which may be the new one.</summary>
    public T? Offer(T item)
    {
        if (IsFull) return heap.EnqueueDequeue(item, item);
        heap.Enqueue(item, item);
        return default;
    }

    /// <summary>Returns the items in their order, without the first ones. Call it once.</summary>
    public T[] Finish(int skipped, WorkMeter meter)
    {
        var sorted = new T[Math.Max(0, heap.Count - skipped)];
        for (int at = sorted.Length - 1; at >= 0; at--)
        {
            meter.Spend(1);
            sorted[at] = heap.Dequeue();
        }

        return sorted;
    }
}
