using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search;

/// <summary>The index of one definition over the keys of one shard. One thread at a time may use it.</summary>
public sealed class SearchIndex
{
    /// <summary>The first pages, leaves and buffers of a field.</summary>
    private const int BaseBytesPerField = 4096;

    private readonly NameTable records = new();
    private readonly FieldIndex[] fields;
    private readonly DocumentReader reader;
    private readonly Scratch<int> draft = new();
    private readonly Scratch<byte> sortText = new();
    private readonly List<PartSearch> searches = [];
    private long wordCount;

    /// <summary>Creates an empty index.</summary>
    public SearchIndex(IndexDefinition definition)
    {
        Definition = definition;
        ByKey = new KeyOrder(records, definition.Prefixes);
        reader = new DocumentReader(definition);
        Failures = new Failures[definition.Fields.Length];
        fields = Array.ConvertAll<Field, FieldIndex>(definition.Fields, field => field.Type switch
        {
            FieldType.Text or FieldType.Tag => new TermIndex(field, definition.StopWords, records),
            FieldType.Numeric or FieldType.Geo => new RangeIndex(),
            FieldType.Vector => new VectorIndex(field, records),
        });
        Flush();
    }

    /// <summary>Gets the definition.</summary>
    public IndexDefinition Definition { get; }

    /// <summary>Gets the number of indexed keys. A key with a value that does not fit its field is not indexed.</summary>
    public int DocumentCount => records.Count;

    /// <summary>Gets an estimate of the heap at the last <see cref="Flush"/>. It depends only on the documents of that time.</summary>
    public long Bytes { get; private set; }

    /// <summary>Gets a bound above all ids. A key keeps its id for as long as it is indexed.</summary>
    public int IdLimit => records.IdLimit;

    internal IdSet Ids { get; } = new();

    internal KeyOrder ByKey { get; }

    internal Failures[] Failures { get; }

    internal Failures AllFailures { get; private set; }

    internal double AverageWordCount => Math.Max(1, wordCount) / (double)Math.Max(1, DocumentCount);

    /// <summary>Returns whether a document has this id.</summary>
    public bool Has(int id) => records.Has(id);

    /// <summary>Returns whether a key is indexed.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => records.Find(key) >= 0;

    /// <summary>Returns the key of a document. It is valid until the index changes, and may be passed to that change.</summary>
    public ReadOnlySpan<byte> KeyOf(int id) => records.NameOf(id);

    /// <summary>Reads the records of the next 16 keys into the processor's cache, all at once. This is only a hint.</summary>
    public void Expect(ReadOnlySpan<ReadOnlyMemory<byte>> keys)
    {
        Span<ulong> hashes = stackalloc ulong[NameTable.MaxPrefetched];
        int count = Math.Min(keys.Length, hashes.Length);
        for (int i = 0; i < count; i++) hashes[i] = BytesComparer.Hash(keys[i].Span);
        records.Prefetch(hashes[..count]);
    }

    /// <summary>Adds, replaces or removes a key, as its present state demands. No content makes it throw.</summary>
    /// <param name="key">The key.</param>
    /// <param name="documents">Has its present state.</param>
    /// <param name="maxWork">The most work, as the bytes that could be copied in the same time.</param>
    /// <returns>The work. If it is above <paramref name="maxWork"/>, the index has not changed.</returns>
    public long Update(ReadOnlySpan<byte> key, IDocuments documents, long maxWork = long.MaxValue)
    {
        int id = records.Find(key);
        reader.WorkLeft = maxWork;
        bool exists = TryOpen(key, documents);
        Field? invalid = exists ? reader.Read(documents) : null;
        Span<int> old = id < 0 ? [] : RecordOf(id).Body;
        reader.WorkLeft -= WorkOfChange(old, isKept: exists && invalid is null);
        if (reader.WorkLeft >= 0)
        {
            if (invalid is not null) CountFailure(key, invalid);
            if (exists && invalid is null) Put(key, id, old, documents.Revision);
            else Remove(key);
        }

        reader.Clear();
        return maxWork - reader.WorkLeft;
    }

    /// <summary>Returns whether <see cref="Update"/> would index a key. That counts only if <paramref name="workLeft"/> lasts.</summary>
    public bool Accepts(ReadOnlySpan<byte> key, IDocuments documents, ref long workLeft)
    {
        reader.WorkLeft = workLeft;
        bool isValid = TryOpen(key, documents) && reader.Read(documents) is null;
        reader.Clear();
        workLeft = reader.WorkLeft;
        return isValid;
    }

