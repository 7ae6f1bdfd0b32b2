using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>
/// Holds the documents of each term of a field. One document stands in the term's entry. More are in a hash table, or in a bitmap
/// if that is smaller. So a change takes constant time, and a term never has much more than a bit for each id of the index.
/// A search can therefore copy a whole term at once, and never has to resume inside one.
/// </summary>
internal sealed class Postings(NameTable terms, NameTable records)
{
    private const int MinSlots = 4;

    /// <summary>Small documents have too few terms to overlap their cache misses. So the changes of several are applied together.</summary>
    private const int MaxPendingChanges = 32;

    /// <summary>Tables are about half full. Bitmaps are smaller, but the estimate must not depend on the history.</summary>
    private const int BytesPerPosting = 8;
    private const int BytesPerArray = 32;

    private readonly Pool<Set> sets = new();
    private readonly Scratch<Change> pending = new();

    public long Count { get; private set; }

    public long Bytes => sets.Bytes + ((long)sets.Count * BytesPerArray) + (Count * BytesPerPosting);

    /// <summary>Gets the terms that have lost their last document, even if only for a while. The owner clears this.</summary>
    public Scratch<int> Emptied { get; } = new();

    /// <summary>Adds a document to a term, unless the term has it. That happens at the next <see cref="Flush"/> at the latest.</summary>
    public void Add(int term, int document) => Enqueue(new Change(term, document, IsAdded: true));

    /// <summary>Removes a document from a term in the same way, if the term has it.</summary>
    public void Remove(int term, int document) => Enqueue(new Change(term, document, IsAdded: false));

    /// <summary>Applies the pending changes in their order.</summary>
    public void Flush()
    {
        // A change reads an entry, a set and a slot, each through the one before. In loops this short, the cache misses overlap.
        ReadOnlySpan<Change> changes = pending.Span;
        foreach (Change change in changes) CacheLines.Prefetch(ref terms[change.Term].Count);
        foreach (Change change in changes)
        {
            ref NameTable.Entry entry = ref terms[change.Term];
            if (entry.Count > 1) sets[entry.Head].Prefetch(change.Document);
        }

        foreach (Change change in changes)
        {
            if (change.IsAdded) AddNow(change.Term, change.Document);
            else RemoveNow(change.Term, change.Document);
        }

        pending.Clear();
    }

    /// <summary>Lists the documents of a term, while the index does not change.</summary>
    public IEnumerable<int> DocumentsOf(int term) => terms[term].Count == 1 ? [terms[term].Head] : sets[terms[term].Head].Documents();

