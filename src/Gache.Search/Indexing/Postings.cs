using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>
/// Holds the documents of each term of a field. One document stands in the term's entry. More are in a <see cref="PostingSet"/>
/// behind its name: a hash table, or a bitmap if that is smaller. So a change takes constant time, and a term has at most two bits
/// for each id of the index. A search can therefore copy a whole term at once, and never has to resume inside one.
/// </summary>
internal sealed class Postings(NameTable terms, NameTable records)
{
    private const int MinSlots = 4;

    /// <summary>Small documents have too few terms to overlap their cache misses. So the changes of several are applied together.</summary>
    private const int MaxPendingChanges = 32;

    /// <summary>Tables are about half full. Bitmaps are smaller, but the estimate must not depend on the history.</summary>
    private const int BytesPerPosting = 8;

    private readonly Scratch<Change> pending = new();

    public long Count { get; private set; }

    public long Bytes => Count * BytesPerPosting;

    /// <summary>Gets the terms that have lost their last document, even if only for a while. The owner clears this.</summary>
    public Scratch<int> Emptied { get; } = new();

    /// <summary>Adds a document to a term, unless the term has it. That happens at the next <see cref="Flush"/> at the latest.</summary>
    public void Add(int term, int document) => Enqueue(new Change(term, document, IsAdded: true));

    /// <summary>Removes a document from a term in the same way, if the term has it.</summary>
    public void Remove(int term, int document) => Enqueue(new Change(term, document, IsAdded: false));

    /// <summary>Applies the pending changes in their order.</summary>
    public void Flush()
    {
        // A change reads an entry, and through it a slot. In loops this short, the cache misses overlap.
        ReadOnlySpan<Change> changes = pending.Span;
        foreach (Change change in changes) CacheLines.Prefetch(ref terms[change.Term].Count);
        foreach (Change change in changes)
        {
            ref NameTable.Entry entry = ref terms[change.Term];
            if (entry.Count > 1) SetOf(entry).Prefetch(change.Document);
        }

        foreach (Change change in changes)
        {
            if (change.IsAdded) AddNow(change.Term, change.Document);
            else RemoveNow(change.Term, change.Document);
        }

        pending.Clear();
    }

    /// <summary>Returns true if all documents of a term pass a test.</summary>
    public bool All(int term, Func<int, bool> passes)
    {
        NameTable.Entry entry = terms[term];
        if (entry.Count == 1) return passes(entry.Head);
        PostingSet set = SetOf(entry);
        for (int position = 0; set.TryNext(ref position, out int document);)
        {
            if (!passes(document)) return false;
        }

        return true;
    }

    /// <summary>Adds the documents of a term to a set. Returns the units of work.</summary>
    public int CopyTo(int term, IdSet documents)
    {
        NameTable.Entry entry = terms[term];
        if (entry.Count == 1)
        {
            documents.Add(entry.Head);
            return 1;
        }

        PostingSet set = SetOf(entry);
        if (set.IsBitmap)
        {
            documents.UnionWith(set.Words);
            return 1 + (set.Words.Length * 64 / IdSet.PageIds);
        }

        for (int position = 0; set.TryNext(ref position, out int document);) documents.Add(document);
        return 1 + (set.Length / 16);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private PostingSet SetOf(in NameTable.Entry entry)
    {
        // A table uses its whole cell. A bitmap must not, because cells have few sizes, and each term needs its own reserve.
        Span<int> items = MemoryMarshal.Cast<byte, int>(terms.RestOf(entry));
        return entry.Head == 0 ? new PostingSet(items, isBitmap: false) : new PostingSet(items[..(2 * entry.Head)], isBitmap: true);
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
        if (entry.Count == 0)
        {
            entry.Head = document;
        }
        else
        {
            if (entry.Count == 1 && entry.Head == document) return;
            PostingSet set = entry.Count > 1 ? SetOf(entry) : default;
            if (!set.HasSpaceFor(document, entry.Count)) set = Rebuild(term);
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

        PostingSet set = SetOf(entry);
        if (!set.Remove(document)) return;
        Count--;

        // The size of a cell is rounded up by an eighth at most. Behind a long name, even the smallest table may so have many slots.
        int spareSlots = entry.NameLength / 8 / sizeof(int);
        if (--entry.Count == 1) KeepOnlyDocument(term);
        else if (entry.Count * 8L < set.Length - spareSlots) Rebuild(term);
    }

    private void KeepOnlyDocument(int term)
    {
        ref NameTable.Entry entry = ref terms[term];
        int position = 0;
        SetOf(entry).TryNext(ref position, out int document);
        entry.Head = document;
        terms.Resize(term, entry.NameLength);
    }

    /// <summary>Moves the documents of a term into a set with space for more. Returns the new set.</summary>
    private PostingSet Rebuild(int term)
    {
        ref NameTable.Entry entry = ref terms[term];
        int start = NameTable.RestAt(entry), slots = Math.Max(MinSlots, (int)(entry.Count * 4L / 3) + 2);
        int tableEnd = start + ((int)BitOperations.RoundUpToPowerOf2((uint)slots) * sizeof(int));

        // Terms get different reserves for new ids. Otherwise one new document would enlarge the bitmaps of all its words.
        int words = (records.IdLimit / 64) + 1;
        words += words * (4 + (term % 8)) / 16;
        int bitmapEnd = start + (words * sizeof(ulong));

        NameTable.Entry old = terms.Move(term, Math.Min(tableEnd, bitmapEnd));
        entry.Head = bitmapEnd <= tableEnd ? words : 0;
        PostingSet set = SetOf(entry);
        set.Clear();
        if (old.Count == 1) set.Add(old.Head);
        else set.Fill(SetOf(old));
        terms.Free(old);
        return SetOf(entry); // freeing may have moved it
    }

    private readonly record struct Change(int Term, int Document, bool IsAdded);
}
