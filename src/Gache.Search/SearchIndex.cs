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

    private const int WorkOfOldEntry = 384;

    private readonly NameTable records = new();
    private readonly FieldIndex[] fields;
    private readonly DocumentReader reader;
    private readonly Scratch<int> draft = new();
    private readonly Scratch<byte> sortText = new();
    private long wordCount;

    /// <summary>Creates an empty index.</summary>
    public SearchIndex(IndexDefinition definition)
    {
        Definition = definition;
        reader = new DocumentReader(definition);
        Failures = new Failures[definition.Fields.Length];
        fields = Array.ConvertAll<Field, FieldIndex>(definition.Fields, field => field.Type switch
        {
            FieldType.Text or FieldType.Tag => new TermIndex(field, definition.StopWords),
            FieldType.Numeric or FieldType.Geo => new RangeIndex(),
            FieldType.Vector => new VectorIndex(field, records),
        });
        Measure();
    }

    /// <summary>Gets the definition.</summary>
    public IndexDefinition Definition { get; }

    /// <summary>Gets the number of indexed keys. A key with a value that does not fit its field is not indexed.</summary>
    public int DocumentCount => records.Count;

    /// <summary>Gets an estimate of the heap that the index uses. It depends only on the present documents.</summary>
    public long Bytes { get; private set; }

    /// <summary>Gets a bound above all ids. A key keeps its id for as long as it is indexed.</summary>
    public int IdLimit => records.IdLimit;

    internal Failures[] Failures { get; }

    internal Failures AllFailures { get; private set; }

    internal double AverageWordCount => Math.Max(1, wordCount) / (double)Math.Max(1, DocumentCount);

    /// <summary>Returns whether a document has this id.</summary>
    public bool Has(int id) => records.Has(id);

    /// <summary>Returns the key of a document. It is valid until the index changes, and may be passed to that change.</summary>
    public ReadOnlySpan<byte> KeyOf(int id) => records.NameOf(id);

    /// <summary>Adds, replaces or removes a key, as its present state demands. No content makes it throw.</summary>
    /// <param name="key">The key.</param>
    /// <param name="documents">Has its present state.</param>
    /// <param name="maxWork">The most work, as the bytes that could be copied in the same time.</param>
    /// <returns>The work. If it is above <paramref name="maxWork"/>, the index has not changed.</returns>
    public long Update(ReadOnlySpan<byte> key, IDocuments documents, long maxWork = long.MaxValue)
    {
        int id = records.Find(key);
        reader.WorkLeft = maxWork - (id < 0 ? 0 : WorkOfRemoving(RecordOf(id)));
        bool exists = TryOpen(key, documents);
        Field? invalid = exists ? reader.Read(documents) : null;
        if (reader.WorkLeft >= 0)
        {
            if (invalid is not null) CountFailure(key, invalid);
            if (exists && invalid is null) Put(key, id);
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
        Record old = RecordOf(id);
        for (int number = 0; number < fields.Length; number++) fields[number].Replace(id, old.Section(number), default, draft);
        wordCount -= old.WordCount;
        records.Remove(id);
        Measure();
    }

    internal int IdOf(ReadOnlySpan<byte> key) => records.Find(key);

    internal Record RecordOf(int id) => new(records, id);

    internal T IndexOf<T>(Field field) where T : FieldIndex => (T)fields[field.Number];

    private bool TryOpen(ReadOnlySpan<byte> key, IDocuments documents) =>
        Definition.Covers(key) && documents.TryOpen(key, Definition.IsOnJson);

    private long WorkOfRemoving(Record old)
    {
        long entries = 0;
        for (int number = 0; number < fields.Length; number++) entries += old.Section(number).Length;
        return entries * WorkOfOldEntry;
    }

    private void CountFailure(ReadOnlySpan<byte> key, Field invalid)
    {
        AllFailures = new Failures(AllFailures.Count + 1, invalid.Number, key.ToArray());
        Failures[invalid.Number] = AllFailures with { Count = Failures[invalid.Number].Count + 1 };
    }

    private void Put(ReadOnlySpan<byte> key, int id)
    {
        bool isNew = id < 0;
        if (isNew) id = records.Add(key);
        Record old = RecordOf(id);
        draft.Extend(fields.Length + Definition.SortTextFields.Length + 1);
        int section = 0;
        for (; section < fields.Length; section++)
        {
            draft.Span[section] = draft.Length;
            fields[section].Replace(id, isNew ? [] : old.Section(section), reader.ValuesOf(section), draft);
        }

        foreach (Field field in Definition.SortTextFields)
        {
            draft.Span[section++] = draft.Length;
            FieldValues values = reader.ValuesOf(field.Number);
            if (values.Count > 0) Record.AddText(field.Has(FieldFlags.Unf) ? values[0] : Characters.ToLower(values[0], sortText), draft);
        }

        draft.Span[section] = draft.Length;
        Record.Store(records, id, draft.Span);
        draft.Clear();
        sortText.Clear();

        int words = 0;
        foreach (Field field in Definition.TextFields) words += TermIndex.SequenceIn(RecordOf(id).Section(field.Number)).Length;
        records[id].Count = words;
        wordCount += words - old.WordCount;
        Measure();
    }

    private void Measure()
    {
        long bytes = records.Bytes;
        foreach (FieldIndex field in fields) bytes += BaseBytesPerField + field.Bytes;
        Bytes = bytes;
    }
}

/// <summary>Counts the updates that failed, and names the last one.</summary>
internal readonly record struct Failures(long Count, int LastField, ReadOnlyMemory<byte> LastKey);
