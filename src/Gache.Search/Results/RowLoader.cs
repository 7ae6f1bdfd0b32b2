using System.Buffers.Binary;
using Gache.Json;
using Gache.Search.Collections;
using Gache.Search.Expressions;
using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Parsing;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>Reads the columns of documents, from their records if possible, and otherwise from the store.</summary>
internal sealed class RowLoader(Plan plan, MatchContext context, Matcher filter, IDocuments documents)
{
    /// <summary>The most documents that are read from disk together.</summary>
    public const int LoadedAtOnce = 128;

    /// <summary>A key leads to its items, and those to their large values. With little memory, one round may undo the other.</summary>
    private const int MaxLoadRounds = 6;

    private readonly IndexDefinition definition = context.Index.Definition;
    private readonly List<VectorMatcher> distances = plan.Query.Vectors.ConvertAll(context.BindVector);
    private readonly List<KeyValuePair<byte[], byte[]>> fields = [];
    private readonly Scoring scoring = new(plan, context, filter);
    private readonly Highlighter? highlighter = plan.Markup is { } markup ? new Highlighter(markup, context, filter) : null;
    private readonly bool[] isSent = [.. Enumerable.Range(0, plan.First.Columns.Count).Select(plan.IsSent)];
    private readonly PathFinder finder = new();
    private readonly Evaluation evaluation = new(plan.First.Steps, context.Meter);

    /// <summary>The columns of the document that the steps ran on last.</summary>
    private readonly Value[] computed = new Value[plan.First.Columns.Count];
    private int computedId = -1;
    private int openedId = -1;
    private bool isOpen;

    /// <summary>Returns true if some of these columns are read from documents, and those may be on disk.</summary>
    public bool MayWaitFor(IEnumerable<int> columns) =>
        documents.MayBeOnDisk && columns.Any(column => plan.First.Columns[column].Source == ColumnSource.Document);

    /// <summary>Returns true if <see cref="Write"/> reads documents, and those may be on disk.</summary>
    public bool MayWaitForRows() =>
        documents.MayBeOnDisk && (plan.First.HasContent || MayWaitFor(Enumerable.Range(0, plan.First.Columns.Count)));

    /// <summary>Pauses until the first of some documents are in memory, and leaves only those in the list.</summary>
    /// <param name="ids">The documents.</param>
    /// <param name="isWanted">False for one that has changed meanwhile.</param>
    public IEnumerable<Pause> Load(List<int> ids, Func<int, bool> isWanted)
    {
        for (int round = 0; round < MaxLoadRounds; round++)
        {
            documents.BeginLoads();
            int count = 1 + ids.FindIndex(id => isWanted(id) && !documents.Load(context.Index.KeyOf(id)));
            if (count > 0) ids.RemoveRange(count, ids.Count - count);
            context.Meter.Spend(4 * ids.Count);
            if (documents.AreLoaded) break;
            yield return default;
        }
    }

    /// <summary>Runs each APPLY and FILTER of the first stage on a document. Returns false if a FILTER drops it.</summary>
    public bool Passes(int id)
    {
        if (plan.First.Steps.Count == 0) return true;
        foreach (int column in plan.First.StepColumns) computed[column] = Load(id, plan.First.Columns[column]);
        computedId = id;
        return evaluation.Run(computed);
    }

    /// <summary>Forgets the last document, because it may have changed.</summary>
    public void Forget() => computedId = openedId = -1;

    /// <summary>Returns a column of a document that passes, as the steps leave it.</summary>
    public Value Read(int id, int columnNumber)
    {
        if (plan.First.Steps.Count == 0 || !plan.First.StepColumns.Contains(columnNumber))
        {
            return Load(id, plan.First.Columns[columnNumber]);
        }

        if (id != computedId) Passes(id);
        return computed[columnNumber];
    }

    /// <summary>Writes the key, the columns and the content of a document.</summary>
    public void Write(int id, PartWriter part)
    {
        int start = part.Written.Length;
        part.Bytes(context.Index.KeyOf(id));
        for (int column = 0; column < plan.First.Columns.Count; column++)
        {
            Value value = isSent[column] ? Read(id, column) : default;

            // The merge sorts by the plain value. The content replaces a sort column that is shown.
            bool mayChange = !plan.First.HasContent && plan.First.Columns[column].IsShown;
            (mayChange && highlighter is not null ? highlighter.Apply(id, plan.First.Columns[column], value) : value).Write(part);
        }

        if (plan.First.HasContent) WriteContent(id, part);
        context.Meter.SpendOnBytes(part.Written.Length - start);
    }

    private static Value WriteOrderOf(Record record)
    {
        Span<byte> revision = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(revision, record.Revision);
        return Value.Of((byte[])[.. revision, .. record.Key.Span]);
    }

