using Gache.Search.Collections;
using Gache.Search.Schema;

namespace Gache.Search.Parsing;

/// <summary>The texts that a HIGHLIGHT puts around each match.</summary>
internal sealed record Highlight(byte[] Open, byte[] Close);

/// <summary>A SUMMARIZE: the most fragments, about the words of each, and the text that follows each.</summary>
internal sealed record Summary(int Fragments, int Words, byte[] Separator);

/// <summary>The HIGHLIGHT and SUMMARIZE options of a search. The empty name stands for all fields. Only the parser changes it.</summary>
internal sealed class Markup(IndexDefinition index)
{
    /// <summary>A larger FRAGS or LEN means the same as this one, whose square still fits a long.</summary>
    private const int MaxCount = Limits.PartBytes;

    private readonly Dictionary<byte[], Highlight> highlights = new(BytesComparer.Instance);
    private readonly Dictionary<byte[], Summary> summaries = new(BytesComparer.Instance);
    private bool changesOnlyNamedFields;

    public void ReadHighlight(ArgumentReader reader)
    {
        const string Option = "HIGHLIGHT";
        byte[][] names = ReadFields(reader, Option);
        var highlight = new Highlight([.. "<b>"u8], [.. "</b>"u8]);
        while (reader.Take("TAGS")) highlight = new Highlight(ReadText(reader, Option), ReadText(reader, Option));
        foreach (byte[] name in names) highlights[name] = highlight;
    }

    public void ReadSummarize(ArgumentReader reader)
    {
        const string Option = "SUMMARIZE";
        byte[][] names = ReadFields(reader, Option);
        var summary = new Summary(Fragments: 3, Words: 20, [.. "... "u8]);
        while (true)
        {
            if (reader.Take("FRAGS")) summary = summary with { Fragments = (int)Math.Min(reader.Count(Option), MaxCount) };
            else if (reader.Take("LEN")) summary = summary with { Words = (int)Math.Min(reader.Count(Option), MaxCount) };
            else if (reader.Take("SEPARATOR")) summary = summary with { Separator = ReadText(reader, Option) };
            else break;
        }

        foreach (byte[] name in names) summaries[name] = summary;
    }

    /// <summary>Refuses unknown fields, a reply that has only JSON, which tags would break, and an index without highlights.</summary>
    public Markup CheckedFor(Plan plan, bool hasReturn)
    {
        if (Array.Find(index.Options, option => option is "NOHL" or "NOOFFSETS") is { } off)
        {
            throw new RefusedException($"Cannot use HIGHLIGHT/SUMMARIZE because {off} was specified at index level");
        }

        if (index.IsOnJson && (!hasReturn || plan.ShowsAllMatches))
        {
            throw new RefusedException("HIGHLIGHT/SUMMARIZE on JSON indexes requires RETURN with explicit field names, and DIALECT 1 or 2");
        }

        // A RETURN may leave out a named field, or give a field another name.
        HashSet<byte[]> identifiers = index.Fields.Select(static field => field.Identifier).ToHashSet(BytesComparer.Instance);
        foreach (byte[] name in highlights.Keys.Concat(summaries.Keys).Where(name => name.Length > 0 && !IsInSchema(name)))
        {
            if (!hasReturn) throw new RefusedException($"No such property `{RefusedException.Show(name)}`");
            if (plan.First.Find(name) is >= 0 and int returned && !IsInSchema(plan.First.Columns[returned].Identifier))
            {
                throw new RefusedException($"Property `{RefusedException.Show(name)}` is not in schema");
            }
        }

        // As in RediSearch, the FIELDS of one option also restrict the other, unless there is a RETURN.
        changesOnlyNamedFields = !hasReturn && highlights.Keys.Concat(summaries.Keys).Any(name => name.Length > 0);
        return this;

        bool IsInSchema(byte[] name) => index.FieldNamed(name) is not null || identifiers.Contains(name);
    }

    /// <summary>Returns the options for a field, which the reply shows under a name.</summary>
    public (Highlight? Highlight, Summary? Summary) Of(byte[] name, Field field)
    {
        Highlight? highlight = highlights.GetValueOrDefault(name) ?? highlights.GetValueOrDefault(field.Name);
        Summary? summary = summaries.GetValueOrDefault(name) ?? summaries.GetValueOrDefault(field.Name);
        if (changesOnlyNamedFields && highlight is null && summary is null) return default;
        return (highlight ?? highlights.GetValueOrDefault([]), summary ?? summaries.GetValueOrDefault([]));
    }

    private static byte[][] ReadFields(ArgumentReader reader, string option) =>
        reader.Take("FIELDS") && reader.List(option) is { Length: > 0 } names ? names : [[]];

    private static byte[] ReadText(ArgumentReader reader, string option)
    {
        byte[] text = reader.Next(option);
        Limits.Check(text.Length, Limits.MarkupBytes, "bytes in a tag or separator");
        return text;
    }
}
