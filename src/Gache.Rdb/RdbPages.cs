using System.Collections;

namespace Gache.Rdb;

/// <summary>Takes the items of a value as bytes that are valid only during the call.</summary>
public abstract class RdbSink
{
    /// <summary>Takes an <see cref="RdbElement"/>.</summary>
    public abstract void AddElement(ReadOnlySpan<byte> bytes);

    /// <summary>Takes an <see cref="RdbField"/>.</summary>
    public abstract void AddField(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, long? expiresAt);

    /// <summary>Takes an <see cref="RdbMember"/>.</summary>
    public abstract void AddMember(ReadOnlySpan<byte> name, double score);
}

/// <summary>The items of a value that is read page by page. A payload is written from them without an object for each item.</summary>
/// <param name="count">The number of positions.</param>
/// <param name="readPage">Gives the items from a position on to a sink, and returns the positions that it has read. 0 ends early.</param>
public sealed class RdbPages(long count, Func<long, RdbSink, int> readPage) : IEnumerable<RdbItem>
{
    /// <inheritdoc/>
    public IEnumerator<RdbItem> GetEnumerator()
    {
        var page = new Page();
        for (long first = 0; first < count && readPage(first, page) is > 0 and int read; first += read)
        {
            foreach (RdbItem item in page.Items) yield return item;
            page.Items.Clear();
        }
    }

    /// <inheritdoc/>
    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Gives all items to a sink.</summary>
    internal void CopyTo(RdbSink sink)
    {
        long first = 0;
        while (first < count && readPage(first, sink) is > 0 and int read) first += read;
    }

    private sealed class Page : RdbSink
    {
        public List<RdbItem> Items { get; } = [];

        public override void AddElement(ReadOnlySpan<byte> bytes) => Items.Add(new RdbElement(bytes.ToArray()));

        public override void AddField(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, long? expiresAt) =>
            Items.Add(new RdbField(name.ToArray(), value.ToArray(), expiresAt));

        public override void AddMember(ReadOnlySpan<byte> name, double score) => Items.Add(new RdbMember(name.ToArray(), score));
    }
}
