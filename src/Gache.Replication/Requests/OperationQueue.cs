namespace Gache.Replication.Requests;

/// <summary>A queue to which any thread pushes. The step's owner takes everything at once, in order of arrival, with a single exchange.</summary>
internal sealed class OperationQueue
{
    private Operation? latest;

    public bool IsEmpty => Volatile.Read(ref latest) is null;

    /// <summary>Adds operations. The <see cref="Operation.Next"/> of each but the first must be the one before it.</summary>
    public void Push(Operation first, Operation last)
    {
        Operation? seen = Volatile.Read(ref latest);
        while (true)
        {
            first.Next = seen;
            Operation? found = Interlocked.CompareExchange(ref latest, last, seen);
            if (found == seen) return;
            seen = found;
        }
    }

    /// <summary>Takes the operations that meet a condition. The others keep their order. Only the step's owner calls this.</summary>
    public void Remove(Func<Operation, bool> matches, Action<Operation> take)
    {
        // Other threads only put operations before the latest one. So only its removal can meet them.
        Operation? later = null;
        for (Operation? one = Volatile.Read(ref latest); one is not null;)
        {
            Operation? earlier = one.Next;
            if (matches(one) && (later is not null || Interlocked.CompareExchange(ref latest, earlier, one) == one))
            {
                later?.Next = earlier;
                one.Next = null;
                take(one);
            }
            else
            {
                later = one;
            }

            one = earlier;
        }
    }

    /// <summary>Takes all operations, the earliest first, linked by <see cref="Operation.Next"/>.</summary>
    public Operation? TakeAll()
    {
        if (IsEmpty) return null;
        Operation? reversed = Interlocked.Exchange(ref latest, null);
        Operation? first = null;
        while (reversed is not null)
        {
            Operation? next = reversed.Next;
            reversed.Next = first;
            first = reversed;
            reversed = next;
        }

        return first;
    }
}
