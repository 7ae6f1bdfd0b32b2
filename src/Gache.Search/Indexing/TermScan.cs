using Gache.Search.Collections;
using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>Finds the terms that a pattern matches, in slices. Its vocabulary may also show it each later term.</summary>
internal sealed class TermScan(Vocabulary vocabulary, TermPattern pattern, WorkMeter meter)
{
    private readonly HashSet<int> found = [];
    private readonly ulong lastStart = Vocabulary.StartOf(pattern.Start, byte.MaxValue);
    private Pair place = Pair.Below(Vocabulary.StartOf(pattern.Start, 0));
    private volatile bool hasEnded;

    public bool IsComplete { get; private set; } = pattern.IsTooShort;

    /// <summary>Gets whether the search has ended, so that the vocabulary can forget this scan.</summary>
    public bool HasEnded => hasEnded;

    public int Count => found.Count;

    public IEnumerable<int> Terms => found.Where(vocabulary.Terms.Has);

    /// <summary>Tests further terms until the slice is over. Returns true if none is left.</summary>
    public bool Continue()
    {
        while (!IsComplete && !meter.IsDue && found.Count <= Limits.Expansions)
        {
            ReadOnlySpan<Pair> pairs = vocabulary.ByStart.After(place, lastStart);
            IsComplete = pairs.IsEmpty;
            for (int i = 0; i < pairs.Length && !meter.IsDue; i++) Test((place = pairs[i]).Id);
        }

        return IsComplete |= found.Count > Limits.Expansions; // the query is refused then
    }

    /// <summary>Tests a term. A new one may have the id of a removed one.</summary>
    public void Test(int id)
    {
        ReadOnlySpan<byte> term = vocabulary.Terms.NameOf(id);
        meter.SpendOnBytes(term.Length);
        if (pattern.Matches(term, meter)) found.Add(id);
        else found.Remove(id);
    }

    /// <summary>Ends the scan. Any thread may call it.</summary>
    public void End() => hasEnded = true;
}
