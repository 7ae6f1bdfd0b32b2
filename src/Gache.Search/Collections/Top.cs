namespace Gache.Search.Collections;

/// <summary>Keeps the items that come first in an order, up to a limit of at least one.</summary>
internal sealed class Top<T>(int limit, Comparison<T> order)
{
    private readonly PriorityQueue<T, T> heap = new(Math.Min(limit, 16), Comparer<T>.Create((a, b) => order(b, a)));

    public int Count => heap.Count;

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

    public T TakeLast() => heap.Dequeue();
}