    /// <summary>Returns each word once, in the order of the query.</summary>
    private List<Value> MatchedTermsOf(Record record)
    {
        HashSet<byte[]> seen = new(BytesComparer.Instance);
        List<Value> words = [];
        foreach (FieldTerms terms in filter.WordsIn(record).SelectMany(static word => word.Fields))
        {
            ReadOnlySpan<int> sequence = TermIndex.SequenceIn(record.Section(terms.Field.Number));
            context.Meter.Spend(1 + (sequence.Length / 8));
            foreach (int term in sequence)
            {
                if (words.Count == Limits.MatchedTerms || !terms.Has(term)) continue;
                byte[] word = terms.Index.Vocabulary.Terms.NameOf(term).ToArray();
                if (seen.Add(word)) words.Add(Value.Of(word));
            }
        }

        return words;
    }

    private Value Load(int id, Column column)
    {
        context.Meter.Spend(1);
        Record record = context.Index.RecordOf(id);
        return column.Source switch
        {
            ColumnSource.Key => Value.Of(record.Key),
            ColumnSource.Revision => Value.Of(record.Revision),
            ColumnSource.WriteOrder => WriteOrderOf(record),
            ColumnSource.MatchedTerms => Value.OfList(MatchedTermsOf(record)),
            ColumnSource.Score => Value.Of(scoring.Of(record)),
            ColumnSource.Distance => distances[column.Clause!.Number].DistanceOf(record) is { } distance ? Value.Of(distance) : default,
            ColumnSource.Record => FromRecord(record, column.Field!),
            ColumnSource.Computed => default,
            _ when !TryOpen(id) => default,
            _ => definition.IsOnJson ? FromJson(column) : FromHash(column),
        };
    }

    private void WriteContent(int id, PartWriter part)
    {
        if (TryOpen(id) && definition.IsOnJson)
        {
            part.Count(1);
            part.Bytes("$"u8);
            part.Bytes(plan.ShowsAllMatches ? (byte[])[(byte)'[', .. documents.Json, (byte)']'] : documents.Json);
            return;
        }

        fields.Clear();
        if (isOpen) documents.ReadFields(fields);
        part.Count(fields.Count);
        foreach ((byte[] name, byte[] value) in fields)
        {
            part.Bytes(name);
            part.Bytes(highlighter is null ? value : highlighter.Apply(id, name, value));
        }
    }

    private bool TryOpen(int id)
    {
        if (id != openedId) isOpen = documents.TryOpen(context.Index.KeyOf(id), definition.IsOnJson);
        openedId = id;
        return isOpen;
    }

    private Value FromRecord(Record record, Field field)
    {
        if (!field.HasSortText)
        {
            return RangeIndex.KeysIn(record.Section(field.Number)) is [ulong first, ..] ? Value.Of(Numbers.FromKey(first)) : default;
        }

        int position = 0;
        while (definition.SortTextFields[position].Number != field.Number) position++;
        return record.TryGetText(definition.Fields.Length + position, out ReadOnlyMemory<byte> text) ? Value.Of(text) : default;
    }

    private Value FromHash(Column column)
    {
        if (!documents.TryGetField(column.Identifier, out ReadOnlySpan<byte> text)) return default;
        context.Meter.SpendOnBytes(text.Length);
        bool isNumeric = column.Field?.Type == FieldType.Numeric;
        return isNumeric && Numbers.TryParse(text, out double number) ? Value.Of(number) : Value.Of(text.ToArray());
    }

    private Value FromJson(Column column)
    {
        if (column.Path is not { } path) return default;
        ReadOnlySpan<byte> json = documents.Json;
        context.Meter.SpendOnBytes(json.Length);
        if (!finder.TryFind(path, json, out ReadOnlySpan<JsonMatch> matches))
        {
            throw new RefusedException("ERR a JSONPath of the search takes too much work: use a simpler one");
        }

        if (matches.IsEmpty) return default;
        ReadOnlySpan<byte> first = matches[0].In(json);

        // RediSearch takes the single value of a sortable field from its index, and so shows it without an array in every dialect.
        bool isSingle = matches.Length == 1 && JsonText.KindOf(first) != JsonKind.List;
        if (!plan.ShowsAllMatches || (isSingle && column.Field?.Has(FieldFlags.Sortable) == true)) return Value.OfJson(first);
        var array = new PartWriter();
        foreach (JsonMatch match in matches)
        {
            array.Byte(array.Written.IsEmpty ? (byte)'[' : (byte)',');
            array.Raw(match.In(json));
        }

        array.Byte((byte)']');
        context.Meter.SpendOnBytes(array.Written.Length);
        var all = new Value(ValueKind.Matches, Text: array.ToArray());
        return all.Plain.IsMissing ? default : all;
    }
}
