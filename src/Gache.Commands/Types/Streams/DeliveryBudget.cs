namespace Gache.Commands.Types.Streams;

/// <summary>Ends a delivery before gache would refuse it. A worker would repeat the refused command for ever.</summary>
/// <param name="reply">The buffer of the reply.</param>
internal struct DeliveryBudget(ReplyBuffer reply)
{
    /// <summary>The pending entries of so many deliveries fit one log entry.</summary>
    public const int MaxEntries = 100_000;

    /// <summary>The most bytes that a reply adds to an entry, and to each of its fields and values.</summary>
    private const int BytesOfEntry = 64, BytesOfField = 12;

    /// <summary>A larger delivery could exceed the work or the memory of a command.</summary>
    private const int MaxBytes = 12 << 20;

    private long bytes = Math.Min(MaxBytes, reply.Capacity * 3L / 4);
    private int entries = MaxEntries;

    /// <summary>True if no further entry may follow.</summary>
    public readonly bool IsSpent => entries <= 0 || bytes <= 0;

    /// <summary>Counts an entry. Returns false if no further one may follow.</summary>
    public bool Take(StreamEntry entry)
    {
        bytes -= BytesOfEntry + entry.Bytes + (BytesOfField * (long)entry.Count);
        entries--;
        return !IsSpent;
    }
}
