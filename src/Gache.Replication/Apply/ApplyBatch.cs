using Gache.Raft.Log;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Replication.Apply;

/// <summary>Committed entries that are applied one after the other, after the store was given all their keys.</summary>
/// <remarks>A batch has few entries if they are large: after a start each may be in memory only for this.</remarks>
internal sealed class ApplyBatch
{
    /// <summary>From this many bytes on (<see cref="Entry.Weight"/>) the batch takes no more entries.</summary>
    public const int EnoughBytes = 1 << 20;

    private readonly Entry[] entries = new Entry[KeyValueStore.MaxExpected];
    private readonly ReadOnlyMemory<byte>[] keys = new ReadOnlyMemory<byte>[KeyValueStore.MaxExpected];
    private int count;
    private int bytes;

    /// <summary>True if the batch takes no more entries.</summary>
    public bool IsFull => count == entries.Length || bytes >= EnoughBytes;

    /// <summary>The entries, in the order in which they were added.</summary>
    public ReadOnlySpan<Entry> Entries => entries.AsSpan(0, count);

    /// <summary>The key of each entry. It is empty for an entry that does not concern exactly one key.</summary>
    public ReadOnlySpan<ReadOnlyMemory<byte>> Keys => keys.AsSpan(0, count);

    /// <summary>Adds an entry. Call this only while the batch is not full.</summary>
    public void Add(in Entry entry)
    {
        entries[count] = entry;
        keys[count++] = entry.Kind == EntryKind.Command ? Command.KeyOf(entry.Payload) : default;
        bytes += entry.Weight;
    }

    /// <summary>Removes all entries, so that their memory can be freed.</summary>
    public void Clear()
    {
        Array.Clear(entries, 0, count);
        Array.Clear(keys, 0, count);
        (count, bytes) = (0, 0);
    }
}
