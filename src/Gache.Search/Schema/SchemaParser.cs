using Gache.Json;
using Gache.Search.Text;

namespace Gache.Search.Schema;

/// <summary>Parses FT.CREATE. Stored catalogs hold such commands, so it must accept whatever a released version accepted.</summary>
internal static class SchemaParser
{
    public static IndexDefinition Parse(IReadOnlyList<byte[]> args)
    {
        var reader = new ArgumentReader(args, 2);
        bool isOnJson = false;
        byte[][] prefixes = [];
        double score = 1;
        StopWords stopWords = StopWords.English;
        List<string> options = [];
        while (!reader.Take("SCHEMA"))
        {
            if (!reader.HasMore) throw new RefusedException("No schema found");
            string option = reader.Keyword("FT.CREATE");
            switch (option)
            {
                case "ON":
                    isOnJson = reader.Take("JSON");
                    if (!isOnJson && !reader.Take("HASH")) throw new RefusedException("Invalid rule type: use ON HASH or ON JSON");
                    break;
                case "PREFIX":
                    prefixes = reader.List(option);
                    break;
                case "SCORE":
                    score = reader.Number(option);
                    if (score is < 0 or > 1) throw new RefusedException("Invalid score");
                    break;
                case "STOPWORDS":
                    stopWords = new StopWords(reader.List(option));
                    break;
                case "LANGUAGE":
                    reader.Language();
                    break;
                // These save memory in RediSearch, at the price of features. A record needs its words anyway, so queries lose nothing.
                case "NOHL" or "MAXTEXTFIELDS" or "NOOFFSETS" or "NOFIELDS" or "NOFREQS":
                    options.Add(option);
                    break;
                case "SKIPINITIALSCAN":
                    throw NoInitialScan();
                case "FILTER":
                    throw RefusedException.Unsupported("expressions (FILTER): choose the keys by PREFIX");
                case "TEMPORARY" or "LANGUAGE_FIELD" or "SCORE_FIELD" or "PAYLOAD_FIELD":
                    throw RefusedException.Unsupported($"{option} in FT.CREATE");
                default:
                    throw reader.Unknown();
            }
        }

        return new IndexDefinition(args, isOnJson, prefixes.Length == 0 ? [[]] : prefixes, ReadFields(reader, isOnJson))
        {
            Score = score,
            StopWords = stopWords,
            Options = [.. options.Distinct()],
        };
    }

    /// <summary>Returns a definition that also has the fields of an FT.ALTER.</summary>
    public static IndexDefinition Alter(IndexDefinition index, IReadOnlyList<byte[]> args)
    {
        var reader = new ArgumentReader(args, 2);
        if (reader.Take("SKIPINITIALSCAN")) throw NoInitialScan();
        if (!reader.Take("SCHEMA")) throw new RefusedException("ALTER must be followed by SCHEMA");
        if (!reader.Take("ADD")) throw new RefusedException("Unknown action passed to ALTER SCHEMA");
        byte[][] added = [.. args.Skip(reader.Position)];

        // The new fields must be valid alone. Otherwise they could add options to the last old field.
        ReadFields(reader, index.IsOnJson);
        return Parse([.. index.Arguments, .. added]);
    }

    private static RefusedException NoInitialScan() => RefusedException.Unsupported("SKIPINITIALSCAN: an index always has all its keys");

    private static Field[] ReadFields(ArgumentReader reader, bool isOnJson)
    {
        if (!reader.HasMore) throw new RefusedException("Fields arguments are missing");
        List<Field> fields = [];
        while (reader.HasMore)
        {
            byte[] identifier = reader.Next("SCHEMA");
            byte[] name = reader.Take("AS") ? reader.Next("AS") : identifier;
            string shown = RefusedException.Show(name);
            if (fields.Exists(field => field.Name.SequenceEqual(name))) throw new RefusedException($"Duplicate field in schema - {shown}");
            JsonPath? path = isOnJson ? JsonPath.ParseForSearch(identifier) : null;
            if (isOnJson && path is null)
            {
                throw new RefusedException($"Invalid JSONPath '{RefusedException.Show(identifier)}' in attribute '{shown}'");
            }

            if (!reader.HasMore) throw new RefusedException($"Field `{shown}` does not have a type");
            if (reader.Take("GEOSHAPE")) throw RefusedException.Unsupported("GEOSHAPE fields");
            FieldType type = Take<FieldType>(reader) ?? throw new RefusedException($"Invalid field type for field `{shown}`");
            fields.Add(ReadOptions(reader, new Field(fields.Count, name, identifier, path, type)));
            Limits.Check(fields.Count, Limits.Fields, "fields");
        }

        return [.. fields];
    }