    /// <summary>Removes a key, if it is indexed.</summary>
    public void Remove(ReadOnlySpan<byte> key)
    {
        int id = records.Find(key);
        if (id < 0) return;
        ShowToSearches(id, isNew: false);
        ByKey.Remove(id, key);
        Ids.Remove(id);
        Record old = RecordOf(id);
        for (int number = 0; number < fields.Length; number++) fields[number].Replace(id, old.Section(number), FieldValues.None, draft);
        wordCount -= old.WordCount;
        records.Remove(id);
    }

    /// <summary>Does the work that changes have put off, and updates <see cref="Bytes"/>. Each slice of a search begins with it.</summary>
    public void Flush()
    {
        long bytes = records.Bytes + ByKey.Pairs.Bytes;
        foreach (FieldIndex field in fields)
        {
            field.Flush();
            bytes += BaseBytesPerField + field.Bytes;
        }

        Bytes = bytes;
    }

    /// <summary>Lets a search visit each record before it changes, for as long as that search reads.</summary>
    internal void Follow(PartSearch search)
    {
        searches.RemoveAll(other => other == search || !other.IsReading);
        searches.Add(search);
    }

    internal int IdOf(ReadOnlySpan<byte> key) => records.Find(key);

    /// <inheritdoc cref="NameTable.Prefetch(ReadOnlySpan{int})"/>
    internal void Prefetch(ReadOnlySpan<int> ids) => records.Prefetch(ids);

    internal Record RecordOf(int id) => new(records, id);

    internal T IndexOf<T>(Field field) where T : FieldIndex => (T)fields[field.Number];

    private bool TryOpen(ReadOnlySpan<byte> key, IDocuments documents) =>
        Definition.Covers(key) && documents.TryOpen(key, Definition.IsOnJson);

    private long WorkOfChange(Span<int> old, bool isKept)
    {
        long work = 0;
        for (int number = 0; number < fields.Length; number++)
        {
            work += fields[number].WorkOf(Record.SectionIn(old, number), isKept ? reader.ValuesOf(number) : FieldValues.None);
        }

        return work;
    }

    private void ShowToSearches(int id, bool isNew)
    {
        if (searches.Count == 0) return;
        searches.RemoveAll(static search => !search.IsReading);
        foreach (PartSearch search in searches) search.BeforeChange(id, isNew);
    }

    private void CountFailure(ReadOnlySpan<byte> key, Field invalid)
    {
        AllFailures = new Failures(AllFailures.Count + 1, invalid.Number, key.ToArray());
        Failures[invalid.Number] = AllFailures with { Count = Failures[invalid.Number].Count + 1 };
    }

    private void Put(ReadOnlySpan<byte> key, int id, Span<int> old, ulong revision)
    {
        bool isNew = id < 0;
        if (isNew)
        {
            id = records.Add(key);
            ByKey.Add(id, key);
            Ids.Add(id);
        }

        ShowToSearches(id, isNew);
        draft.Extend(fields.Length + Definition.SortTextFields.Length + 1);
        int section = 0, words = 0;
        for (; section < fields.Length; section++)
        {
            int start = draft[section] = draft.Length;
            fields[section].Replace(id, Record.SectionIn(old, section), reader.ValuesOf(section), draft);
            if (Definition.Fields[section].Type == FieldType.Text) words += TermIndex.SequenceIn(draft.From(start)).Length;
        }

        foreach (Field field in Definition.SortTextFields)
        {
            draft[section++] = draft.Length;
            FieldValues values = reader.ValuesOf(field.Number);
            if (values.Count > 0) Record.AddText(field.Has(FieldFlags.Unf) ? values[0] : Characters.ToLower(values[0], sortText), draft);
        }

        draft[section] = draft.Length;
        Record.Store(records, id, revision, draft.Span);
        draft.Clear();
        sortText.Clear();

        ref NameTable.Entry entry = ref records[id];
        wordCount += words - entry.Count;
        entry.Count = words;
    }
}

/// <summary>Counts the updates that failed, and names the last one.</summary>
internal readonly record struct Failures(long Count, int LastField, ReadOnlyMemory<byte> LastKey);