    /// <summary>Adds the documents of a term to a set. Returns the units of work.</summary>
    public int CopyTo(int term, IdSet documents)
    {
        NameTable.Entry entry = terms[term];
        if (entry.Count == 1)
        {
            documents.Add(entry.Head);
            return 1;
        }

        Set set = sets[entry.Head];
        if (set.IsBitmap)
        {
            documents.UnionWith(set.Words);
            return 1 + (set.Words.Length * 64 / IdSet.PageIds);
        }

        foreach (int item in set.Items)
        {
            if (item != 0) documents.Add(item - 1);
        }

        return 1 + (set.Items.Length / 16);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Enqueue(Change change)
    {
        pending.Add(change);
        if (pending.Length == MaxPendingChanges) Flush();
    }

    private void AddNow(int term, int document)
    {
        ref NameTable.Entry entry = ref terms[term];
        if (entry.Count == 1 && entry.Head == document) return;
        if (entry.Count == 1) entry.Head = sets.Add(Rebuilt([entry.Head], count: 1, term));
        if (entry.Count == 0)
        {
            entry.Head = document;
        }
        else
        {
            ref Set set = ref sets[entry.Head];
            bool isFull = set.IsBitmap ? document / 32 >= set.Items.Length : entry.Count * 4 >= set.Items.Length * 3;
            if (isFull) set = Grown(set, entry.Count, term);
            if (!set.Add(document)) return;
        }

        entry.Count++;
        Count++;
    }

    private void RemoveNow(int term, int document)
    {
        ref NameTable.Entry entry = ref terms[term];
        if (entry.Count <= 1)
        {
            if (entry.Count == 0 || entry.Head != document) return;
            entry.Count = 0;
            Count--;
            Emptied.Add(term);
            return;
        }

        ref Set set = ref sets[entry.Head];
        if (!set.Remove(document)) return;
        Count--;
        if (--entry.Count == 1 || entry.Count * 8 < set.Items.Length) Shrink(ref entry, term);
    }

    private void Shrink(ref NameTable.Entry entry, int term)
    {
        IEnumerable<int> documents = sets[entry.Head].Documents();
        if (entry.Count > 1)
        {
            sets[entry.Head] = Rebuilt(documents, entry.Count, term);
            return;
        }

        int only = documents.First();
        sets.Remove(entry.Head);
        entry.Head = only;
    }

    /// <summary>Returns an empty set for at least one more document than a count.</summary>
    private Set Empty(int count, int term)
    {
        int slots = Math.Max(MinSlots, (int)BitOperations.RoundUpToPowerOf2((uint)(count * 4L / 3) + 2));

        // Terms get different reserves for new ids. Otherwise one new document would enlarge the bitmaps of all its words.
        int words = (records.IdLimit / 64) + 1;
        words += words * (4 + (term % 8)) / 16;
        return 2 * words <= slots ? new Set(new int[2 * words], IsBitmap: true) : new Set(new int[slots], IsBitmap: false);
    }

    private Set Rebuilt(IEnumerable<int> documents, int count, int term)
    {
        Set set = Empty(count, term);
        foreach (int document in documents) set.Add(document);
        return set;
    }

    private Set Grown(Set old, int count, int term)
    {
        Set set = Empty(count, term);
        if (old.IsBitmap && set.IsBitmap) old.Items.CopyTo(set.Items, 0);
        else foreach (int document in old.Documents()) set.Add(document);
        return set;
    }

    private readonly record struct Change(int Term, int Document, bool IsAdded);

    /// <summary>A bitmap, or a table with linear probing whose slots have an id plus one.</summary>
    private readonly record struct Set(int[] Items, bool IsBitmap)
    {
        /// <summary>The array has its length in another cache line, which a prefetch would have to wait for.</summary>
        private readonly int length = Items.Length;

        public Span<ulong> Words => MemoryMarshal.Cast<int, ulong>(Items.AsSpan());

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Prefetch(int document) => CacheLines.Prefetch(Items, IsBitmap ? document / 32 : HomeOf(document + 1));

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public bool Add(int document)
        {
            if (IsBitmap) return TrySetBit(document, isSet: true);
            int at = Find(document + 1);
            if (Items[at] != 0) return false;
            Items[at] = document + 1;
            return true;
        }

        public bool Remove(int document)
        {
            if (IsBitmap) return document / 32 < Items.Length && TrySetBit(document, isSet: false);
            int gap = Find(document + 1), mask = Items.Length - 1;
            if (Items[gap] == 0) return false;

            // A later slot moves into the gap if a search for it would otherwise stop there.
            for (int at = (gap + 1) & mask; Items[at] != 0; at = (at + 1) & mask)
            {
                if (((at - HomeOf(Items[at])) & mask) < ((at - gap) & mask)) continue;
                (Items[gap], gap) = (Items[at], at);
            }

            Items[gap] = 0;
            return true;
        }

        public IEnumerable<int> Documents()
        {
            for (int at = 0; !IsBitmap && at < Items.Length; at++)
            {
                if (Items[at] != 0) yield return Items[at] - 1;
            }

            for (int at = 0; IsBitmap && at < Items.Length / 2; at++)
            {
                for (ulong rest = Words[at]; rest != 0; rest &= rest - 1) yield return (at * 64) + BitOperations.TrailingZeroCount(rest);
            }
        }

        private bool TrySetBit(int document, bool isSet)
        {
            ref ulong word = ref Words[document / 64];
            ulong before = word;
            word = isSet ? word | (1UL << document) : word & ~(1UL << document);
            return word != before;
        }

        private int HomeOf(int item) => (int)(((ulong)((uint)item * 0x9E3779B1) * (uint)length) >> 32);

        /// <summary>Returns the slot of an item, or the free one in which it belongs.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private int Find(int item)
        {
            int[] items = Items;
            int at = HomeOf(item);
            while (items[at] != 0 && items[at] != item) at = (at + 1) & (items.Length - 1);
            return at;
        }
    }
}
