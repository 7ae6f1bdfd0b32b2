using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Parsing;
using Gache.Search.Schema;

namespace Gache.Search.Results;

/// <summary>Runs FT.TAGVALS, which lists the distinct tags of a field.</summary>
internal sealed class TagValuesQuery(IndexDefinition definition, Field field) : IndexQuery(definition)
{
    private const int BytesOfTag = 24;

    internal override ShardScan Bind(MatchContext context, IDocuments documents, bool isOnlyPart) => new TagScan(context, documents, field);

    private protected override void Merge(PartReader[] parts, IReplyWriter writer, WorkMeter meter)
    {
        var tags = new Top(int.MaxValue);
        foreach (PartReader part in parts)
        {
            for (int remaining = part.Length(); remaining > 0; remaining--)
            {
                long before = tags.Bytes;
                tags.Add(part.Bytes().Span, []);
                meter.Hold(tags.Bytes - before);
                meter.Spend(4);
            }
        }

        // Several shards may have the same tag.
        IEnumerable<int> distinct =
            Enumerable.Range(0, tags.Count).Where(at => at == 0 || !tags.KeyAt(at).SequenceEqual(tags.KeyAt(at - 1)));
        while (tags.Count > 0) tags.TakeLast();
        writer.Set(distinct.Count());
        foreach (int at in distinct) writer.Bulk(tags.KeyAt(at));
    }

    private sealed class TagScan(MatchContext context, IDocuments documents, Field field)
        : ShardScan(context, Condition.Everything, documents)
    {
        private readonly TermIndex tags = context.Index.IndexOf<TermIndex>(field);
        private readonly bool hidesKeys = documents.HidesKeys;

        /// <summary>A term that an unsettled document has still has its id of the start.</summary>
        private readonly IdSet taken = new();
        private readonly Blobs blobs = new();
        private readonly Pool<Blob> names = new();

        public override IEnumerable<Pause> Read() => hidesKeys ? Filter.Collect(Found).Concat(VisitFound()) : ReadTerms();

        public override void Write(PartWriter part)
        {
            part.Count(names.Count);
            for (int i = 0; i < names.Count; i++) part.Bytes(blobs[names[i]]);
        }

        protected override bool Take(int id)
        {
            foreach (int term in TermIndex.SequenceIn(Context.Index.RecordOf(id).Section(field.Number))) TakeTerm(term);
            return true;
        }

        private IEnumerable<Pause> ReadTerms()
        {
            NameTable terms = tags.Vocabulary.Terms;
            for (int term = terms.IdLimit - 1; term >= 0; term--)
            {
                Context.Meter.Spend(1);
                if (terms.Has(term) && !taken.Has(term) && !tags.Postings.All(term, IsSettled)) TakeTerm(term);
                if (Context.Meter.IsDue) yield return default;
            }
        }

        private void TakeTerm(int term)
        {
            if (!taken.Add(term)) return;
            ReadOnlySpan<byte> name = tags.Vocabulary.Terms.NameOf(term);
            names.Add(blobs.Add(name));
            Limits.Check(names.Count, Limits.Rows, "results");
            Context.Meter.SpendOnBytes(name.Length);
            Context.Meter.Hold(BytesOfTag + (3L * name.Length));
        }
    }
}
