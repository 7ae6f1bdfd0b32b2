using System.Text;
using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>
/// Runs FT.INFO. Some clients read it by position, so it has all entries of RediSearch 2.10 in their order.
/// Those about structures that gache lacks are 0. During a build, num_docs includes the keys that are not indexed yet:
/// LangChain names new keys by it, so a lower number would overwrite documents.
/// </summary>
internal sealed class InfoQuery(IndexDefinition definition) : IndexQuery(definition)
{
    private const double Megabyte = 1024 * 1024;
    private const int Entries = 34;
    private const int Sizes = 6;

    internal override ShardScan Bind(MatchContext context, IDocuments documents, bool isOnlyPart)
    {
        (SearchIndex index, var part) = (context.Index, new PartWriter());
        FieldIndex[] fields = Array.ConvertAll(Index.Fields, index.IndexOf<FieldIndex>);
        part.Count(Index.TextFields.Sum(field => (long)index.IndexOf<TermIndex>(field).Vocabulary.Terms.Count));
        part.Count(fields.OfType<TermIndex>().Sum(field => field.Postings.Count));
        part.Count(fields.Where(field => field is not VectorIndex).Sum(field => field.Bytes));
        part.Count(fields.OfType<VectorIndex>().Sum(field => field.Bytes));
        part.Count(index.Bytes);
        foreach (Failures failures in index.Failures.Prepend(index.AllFailures))
        {
            part.Count(failures.Count);
            part.Count(failures.LastField);
            part.Bytes(failures.LastKey.Span);
        }

        return new CountScan(context, documents, part.ToArray());
    }

    private protected override void Merge(PartReader[] parts, IReplyWriter writer, WorkMeter meter)
    {
        long[] sizes = [.. Enumerable.Range(0, Sizes).Select(_ => parts.Sum(static part => part.Count()))];
        Failures[] failures = [.. Enumerable.Range(0, 1 + Index.Fields.Length).Select(_ => ReadFailures(parts))];
        long waiting = parts.Sum(static part => part.HasMore ? part.Count() : 0);
        bool hasStopWords = Index.StopWords != StopWords.English;
        writer.Map(Entries + (hasStopWords ? 1 : 0));
        WriteDefinition(writer);
        WriteSizes(sizes, waiting, writer);
        writer.Key("hash_indexing_failures"u8).Number(failures[0].Count);
        writer.Key("total_indexing_time"u8).Fraction(0);
        writer.Key("indexing"u8).Number(waiting > 0 ? 1 : 0);
        writer.Key("percent_indexed"u8).Fraction(waiting > 0 ? sizes[0] / (double)(sizes[0] + waiting) : 1);
        ZeroCounts(writer, "number_of_uses", "cleaning");
        writer.Key("gc_stats"u8).Map(7);
        Zeros(writer, "bytes_collected", "total_ms_run", "total_cycles", "average_cycle_time_ms", "last_run_time_ms");
        Zeros(writer, "gc_numeric_trees_missed", "gc_blocks_denied");
        writer.Key("cursor_stats"u8).Map(4);
        ZeroCounts(writer, "global_idle", "global_total", "index_capacity", "index_total");
        if (hasStopWords)
        {
            writer.Key("stopwords_list"u8).Array(Index.StopWords.Words.Length);
            foreach (byte[] word in Index.StopWords.Words) writer.Bulk(word);
        }

        writer.Key("dialect_stats"u8).Map(4);
        ZeroCounts(writer, "dialect_1", "dialect_2", "dialect_3", "dialect_4");
        writer.Key("Index Errors"u8).Map(4);
        WriteFailures(failures[0], writer);
        writer.Key("background indexing status"u8).Status("OK"u8);
        writer.Key("field statistics"u8).Array(Index.Fields.Length);
        foreach (Field field in Index.Fields)
        {
            writer.Map(3);
            WriteNames(field, writer);
            writer.Key("Index Errors"u8).Map(3);
            WriteFailures(failures[1 + field.Number], writer);
        }
    }

    private static void Zeros(IReplyWriter writer, params ReadOnlySpan<string> names)
    {
        foreach (string name in names) writer.Key(Encoding.ASCII.GetBytes(name)).Fraction(0);
    }

    private static void ZeroCounts(IReplyWriter writer, params ReadOnlySpan<string> names)
    {
        foreach (string name in names) writer.Key(Encoding.ASCII.GetBytes(name)).Number(0);
    }

    private static Failures ReadFailures(PartReader[] parts)
    {
        Failures sum = default;
        foreach (PartReader part in parts)
        {
            var next = new Failures(part.Count(), (int)part.Count(), part.Bytes());
            if (next.Count > 0) sum = next with { Count = sum.Count + next.Count };
        }

        return sum;
    }