    private static Field ReadOptions(ArgumentReader reader, Field field)
    {
        bool isText = field.Type == FieldType.Text;
        bool isTag = field.Type == FieldType.Tag;
        FieldFlags flags = FieldFlags.None;
        if (isTag && field.Path is null) field = field with { Separator = (byte)',' };
        if (field.Type == FieldType.Vector) field = field with { Space = ReadSpace(reader) };
        while (true)
        {
            if (reader.Take("INDEXMISSING")) flags |= FieldFlags.IndexMissing;
            else if (field.Type == FieldType.Vector) break;
            else if (reader.Take("SORTABLE")) flags |= reader.Take("UNF") ? FieldFlags.Sortable | FieldFlags.Unf : FieldFlags.Sortable;
            else if (reader.Take("NOINDEX")) flags |= FieldFlags.NoIndex;
            else if (!isText && !isTag) break;
            else if (reader.Take("INDEXEMPTY")) flags |= FieldFlags.IndexEmpty;
            else if (reader.Take("WITHSUFFIXTRIE")) flags |= FieldFlags.WithSuffixTrie;
            else if (isText && reader.Take("NOSTEM")) flags |= FieldFlags.NoStem;
            else if (isTag && reader.Take("CASESENSITIVE")) flags |= FieldFlags.CaseSensitive;
            else if (SeesField(reader)) break;
            else if (isText && reader.Take("WEIGHT")) field = field with { Weight = ReadWeight(reader) };
            else if (isTag && reader.Take("SEPARATOR")) field = field with { Separator = ReadSeparator(reader) };
            else if (reader.Take("PHONETIC")) throw RefusedException.Unsupported("phonetic matches (PHONETIC)");
            else break;
        }

        if (flags.HasFlag(FieldFlags.NoIndex | FieldFlags.IndexMissing))
        {
            throw new RefusedException("Field cannot be defined with both `NOINDEX` and `INDEXMISSING`");
        }

        bool sortsUnchanged = field.Path is not null || field.Type == FieldType.Numeric || flags.HasFlag(FieldFlags.CaseSensitive);
        if (sortsUnchanged && flags.HasFlag(FieldFlags.Sortable)) flags |= FieldFlags.Unf;
        return field with { Flags = flags };
    }

    /// <summary>Tells a field that is named "weight" from the option.</summary>
    private static bool SeesField(ArgumentReader reader) =>
        reader.Sees("AS", ahead: 1) || Enum.GetNames<FieldType>().Any(type => reader.Sees(type, ahead: 1));

    private static double ReadWeight(ArgumentReader reader) => reader.Number("WEIGHT") is >= 0 and <= float.MaxValue and double weight
        ? weight
        : throw new RefusedException("Bad arguments for WEIGHT: Value is outside acceptable bounds");

    private static byte ReadSeparator(ArgumentReader reader) =>
        reader.Next("SEPARATOR") is [byte separator] ? separator : throw new RefusedException("Tag separator must be a single character");

    private static VectorSpace ReadSpace(ArgumentReader schema)
    {
        string algorithm = schema.Keyword("vector similarity algorithm");
        if (algorithm is not ("FLAT" or "HNSW")) throw RefusedException.Unsupported($"the vector algorithm {algorithm}: use FLAT or HNSW");
        var reader = new ArgumentReader(schema.List("vector similarity number of parameters"));
        GraphOptions? graph = algorithm == "HNSW" ? new GraphOptions(16, 200) : null;
        ElementType? element = null;
        Metric? metric = null;
        int? dimensions = null;
        while (reader.HasMore)
        {
            string option = reader.Keyword(algorithm);
            switch (option)
            {
                case "TYPE" when reader.Sees("INT8") || reader.Sees("UINT8"):
                    throw RefusedException.Unsupported($"quantized vectors ({reader.Keyword(option)}): use FLOAT32");
                case "TYPE":
                    element = Take<ElementType>(reader) ?? throw Bad(option);
                    break;
                case "DISTANCE_METRIC":
                    metric = Take<Metric>(reader) ?? throw Bad(option);
                    break;
                case "DIM":
                    long count = reader.Count(option);
                    Limits.Check(count, Limits.Dimensions, "dimensions");
                    dimensions = count > 0 ? (int)count : throw Bad(option);
                    break;
                case "M" when graph is not null:
                    graph = graph with { Links = reader.Count(option) };
                    break;
                case "EF_CONSTRUCTION" when graph is not null:
                    graph = graph with { Candidates = reader.Count(option) };
                    break;
                case "EF_RUNTIME" or "EPSILON" when graph is not null:
                case "INITIAL_CAP" or "BLOCK_SIZE":
                    reader.Number(option);
                    break;
                default:
                    throw Bad(option);
            }
        }

        return new VectorSpace(
            element ?? throw Missing("TYPE"), dimensions ?? throw Missing("DIM"), metric ?? throw Missing("DISTANCE_METRIC"), graph);

        RefusedException Bad(string option) => new($"Bad arguments for vector similarity {algorithm} index: {option}");

        RefusedException Missing(string option) =>
            new($"Missing mandatory parameter: cannot create {algorithm} index without specifying {option} argument");
    }

    private static T? Take<T>(ArgumentReader reader) where T : struct, Enum
    {
        foreach (T value in Enum.GetValues<T>())
        {
            if (reader.Take(value.ToString())) return value;
        }

        return null;
    }
}
