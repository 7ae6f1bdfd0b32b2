using System.Buffers.Binary;
using Gache.Search.Collections;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>The items that a reducer keeps for one group. Shards send them as they were added, so a merge adds them again.</summary>
internal abstract class Collected
{
    /// <summary>About the heap for an entry of a table.</summary>
    public const int EntryBytes = 48;

    public abstract int Count { get; }

    public static Collected For(Reducer reducer) => reducer.Kind switch
    {
        ReducerKind.Quantile or ReducerKind.Deviation => new CollectedNumbers(reducer),
        ReducerKind.FirstValue or ReducerKind.Sample => new FirstRows(reducer),
        _ => new DistinctValues(reducer),
    };

    /// <summary>Adds an encoded item. Returns by how many bytes the heap has grown.</summary>
    public abstract int Add(ReadOnlySpan<byte> item);

    public abstract void WriteItems(PartWriter part);

    public abstract Value Result();
}

/// <summary>Keeps each value once, for COUNT_DISTINCT and TOLIST.</summary>
internal sealed class DistinctValues(Reducer reducer) : Collected
{
    private readonly HashSet<byte[]> values = new(BytesComparer.Instance);

    public override int Count => values.Count;

    public override int Add(ReadOnlySpan<byte> item) =>
        values.GetAlternateLookup<ReadOnlySpan<byte>>().Add(item) ? EntryBytes + item.Length : 0;

    public override void WriteItems(PartWriter part)
    {
        foreach (byte[] value in values) part.Bytes(value);
    }

    /// <summary>Sorts a list, so that it does not depend on the order of shards or of their documents.</summary>
    public override Value Result() => reducer.Kind == ReducerKind.CountDistinct ? Value.Of(Count) : Value.OfList(values
        .Select(static value => Value.Read(new PartReader(value)))
        .Order(Comparer<Value>.Create(static (a, b) => Value.Compare(a, b, isDescending: false) is not 0 and int order
            ? order
            : a.Text.Span.SequenceCompareTo(b.Text.Span))));
}

/// <summary>Keeps all numbers, so that QUANTILE is exact, and STDDEV rounds alike on any number of shards.</summary>
internal sealed class CollectedNumbers(Reducer reducer) : Collected
{
    private readonly List<double> numbers = [];

    public override int Count => numbers.Count;

    public override int Add(ReadOnlySpan<byte> item)
    {
        numbers.Add(BinaryPrimitives.ReadDoubleLittleEndian(item));
        return 2 * sizeof(double); // a list doubles its capacity
    }

    public override void WriteItems(PartWriter part)
    {
        foreach (double number in numbers)
        {
            part.Count(sizeof(double));
            part.Number(number);
        }
    }

    public override Value Result()
    {
        numbers.Sort();
        if (reducer.Kind == ReducerKind.Quantile) return Value.Of(numbers[Math.Max(0, (int)Math.Ceiling(reducer.Share * Count) - 1)]);
        double mean = numbers.Average();
        return Value.Of(Count < 2 ? 0 : Math.Sqrt(numbers.Sum(number => (number - mean) * (number - mean)) / (Count - 1)));
    }
}

/// <summary>Keeps the values of the rows with the best ranks. An item has a rank, a value that breaks ties, and the row's value.</summary>
internal sealed class FirstRows(Reducer reducer) : Collected, IComparer<FirstRows.Item>
{
    private const int ItemBytes = 4 * EntryBytes;

    private readonly List<Item> best = [];

    public override int Count => best.Count;

    public override int Add(ReadOnlySpan<byte> item)
    {
        byte[] encoded = item.ToArray();
        var reader = new PartReader(encoded);
        var added = new Item(encoded, Value.Read(reader), Value.Read(reader), Value.Read(reader));
        int position = best.BinarySearch(added, this);
        best.Insert(position < 0 ? ~position : position, added);
        if (Count <= reducer.Size) return ItemBytes + encoded.Length;
        int droppedBytes = best[^1].Encoded.Length;
        best.RemoveAt(Count - 1);
        return encoded.Length - droppedBytes;
    }

    public int Compare(Item x, Item y) =>
        Value.Compare(x.Rank, y.Rank, reducer.IsDescending) is not 0 and int order ? order : Value.Compare(x.Tie, y.Tie, false);

    public override void WriteItems(PartWriter part) => best.ForEach(item => part.Bytes(item.Encoded));

    public override Value Result() =>
        reducer.Kind == ReducerKind.FirstValue ? best[0].Value : Value.OfList(best.Select(static item => item.Value));

    internal readonly record struct Item(byte[] Encoded, Value Rank, Value Tie, Value Value);
}
