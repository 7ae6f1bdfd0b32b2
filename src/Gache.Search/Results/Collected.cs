using System.Buffers.Binary;
using Gache.Search.Collections;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>The items of one group in a <see cref="Collected"/>. Each item has the id of the next one.</summary>
internal record struct Chain(int First, int Count);

/// <summary>The items that one reducer keeps for all groups. Shards send them as they were added, so a merge adds them again.</summary>
/// <remarks>Neither a group nor an item is an object, because the garbage collector would stop the node to copy them (P18).</remarks>
internal abstract class Collected
{
    /// <summary>Returns null for a reducer that keeps only a total.</summary>
    public static Collected? For(Reducer reducer) => reducer.Kind switch
    {
        ReducerKind.Quantile or ReducerKind.Deviation => new CollectedNumbers(reducer),
        ReducerKind.FirstValue or ReducerKind.Sample => new FirstRows(reducer),
        ReducerKind.CountDistinct or ReducerKind.List => new DistinctValues(reducer),
        _ => null,
    };

    /// <summary>Adds an encoded item to a group. Returns by about how many bytes the heap has grown.</summary>
    public abstract int Add(int group, ref Chain chain, ReadOnlySpan<byte> item);

    /// <summary>Writes the number of a group's items, and then the items.</summary>
    public abstract void Write(ref Chain chain, PartWriter part);

    /// <summary>Returns the result of a group that has items.</summary>
    public abstract Value Result(ref Chain chain);
}

/// <summary>Keeps each value of a group once, for COUNT_DISTINCT and TOLIST.</summary>
internal sealed class DistinctValues(Reducer reducer) : Collected
{
    private const int EntryBytes = 48;

    /// <summary>A name is a group's number and a value. The head of its entry is the group's next item.</summary>
    private readonly NameTable items = new();
    private readonly PartWriter name = new();
    private readonly PartReader reader = new(default);

    public override int Add(int group, ref Chain chain, ReadOnlySpan<byte> item)
    {
        name.Clear();
        BinaryPrimitives.WriteInt32LittleEndian(name.Extend(sizeof(int)), group);
        name.Raw(item);
        if (items.Find(name.Written) >= 0) return 0;
        int id = items.Add(name.Written);
        items[id].Head = chain.First;
        chain = new Chain(id, chain.Count + 1);
        return EntryBytes + item.Length;
    }

    public override void Write(ref Chain chain, PartWriter part)
    {
        part.Count(chain.Count);
        for (int i = 0, id = chain.First; i < chain.Count; i++, id = items[id].Head) part.Bytes(ItemOf(id).Span);
    }

    /// <summary>Sorts a list, so that it does not depend on the order of shards or of their documents.</summary>
    public override Value Result(ref Chain chain)
    {
        if (reducer.Kind == ReducerKind.CountDistinct) return Value.Of(chain.Count);
        var values = new Value[chain.Count];
        for (int i = 0, id = chain.First; i < values.Length; i++, id = items[id].Head) values[i] = Value.Read(reader.Reset(ItemOf(id)));
        Array.Sort(values, static (a, b) =>
            Value.Compare(a, b, isDescending: false) is not 0 and int order ? order : a.Text.Span.SequenceCompareTo(b.Text.Span));
        return Value.OfList(values);
    }

    private ReadOnlyMemory<byte> ItemOf(int id) => items.ContentOf(items[id]).AsMemory()[sizeof(int)..items[id].NameLength];
}

/// <summary>Keeps all numbers, so that QUANTILE is exact, and STDDEV rounds alike on any number of shards.</summary>
internal sealed class CollectedNumbers(Reducer reducer) : Collected
{
    private readonly Pool<(double Number, int Next)> items = new();

    public override int Add(int group, ref Chain chain, ReadOnlySpan<byte> item)
    {
        chain = new Chain(items.Add((BinaryPrimitives.ReadDoubleLittleEndian(item), chain.First)), chain.Count + 1);
        return 2 * sizeof(double);
    }

    public override void Write(ref Chain chain, PartWriter part)
    {
        part.Count(chain.Count);
        for (int i = 0, id = chain.First; i < chain.Count; i++, id = items[id].Next)
        {
            part.Count(sizeof(double));
            part.Number(items[id].Number);
        }
    }

    public override Value Result(ref Chain chain)
    {
        int count = chain.Count;
        double[] numbers = new double[count];
        for (int i = 0, id = chain.First; i < count; i++, id = items[id].Next) numbers[i] = items[id].Number;
        Array.Sort(numbers);
        if (reducer.Kind == ReducerKind.Quantile) return Value.Of(numbers[Math.Max(0, (int)Math.Ceiling(reducer.Share * count) - 1)]);
        double mean = numbers.Average();
        return Value.Of(count < 2 ? 0 : Math.Sqrt(numbers.Sum(number => (number - mean) * (number - mean)) / (count - 1)));
    }
}

/// <summary>Keeps the values of the rows with the best ranks. An item has a rank, a value that breaks ties, and the row's value.</summary>
/// <remarks>A group grows to twice its size before its worse half is dropped, so that few additions need a sort.</remarks>
internal sealed class FirstRows(Reducer reducer) : Collected, IComparer<FirstRows.Item>
{
    private readonly Blobs blobs = new();
    private readonly Pool<(Blob Encoded, int Next)> items = new();
    private readonly List<Item> best = [];
    private readonly PartReader reader = new(default);

    public override int Add(int group, ref Chain chain, ReadOnlySpan<byte> item)
    {
        long before = blobs.Bytes + items.Bytes;
        chain = new Chain(items.Add((blobs.Add(item), chain.First)), chain.Count + 1);
        if (chain.Count >= 2 * reducer.Size) KeepBest(ref chain);
        return (int)(blobs.Bytes + items.Bytes - before);
    }

    public int Compare(Item x, Item y) =>
        Value.Compare(x.Rank, y.Rank, reducer.IsDescending) is not 0 and int order ? order : Value.Compare(x.Tie, y.Tie, false);

    public override void Write(ref Chain chain, PartWriter part)
    {
        KeepBest(ref chain);
        part.Count(best.Count);
        foreach (Item item in best) part.Bytes(blobs[items[item.Id].Encoded]);
    }

    public override Value Result(ref Chain chain)
    {
        KeepBest(ref chain);
        return reducer.Kind == ReducerKind.FirstValue ? best[0].Value : Value.OfList(best.Select(static item => item.Value));
    }

    /// <summary>Drops the items of a group that are beyond its size. The others are then in <see cref="best"/>, in their order.</summary>
    private void KeepBest(ref Chain chain)
    {
        best.Clear();
        for (int i = 0, id = chain.First; i < chain.Count; i++, id = items[id].Next)
        {
            reader.Reset(blobs.SegmentOf(items[id].Encoded));
            best.Add(new Item(id, Value.Read(reader), Value.Read(reader), Value.Read(reader)));
        }

        best.Sort(this);
        for (; best.Count > reducer.Size; best.RemoveAt(best.Count - 1))
        {
            blobs.Free(items[best[^1].Id].Encoded);
            items.Remove(best[^1].Id);
        }

        chain = default;
        foreach (Item item in best)
        {
            items[item.Id].Next = chain.First;
            chain = new Chain(item.Id, chain.Count + 1);
        }
    }

    internal readonly record struct Item(int Id, Value Rank, Value Tie, Value Value);
}
