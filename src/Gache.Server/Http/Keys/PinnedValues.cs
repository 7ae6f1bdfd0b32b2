using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Replication.Reads;
using Gache.Server.Hosting.Clients;
using Gache.Store.Memory;

namespace Gache.Server.Http.Keys;

/// <summary>Sends large values from the store's own memory. A write cannot free such a value until its last client has it (P10).</summary>
/// <param name="answers">The values may take as much as this budget before slow clients are cut off. Only copies take from it.</param>
/// <param name="clients">Cuts them off.</param>
internal sealed class PinnedValues(ByteBudget answers, SlowClients clients)
{
    private readonly Dictionary<(ulong Id, int Length), int> readers = []; // also the lock
    private long bytes;

    /// <summary>Sends the value as the body of an answer. Disposes the answer.</summary>
    public async Task SendAsync(HttpContext context, ReadAnswer answer)
    {
        // A value of --overflow would take the store's memory from other keys while it is pinned.
        using var share = new BudgetShare(answers);
        if (answer.MayLeaveMemory && share.TryGrow(answer.Value.Length))
        {
            byte[] copy;
            using (answer) copy = answer.Value.ToArray();
            await clients.SendAsync(context, copy, answers).ConfigureAwait(false);
            return;
        }

        MemoryMarshal.TryGetMemoryManager(answer.Value, out LargeValue? pin);
        (ulong, int) value = (pin?.Id ?? answer.Revision, answer.Value.Length);
        try
        {
            if (Count(value, 1) > answers.LimitBytes) clients.MakeRoom(this);
            await clients.SendAsync(context, answer.Value, this, holdsMore: HoldsStoreMemory).ConfigureAwait(false);
        }
        finally
        {
            Count(value, -1);
            answer.Dispose();
        }

        // A stored value stays in memory without its readers. The store gains only if they are all that keeps it.
        bool HoldsStoreMemory(object resource)
        {
            lock (readers) return resource == Scarce.StoreMemory && pin?.References <= readers[value];
        }
    }

    /// <summary>Changes the number of a value's readers. Returns the bytes of all values, of which each counts once.</summary>
    private long Count((ulong Id, int Length) value, int change)
    {
        lock (readers)
        {
            int count = CollectionsMarshal.GetValueRefOrAddDefault(readers, value, out bool isKnown) += change;
            if (count == 0) readers.Remove(value);
            return bytes += !isKnown ? value.Length : count == 0 ? -value.Length : 0;
        }
    }
}
