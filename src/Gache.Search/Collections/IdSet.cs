using System.Numerics;
using System.Runtime.InteropServices;

namespace Gache.Search.Collections;

/// <summary>A set of document ids, as a bitmap in pages. Only pages with an id exist, and the first few ids need none.</summary>
internal sealed class IdSet
{
    /// <summary>The ids of a page. An operation on two pages takes about one unit of work.</summary>
    public const int PageIds = 1 << PageShift;

    private const int PageShift = 12;
    private const int PageWords = PageIds / 64;
    private const int MaxListedIds = 64;

    private ulong[]?[] pages = [];

    /// <summary>All ids in their order, until the set opens its first page.</summary>
    private List<int>? listed = [];

    public bool Has(int id) =>
        PageAt(id >> PageShift) is { } page ? (page[WordOf(id)] & (1UL << id)) != 0 : listed?.BinarySearch(id) >= 0;

    /// <summary>Adds an id. Returns false if the set has it already.</summary>
    public bool Add(int id)
    {
        if (listed is { Count: < MaxListedIds })
        {
            int at = listed.BinarySearch(id);
            if (at < 0) listed.Insert(~at, id);
            return at < 0;
        }

        ref ulong word = ref Open(id >> PageShift)[WordOf(id)];
        ulong before = word;
        word |= 1UL << id;
        return word != before;
    }

    public void Remove(int id)
    {
        if (listed is not null) listed.Remove(id);
        else Open(id >> PageShift)[WordOf(id)] &= ~(1UL << id);
    }

    public int Count()
    {
        int count = listed?.Count ?? 0;
        foreach (ulong[]? page in pages)
            foreach (ulong word in page ?? []) count += BitOperations.PopCount(word);

        return count;
    }

    /// <summary>Returns the first id that is not below another, or -1.</summary>
    public int NextFrom(int id)
    {
        if (listed?.BinarySearch(id) is int at) return at >= 0 ? id : ~at < listed.Count ? listed[~at] : -1;
        while (id >> PageShift < pages.Length)
        {
            if (pages[id >> PageShift] is not { } page) id = (id | (PageIds - 1)) + 1;
            else if (page[WordOf(id)] >> id is not 0 and ulong rest) return id + BitOperations.TrailingZeroCount(rest);
            else if (page.AsSpan(WordOf(id) + 1).IndexOfAnyExcept(0UL) is >= 0 and int skipped) id = (id | 63) + 1 + (64 * skipped);
            else id = (id | (PageIds - 1)) + 1;
        }

        return -1;
    }

    /// <summary>Adds the ids of a plain bitmap.</summary>
    public void UnionWith(ReadOnlySpan<ulong> words)
    {
        for (int at = 0; at < words.Length; at += PageWords) Unite(at / PageWords, words.Slice(at, Math.Min(PageWords, words.Length - at)));
    }

    public void UnionWith(IdSet other)
    {
        foreach (int id in CollectionsMarshal.AsSpan(other.listed)) Add(id);
        for (int number = other.pages.Length - 1; number >= 0; number--) Unite(number, other.pages[number]);
    }

    public void IntersectWith(IdSet other)
    {
        if (listed is null) other.MoveToPages();
        listed?.RemoveAll(id => !other.Has(id));
        for (int number = 0; number < pages.Length; number++)
        {
            if (other.PageAt(number) is not { } kept) pages[number] = null;
            else if (pages[number] is { } page) Mask(page, kept, flipped: 0);
        }
    }

    public void ExceptWith(IdSet other)
    {
        if (listed is null) other.MoveToPages();
        listed?.RemoveAll(other.Has);
        for (int number = 0; number < other.pages.Length; number++)
            if (other.pages[number] is { } removed && PageAt(number) is { } page) Mask(page, removed, flipped: ulong.MaxValue);
    }

    private static int WordOf(int id) => (id >> 6) & (PageWords - 1);

    private static void Mask(ulong[] page, ulong[] mask, ulong flipped)
    {
        for (int i = 0; i < page.Length; i++) page[i] &= mask[i] ^ flipped;
    }

    private void Unite(int number, ReadOnlySpan<ulong> words)
    {
        if (!words.ContainsAnyExcept(0UL)) return;
        ulong[] page = Open(number);
        for (int i = 0; i < words.Length; i++) page[i] |= words[i];
    }

    private ulong[]? PageAt(int number) => number < pages.Length ? pages[number] : null;

    private void MoveToPages()
    {
        ReadOnlySpan<int> ids = CollectionsMarshal.AsSpan(listed);
        listed = null;
        for (int at = ids.Length - 1; at >= 0; at--) Add(ids[at]);
    }

    private ulong[] Open(int number)
    {
        if (listed is not null) MoveToPages();
        if (number >= pages.Length) Array.Resize(ref pages, Math.Max(number + 1, pages.Length * 2));
        return pages[number] ??= new ulong[PageWords];
    }
}
