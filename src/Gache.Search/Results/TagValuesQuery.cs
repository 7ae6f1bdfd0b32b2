using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Schema;

namespace Gache.Search.Results;

/// <summary>Runs FT.TAGVALS, which lists the distinct tags of a field.</summary>
internal sealed class TagValuesQuery(IndexDefinition definition, Field field) : IndexQuery(definition)
{
    private protected override void Run(SearchIndex index, IDocuments documents, VectorScan? scan, bool isOnlyPart, PartWriter part)
    {
        var meter = new WorkMeter(documents.Spend);
        TermIndex terms = index.IndexOf<TermIndex>(field);
        NameTable tags = terms.Vocabulary.Terms;
        Limits.Check(tags.Count, Limits.Rows, "results");
        List<int> visible = [];
        for (int tag = 0; tag < tags.IdLimit; tag++)
        {
            meter.Spend(1);
            if (tags.Has(tag) && (!documents.HidesKeys || IsVisible(tag))) visible.Add(tag);
        }

        part.Count(visible.Count);
        foreach (int tag in visible) part.Bytes(tags.NameOf(tag));

        bool IsVisible(int tag)
        {
            List<int> ids = [];
            terms.Collect(tag, ids, meter);
            return ids.Exists(id => !documents.IsHidden(index.KeyOf(id)));
        }
    }

    private protected override void Merge(PartReader[] parts, IReplyWriter writer)
    {
        var tags = new SortedSet<byte[]>(parts.SelectMany(part => part.List(() => part.Bytes().ToArray())), BytesComparer.Instance);
        writer.Set(tags.Count);
        foreach (byte[] tag in tags) writer.Bulk(tag);
    }
}
