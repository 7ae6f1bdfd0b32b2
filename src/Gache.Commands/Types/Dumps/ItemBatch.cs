using Gache.Primitives;

namespace Gache.Commands.Types.Dumps;

/// <summary>Collects values of a payload as the arguments of a command such as <c>HSET</c>. Name and key are left empty.</summary>
/// <remarks>Each thread reuses one batch, because an import restores millions of small keys.</remarks>
internal sealed class ItemBatch : IDisposable
{
    /// <summary>The index of the first value among the arguments.</summary>
    public const int First = 2;

    private const int EnoughValues = 1_024;
    private const int EnoughBytes = 64 * 1024;

    [ThreadStatic]
    private static ItemBatch? spare;

    private readonly ByteWriter bytes = new();
    private ArgPlace[] places = new ArgPlace[16];

    /// <summary>The number of values.</summary>
    public int Count { get; private set; }

    /// <summary>True if the values should be stored before more are added.</summary>
    public bool IsFull => First + Count >= EnoughValues || bytes.Length >= EnoughBytes;

    /// <summary>Returns an empty batch.</summary>
    public static ItemBatch Rent()
    {
        (ItemBatch batch, spare) = (spare ?? new ItemBatch(), null);
        return batch;
    }

    /// <summary>Appends a copy of a value.</summary>
    public void Add(ReadOnlySpan<byte> value)
    {
        if (First + Count == places.Length) Array.Resize(ref places, 2 * places.Length);
        places[First + Count++] = new ArgPlace(bytes.Length, value.Length);
        bytes.WriteBytes(value);
    }

    /// <summary>Returns the arguments, and empties the batch. They are valid until the next <see cref="Add"/>.</summary>
    public RespArgs Take()
    {
        var args = new RespArgs(bytes.WrittenMemory, places, 0, First + Count);
        bytes.Clear();
        Count = 0;
        return args;
    }

    /// <summary>Gives the batch back, without its large buffers.</summary>
    public void Dispose()
    {
        bytes.ClearAndTrim(EnoughBytes);
        Count = 0;
        if (places.Length <= EnoughValues) spare = this;
    }
}