    private static void WriteSizes(long[] sizes, long waiting, IReplyWriter writer)
    {
        (long documents, long terms, long postings) = (sizes[0] + waiting, sizes[1], sizes[2]);
        (long invertedBytes, long vectorBytes, long allBytes) = (sizes[3], sizes[4], sizes[5]);
        writer.Key("num_docs"u8).Number(documents);
        writer.Key("max_doc_id"u8).Number(documents);
        writer.Key("num_terms"u8).Number(terms);
        writer.Key("num_records"u8).Number(postings);
        writer.Key("inverted_sz_mb"u8).Fraction(invertedBytes / Megabyte);
        writer.Key("vector_index_sz_mb"u8).Fraction(vectorBytes / Megabyte);
        ZeroCounts(writer, "total_inverted_index_blocks");
        Zeros(writer, "offset_vectors_sz_mb");
        writer.Key("doc_table_size_mb"u8).Fraction((allBytes - invertedBytes - vectorBytes) / Megabyte);
        Zeros(writer, "sortable_values_size_mb", "key_table_size_mb", "tag_overhead_sz_mb", "text_overhead_sz_mb");
        writer.Key("total_index_memory_sz_mb"u8).Fraction(allBytes / Megabyte);
        Zeros(writer, "geoshapes_sz_mb");
        writer.Key("records_per_doc_avg"u8).Fraction(postings / Math.Max(1.0, documents));
        Zeros(writer, "bytes_per_record_avg", "offsets_per_term_avg", "offset_bits_per_record_avg");
    }

    private static void WriteNames(Field field, IReplyWriter writer)
    {
        writer.Key("identifier"u8).Name(field.Identifier);
        writer.Key("attribute"u8).Name(field.Name);
    }

    private static void WriteAttribute(Field field, IReplyWriter writer)
    {
        FieldFlags[] flags = Array.FindAll(Enum.GetValues<FieldFlags>(), field.Has);
        int pairs = field.Type switch
        {
            FieldType.Numeric or FieldType.Geo => 3,
            FieldType.Text or FieldType.Tag => 4,
            FieldType.Vector => field.Space!.Graph is null ? 7 : 9,
        };
        if (writer.IsResp3) writer.Map(pairs + 1);
        else writer.Array((2 * pairs) + flags.Length);
        WriteNames(field, writer);
        writer.Key("type"u8).Keyword(field.Type.ToString());
        if (field.Type == FieldType.Text) writer.Key("WEIGHT"u8).Fraction(field.Weight);
        if (field.Type == FieldType.Tag) writer.Key("SEPARATOR"u8).Name(field.Separator == 0 ? [] : [field.Separator]);
        if (field.Space is { } space)
        {
            writer.Key("algorithm"u8).Keyword(space.Graph is null ? "FLAT" : "HNSW");
            writer.Key("data_type"u8).Keyword(space.Element.ToString());
            writer.Key("dim"u8).Number(space.Dimensions);
            writer.Key("distance_metric"u8).Keyword(space.Metric.ToString());
        }

        if (field.Space?.Graph is { } graph)
        {
            writer.Key("M"u8).Number(graph.Links);
            writer.Key("ef_construction"u8).Number(graph.Candidates);
        }

        if (writer.IsResp3) writer.Key("flags"u8).Array(flags.Length);
        foreach (FieldFlags flag in flags) writer.Keyword(flag.ToString());
    }

    private void WriteDefinition(IReplyWriter writer)
    {
        writer.Key("index_name"u8).Name(Index.Name);
        writer.Key("index_options"u8).Array(Index.Options.Length);
        foreach (string option in Index.Options) writer.Keyword(option);
        writer.Key("index_definition"u8).Map(3);
        writer.Key("key_type"u8).Keyword(Index.IsOnJson ? "JSON" : "HASH");
        writer.Key("prefixes"u8).Array(Index.Prefixes.Count);
        foreach (byte[] prefix in Index.Prefixes) writer.Name(prefix);
        writer.Key("default_score"u8).Fraction(Index.Score);
        writer.Key("attributes"u8).Array(Index.Fields.Length);
        foreach (Field field in Index.Fields) WriteAttribute(field, writer);
    }

    private void WriteFailures(Failures failures, IReplyWriter writer)
    {
        Field field = Index.Fields[failures.LastField];
        string error = $"Invalid {field.Type.ToString().ToUpperInvariant()} value in field `{RefusedException.Show(field.Name)}`";
        writer.Key("indexing failures"u8).Number(failures.Count);
        writer.Key("last indexing error"u8).Status(failures.Count == 0 ? "N/A"u8 : Encoding.UTF8.GetBytes(error));
        writer.Key("last indexing error key"u8).Bulk(failures.Count == 0 ? "N/A"u8 : failures.LastKey.Span);
    }
}
