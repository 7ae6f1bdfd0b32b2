using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Parsing;
using Gache.Search.Schema;

namespace Gache.Search.Matching;

/// <summary>Matches by the keys of a <see cref="RangeIndex"/>. The ranges cover all keys that it accepts.</summary>
internal abstract class RangeMatcher : Matcher
{
    private readonly int field;
    private readonly SortedPairs pairs;
    private readonly IEnumerable<(ulong Min, ulong Max)> ranges;

    protected RangeMatcher(MatchContext context, Field field, IEnumerable<(ulong Min, ulong Max)> ranges) : base(context)
    {
        this.field = field.Number;
        this.ranges = ranges;
        pairs = context.Index.IndexOf<RangeIndex>(field).Pairs;
        Cost = 0;
        foreach ((ulong min, ulong max) in ranges)
        {
            context.Meter.Spend(1);
            Cost += min > max ? 0 : pairs.Estimate(Pair.Below(min), Pair.Above(max));
        }
    }

    public override bool Matches(Record record)
    {
        ReadOnlySpan<ulong> keys = RangeIndex.KeysIn(record.Section(field));
        Context.Meter.Spend(keys.Length / 8);
        foreach (ulong key in keys)
        {
            if (Accepts(key)) return true;
        }

        return false;
    }

    public override IEnumerable<Pause> Collect(Candidates found)
    {
        foreach ((ulong min, ulong max) in ranges)
        {
            for (Pair? place = Pair.Below(min); place is not null;)
            {
                place = Add(pairs.After(place.Value, max), found.Ids);
                if (Context.Meter.IsDue) yield return default;
            }
        }
    }

    protected abstract bool Accepts(ulong key);

    /// <summary>Adds the matches among some pairs of a range. Returns the last pair, if any.</summary>
    private Pair? Add(ReadOnlySpan<Pair> some, IdSet ids)
    {
        bool acceptsAll = HasPostings;
        Context.Meter.Spend(2 + (acceptsAll ? some.Length / 16 : some.Length));
        foreach (Pair pair in some)
        {
            if (acceptsAll || Accepts(pair.Key)) ids.Add(pair.Id);
        }

        return some.IsEmpty ? null : some[^1];
    }
}

internal sealed class NumberMatcher(MatchContext context, NumberCondition range)
    : RangeMatcher(context, range.Field, [(range.Min, range.Max)])
{
    public override bool HasPostings => true;

    protected override bool Accepts(ulong key) => key >= range.Min && key <= range.Max;
}

internal sealed class CircleMatcher(MatchContext context, CircleCondition circle)
    : RangeMatcher(context, circle.Field, circle.Center.Cover(circle.Meters))
{
    protected override bool Accepts(ulong key) => circle.Center.MetersTo(GeoPoint.FromKey(key)) <= circle.Meters;
}

internal sealed class MissingMatcher(MatchContext context, Field field) : Matcher(context)
{
    public override bool Matches(Record record) => record.Section(field.Number).IsEmpty;
}

/// <summary>Matches the documents that the shard does not hide.</summary>
internal sealed class VisibleMatcher(MatchContext context, IDocuments documents) : Matcher(context)
{
    public override bool Matches(Record record) => !documents.IsHidden(record.Key.Span);
}

internal sealed class KeysMatcher : Matcher
{
    private readonly HashSet<int> ids = [];

    public KeysMatcher(MatchContext context, byte[][] keys) : base(context)
    {
        foreach (byte[] key in keys)
        {
            context.Meter.Spend(1);
            if (context.Index.IdOf(key) is >= 0 and int id) ids.Add(id);
        }

        Cost = ids.Count;
    }

    public override bool Matches(Record record) => ids.Contains(Context.Index.IdOf(record.Key.Span));

    public override IEnumerable<Pause> Collect(Candidates found)
    {
        foreach (int id in ids) found.Ids.Add(id);
        return [];
    }
}
