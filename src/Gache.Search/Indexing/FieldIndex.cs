using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>Finds documents by the values of one field.</summary>
internal abstract class FieldIndex
{
    private const int WorkOfOldEntry = 384;

    public abstract long Bytes { get; }

    /// <summary>Returns the work of <see cref="Replace"/>, as the bytes that could be copied in the same time.</summary>
    public virtual long WorkOf(ReadOnlySpan<int> old, FieldValues values) => (long)old.Length * WorkOfOldEntry;

    /// <summary>
    /// Replaces the values that a document's old section names, and appends its new section to the draft of its record.
    /// For a missing field, it only removes, and appends nothing.
    /// </summary>
    public abstract void Replace(int document, Span<int> old, FieldValues values, Scratch<int> draft);

    /// <summary>Finishes all that <see cref="Replace"/> has put off.</summary>
    public virtual void Flush()
    {
    }
}
