using System.Runtime.CompilerServices;

namespace Gache.Store.Items;

/// <summary>Collects elements for one place in a <see cref="ListRun"/>, as long as they fit.</summary>
public ref struct RunDraft
{
    /// <summary>The size of the buffer.</summary>
    public const int BufferBytes = ListRun.MaxElements + ListRun.MaxBytes;

    private readonly Span<byte> buffer;
    private readonly int first;
    private readonly int removed;
    private readonly int maxElements = ListRun.MaxElements;
    private readonly int maxBytes = ListRun.MaxBytes - CompactFormat.HeadBytes;
    private int length;

    /// <summary>Begins a new run.</summary>
    public RunDraft(Span<byte> buffer) => this.buffer = buffer;

    /// <summary>Begins a change of a run.</summary>
    /// <param name="buffer">Takes the elements.</param>
    /// <param name="run">The run.</param>
    /// <param name="first">The number of its elements before the new ones.</param>
    /// <param name="removed">The number of its elements that the new ones replace.</param>
    public RunDraft(Span<byte> buffer, scoped Item run, int first, int removed = 0)
    {
        this.buffer = buffer;
        (this.first, this.removed) = (first, removed);
        int freedBytes = removed + CompactFormat.LengthOf(CompactFormat.TagsIn(run.Value).Slice(first, removed));
        maxElements += removed - run.Elements;
        maxBytes = ListRun.MaxBytes - run.Value.Length + freedBytes;
    }

    /// <summary>The number of new elements.</summary>
    public int Count { get; private set; }

    internal readonly CompactEdit Edit => new(first, removed, buffer[..Count], buffer.Slice(ListRun.MaxElements, length));

    /// <summary>Adds an element behind the other new ones, or before them. Returns false if it does not fit.</summary>
    [SkipLocalsInit]
    public bool TryAdd(scoped ReadOnlySpan<byte> element, bool isFirst = false)
    {
        if (element.Length > ListRun.MaxElementBytes || Count == maxElements) return false;
        Span<byte> part = stackalloc byte[ListRun.MaxElementBytes];
        byte tag = CompactFormat.Write(element, part);
        part = part[..CompactFormat.LengthOf(tag)];
        if (Count + 1 + length + part.Length > maxBytes) return false;
        Span<byte> parts = buffer[ListRun.MaxElements..];
        if (isFirst)
        {
            buffer[..Count].CopyTo(buffer[1..]);
            parts[..length].CopyTo(parts[part.Length..]);
        }

        buffer[isFirst ? 0 : Count] = tag;
        part.CopyTo(parts[(isFirst ? 0 : length)..]);
        (Count, length) = (Count + 1, length + part.Length);
        return true;
    }
}
