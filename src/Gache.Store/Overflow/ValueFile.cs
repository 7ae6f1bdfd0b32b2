namespace Gache.Store.Overflow;

/// <summary>A file that holds values unchanged, such as a segment of the log. Any thread may use it.</summary>
/// <remarks>Its creator has the first reference. It stays open until the last one is released, also after it was deleted.</remarks>
public abstract class ValueFile
{
    private int references = 1;

    /// <summary>The path, for messages.</summary>
    public abstract string Path { get; }

    /// <summary>False while the file is not durable yet. No value is read from it then.</summary>
    public virtual bool IsComplete => true;

    /// <summary>Reads until the buffer is full. Returns false if the file ends before.</summary>
    /// <exception cref="IOException">The read failed.</exception>
    public abstract bool TryRead(long offset, Span<byte> into);

    /// <summary>Releases one reference. The last one closes the file.</summary>
    /// <param name="background">Closes it on another thread, because the system then frees a deleted file. Null to close it here.</param>
    public void Release(Action<Action>? background = null)
    {
        if (Interlocked.Decrement(ref references) != 0) return;
        if (background is null) Close();
        else background(Close);
    }

    internal void AddReference() => Interlocked.Increment(ref references);

    /// <summary>Closes the file. It is called once.</summary>
    protected abstract void Close();
}

/// <summary>A scratch file for the store of a tool, which has neither log nor snapshots.</summary>
public abstract class ValueSpool : ValueFile
{
    /// <summary>Appends a value, and returns its offset. Returns null if the value must stay in memory.</summary>
    public abstract long? TryAppend(ReadOnlySpan<byte> value);
}

/// <summary>The position of a value's first byte.</summary>
internal readonly record struct ValuePlace(ValueFile File, long Offset);
