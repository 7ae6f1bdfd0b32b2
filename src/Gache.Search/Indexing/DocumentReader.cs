using System.Runtime.InteropServices;
using Gache.Json;
using Gache.Search.Collections;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>The values of one field: texts, keys of numbers or places, or stored vectors. A JSON null is present without a value.</summary>
internal readonly ref struct FieldValues(ReadOnlySpan<byte> bytes, ReadOnlySpan<Range> ranges, ulong hash)
{
    private readonly ReadOnlySpan<byte> bytes = bytes;
    private readonly ReadOnlySpan<Range> ranges = ranges;

    public bool IsPresent { get; } = true;

    public int Count => ranges.Length;

    public int Bytes => ranges.IsEmpty ? 0 : ranges[^1].End.Value - ranges[0].Start.Value;

    /// <summary>Gets a hash of all texts or tags.</summary>
    public ulong Hash { get; } = hash;

    public ReadOnlySpan<byte> this[int number] => bytes[ranges[number]];
}

/// <summary>Reads and checks all fields of a document before the index changes, so that an update cannot fail halfway.</summary>
internal sealed class DocumentReader(IndexDefinition definition)
{
    /// <summary>Paths that overlap can read the same value many times.</summary>
    private const int MaxValueBytes = 64 * 1024 * 1024;

    private const int WorkOfValue = 1_024;
    private const int WorkOfCopiedByte = 2;
    private const int WorkOfNumberByte = 24;

    private readonly Scratch<byte> bytes = new();
    private readonly Scratch<Range> values = new();
    private readonly Range?[] fields = new Range?[definition.Fields.Length];
    private readonly ulong[] hashes = new ulong[definition.Fields.Length];
    private readonly PathFinder finder = new();

    /// <summary>Gets or sets the work that reading and indexing may still take. If it is negative, the last read does not count.</summary>
    public long WorkLeft
    {
        get => finder.WorkLeft;
        set => finder.WorkLeft = value;
    }

    /// <summary>Reads the current document. Returns the first field whose value does not fit, or null.</summary>
    public Field? Read(IDocuments documents)
    {
        ReadOnlySpan<byte> json = definition.IsOnJson ? documents.Json : default;
        JsonMatch member = default;
        WorkLeft -= json.Length; // for the pass over the members
        foreach (Field field in definition.Fields)
        {
            int first = values.Length;
            bool isPresent;
            hashes[field.Number] = 0;
            if (field.Has(FieldFlags.NoIndex) && !field.Has(FieldFlags.Sortable)) continue;
            if (field.Path is null)
            {
                isPresent = documents.TryGetField(field.Identifier, out ReadOnlySpan<byte> value);
                if (isPresent && !TryAdd(field, value)) return field;
            }
            else if (field.Path.TryFindMemberAfter(json, ref member))
            {
                if (!TryAdd(field, json, [member])) return field;
                isPresent = true;
            }
            else
            {
                if (!finder.TryFind(field.Path, json, out ReadOnlySpan<JsonMatch> matches) || !TryAdd(field, json, matches)) return field;
                isPresent = !matches.IsEmpty;
            }

            fields[field.Number] = isPresent ? first..values.Length : null;
        }

        return null;
    }

    public FieldValues ValuesOf(int field) =>
        fields[field] is { } range ? new FieldValues(bytes.Span, values.Span[range], hashes[field]) : default;

    public void Clear()
    {
        bytes.Clear();
        values.Clear();
    }

    private bool TryAdd(Field field, ReadOnlySpan<byte> json, ReadOnlySpan<JsonMatch> matches)
    {
        if (matches.Length == 1)
        {
            ReadOnlySpan<byte> value = matches[0].In(json);
            JsonKind kind = JsonText.KindOf(value);
            if (kind == JsonKind.Boolean && field.Type == FieldType.Tag) return TryAdd(field, value);
            if (kind == JsonKind.List && field.Type != FieldType.Vector)
            {
                for (var items = new JsonChildren(value); items.MoveNext();)
                {
                    if (!TryAddJson(field, items.Value)) return false;
                }

                return true;
            }
        }

        foreach (JsonMatch match in matches)
        {
            if (!TryAddJson(field, match.In(json))) return false;
        }

        return true;
    }

    private bool TryAddJson(Field field, ReadOnlySpan<byte> value)
    {
        JsonKind kind = JsonText.KindOf(value);
        if (kind == JsonKind.Null) return true;
        if (bytes.Length > MaxValueBytes) return false;
        if (field.Space is { } space) return TrySpend(value, WorkOfNumberByte) && space.TryFromJson(value, Append(space.StoredBytes));
        if (field.Type == FieldType.Numeric) return kind is JsonKind.Whole or JsonKind.Fraction && TryAdd(field, value);
        return kind == JsonKind.Text && TryAdd(field, JsonText.StringOf(value));
    }

    private bool TryAdd(Field field, ReadOnlySpan<byte> value)
    {
        if (value.Length > MaxValueBytes - bytes.Length) return false;
        if (!TrySpend(value, field.Type is FieldType.Numeric or FieldType.Geo ? WorkOfNumberByte : WorkOfCopiedByte)) return false;
        switch (field.Type)
        {
            case FieldType.Numeric when Numbers.TryParse(value, out double number):
                MemoryMarshal.Write(Append(sizeof(ulong)), Numbers.ToKey(number));
                return true;
            case FieldType.Geo when GeoPoint.TryParse(value, out GeoPoint point):
                MemoryMarshal.Write(Append(sizeof(ulong)), point.ToKey());
                return true;
            case FieldType.Vector when value.Length == field.Space!.BlobBytes:
                field.Space.FromBlob(value, Append(field.Space.StoredBytes));
                return true;
            case FieldType.Text or FieldType.Tag:
                value.CopyTo(Append(value.Length));
                hashes[field.Number] = BytesComparer.Hash(value, hashes[field.Number]);
                return true;
            default:
                return false;
        }
    }

    private bool TrySpend(ReadOnlySpan<byte> value, long workOfByte) => (WorkLeft -= WorkOfValue + (workOfByte * value.Length)) >= 0;

    private Span<byte> Append(int length)
    {
        values.Add(new Range(bytes.Length, bytes.Length + length));
        return bytes.Extend(length);
    }
}
