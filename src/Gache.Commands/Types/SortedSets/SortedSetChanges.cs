using Gache.Commands.Scratch;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Compares a result with the sorted set that it replaces, and changes that in place if the two are alike.</summary>
internal ref struct SortedSetChanges
{
    private readonly DatabaseKeys keys;
    private readonly SortedSetItems set;
    private readonly long maxChanges;
    private readonly CopiedValues removed;
    private readonly CopiedValues added;
    private readonly ChunkedList<double> addedScores = new();
    private ScoredMembers stored;
    private bool hasStored;

    /// <summary>Begins the comparison with a result that has this many members.</summary>
    public SortedSetChanges(DatabaseKeys keys, OldTarget target, long members)
    {
        (this.keys, set, maxChanges) = (keys, new SortedSetItems(keys, target.Items), target.MaxChangesFor(members));
        (removed, added) = (new CopiedValues(keys.Stored), new CopiedValues(keys.Stored));
        stored = set.Read();
        hasStored = stored.MoveNext();
    }

    /// <summary>False if storing the result anew is cheaper. A member with another score is both removed and added.</summary>
    public readonly bool AreFew => Math.Max(added.Count, removed.Count) <= maxChanges && !keys.IsRefused;

    /// <summary>Takes the next member of the result, in the order of a sorted set.</summary>
    public void Compare(scoped ReadOnlySpan<byte> name, double score)
    {
        for (; hasStored && AreFew; hasStored = stored.MoveNext())
        {
            ScoredMember old = stored.Current;
            int order = old.Score.CompareTo(score);
            if (order == 0) order = old.Name.SequenceCompareTo(name);
            if (order > 0) break;
            if (order == 0)
            {
                hasStored = stored.MoveNext();
                return;
            }

            removed.Add(old.Name);
        }

        added.Add(name);
        addedScores.Add(score);
    }

    /// <summary>Makes the set equal to the result. Returns false, and does nothing, unless the changes <see cref="AreFew"/>.</summary>
    public bool TryApply()
    {
        for (; hasStored && AreFew; hasStored = stored.MoveNext()) removed.Add(stored.Current.Name);
        if (!AreFew) return false;
        for (int i = 0; i < removed.Count && !keys.IsRefused; i++) set.Remove(removed[i]);
        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        for (int i = 0; i < added.Count && !keys.IsRefused; i++) set.Put(set.Find(added[i], buffer), addedScores[i]);
        return true;
    }
}
