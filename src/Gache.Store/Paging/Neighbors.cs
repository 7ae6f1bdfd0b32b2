namespace Gache.Store.Paging;

/// <summary>Notices a reader that goes through cold leaves or values in order. It remembers the neighbors of the last ones.</summary>
internal sealed class Neighbors
{
    private const int Count = 256;

    private readonly Dictionary<long, int> steps = [];
    private readonly Queue<long> oldestFirst = new();

    /// <summary>Notes a read. Returns 1 or -1 if it follows one of its neighbor in that direction, and otherwise 0.</summary>
    /// <param name="own">The <see cref="Place.Unit"/> of what is read. An address would make two runs of a simulation differ.</param>
    /// <param name="before">That of its neighbor on one side, or 0.</param>
    /// <param name="behind">That of its neighbor on the other side, or 0.</param>
    public int Follow(long own, long before, long behind)
    {
        int step = steps.GetValueOrDefault(own);
        if (step <= 0) Expect(before, -1);
        if (step >= 0) Expect(behind, 1);
        return step;
    }

    private void Expect(long next, int step)
    {
        if (next == 0 || !steps.TryAdd(next, step)) return;
        oldestFirst.Enqueue(next);
        if (oldestFirst.Count > Count) steps.Remove(oldestFirst.Dequeue());
    }
}
