using System.Runtime.InteropServices;
using Gache.Json;
using Gache.Search.Collections;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>Reads and checks all fields of a document before the index changes, so that an update cannot fail halfway.</summary>
internal sealed class DocumentReader
{
    /// <summary>Paths that overlap can read the same value many times.</summary>
    private const int MaxValueBytes = 64 * 1024 * 1024;

    private const int WorkOfValue = 1_024;
    private const int WorkOfCopiedByte = 2;
    private const int WorkOfNumberByte = 24;

    private readonly IndexDefinition definition;
    private readonly Scratch<byte> bytes = new();
    private readonly Scratch<(int Start, int Length)> places = new();
    private readonly FieldValues[] fields;
    private readonly PathFinder finder = new();

    public DocumentReader(IndexDefinition definition)
    {
        this.definition = definition;
        fields = Array.ConvertAll(definition.Fields, _ => new FieldValues(bytes, places));
    }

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
            if (field.Has(FieldFlags.NoIndex) && !field.Has(FieldFlags.Sortable)) continue;
            FieldValues values = fields[field.Number];
            values.Reset();
            if (field.Path is null)
            {
                values.IsPresent = documents.TryGetField(field.Identifier, out ReadOnlySpan<byte> value);
                if (values.IsPresent && !TryAdd(field, value)) return field;
            }
            else if (field.Path.TryFindMemberAfter(json, ref member))
            {
                if (!TryAddOnlyMatch(field, member.In(json))) return field;
                values.IsPresent = true;
            }
            else
            {
                if (!finder.TryFind(field.Path, json, out ReadOnlySpan<JsonMatch> matches) || !TryAdd(field, json, matches)) return field;
                values.IsPresent = !matches.IsEmpty;
            }
        }

        return null;
    }

    public FieldValues ValuesOf(int field) => fields[field];

    public void Clear()
    {
        bytes.Clear();
        places.Clear();
    }

    private bool TryAdd(Field field, ReadOnlySpan<byte> json, ReadOnlySpan<JsonMatch> matches)
    {
        if (matches.Length == 1) return TryAddOnlyMatch(field, matches[0].In(json));
        foreach (JsonMatch match in matches)
        {
            if (!TryAddJson(field, match.In(json))) return false;
        }

        return true;
    }

    private bool TryAddOnlyMatch(Field field, ReadOnlySpan<byte> value)
    {
        if (value[0] == '"' || JsonText.IsNumber(value)) return TryAddJson(field, value);
        JsonKind kind = JsonText.KindOf(value);
        if (kind == JsonKind.Boolean && field.Type == FieldType.Tag) return TryAdd(field, value);
        if (kind != JsonKind.List || field.Type == FieldType.Vector) return TryAddJson(field, value);
        for (var items = new JsonChildren(value); items.MoveNext();)
        {
            if (!TryAddJson(field, items.Value)) return false;
        }

        return true;
    }

    private bool TryAddJson(Field field, ReadOnlySpan<byte> value)
    {
        if (field.Type == FieldType.Numeric && JsonText.IsNumber(value)) return TryAdd(field, value);
        JsonKind kind = JsonText.KindOf(value);
        if (kind == JsonKind.Null) return true;
        if (bytes.Length > MaxValueBytes || field.Type == FieldType.Numeric) return false;
        if (field.Space is { } space)
            return TrySpend(value, WorkOfNumberByte) && space.TryFromJson(value, fields[field.Number].Append(space.StoredBytes));
        return kind == JsonKind.Text && TryAdd(field, JsonText.StringOf(value));
    }

    private bool TryAdd(Field field, ReadOnlySpan<byte> value)
    {
        if (value.Length > MaxValueBytes - bytes.Length) return false;
        if (!TrySpend(value, field.Type is FieldType.Numeric or FieldType.Geo ? WorkOfNumberByte : WorkOfCopiedByte)) return false;
        FieldValues values = fields[field.Number];
        switch (field.Type)
        {
            case FieldType.Numeric when Numbers.TryParse(value, out double number):
                MemoryMarshal.Write(values.Append(sizeof(ulong)), Numbers.ToKey(number));
                return true;
            case FieldType.Geo when GeoPoint.TryParse(value, out GeoPoint point):
                MemoryMarshal.Write(values.Append(sizeof(ulong)), point.ToKey());
                return true;
            case FieldType.Vector when value.Length == field.Space!.BlobBytes:
                field.Space.FromBlob(value, values.Append(field.Space.StoredBytes));
                return true;
            case FieldType.Text or FieldType.Tag:
                values.AppendText(value);
                return true;
            default:
                return false;
        }
    }

    private bool TrySpend(ReadOnlySpan<byte> value, long workOfByte) => (WorkLeft -= WorkOfValue + (workOfByte * value.Length)) >= 0;
}
