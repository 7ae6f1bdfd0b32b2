using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>The option <c>CLAIM</c> of <c>XREADGROUP</c>: a reader first gets the pending entries that have been idle longest.</summary>
internal static class IdleEntries
{
    /// <summary>Gives idle entries to a consumer. Returns them as they were before, in the order of their last delivery.</summary>
    public static List<PendingEntry> Claim(ConsumerGroup group, Consumer consumer, long minIdle, long most, ref DeliveryBudget budget)
    {
        StoredStream stream = group.Stream;
        List<PendingEntry> claimed = [];
        foreach (PendingEntry old in Find(group, minIdle, (int)Math.Min(most, DeliveryBudget.MaxEntries)))
        {
            group.PutPending(new PendingEntry(old.Id, consumer.Number, (long)stream.Keys.Date, old.Deliveries + 1), old);
            claimed.Add(old);
            stream.TryGet(old.Id, out ReadOnlySpan<byte> packed);
            if (stream.Keys.IsRefused || !budget.Take(new StreamEntry(packed, stream.SharedFields))) break;
        }

        return claimed;
    }

    /// <summary>Writes claimed entries, and then new ones from an index on. Each has its idle time and its earlier deliveries.</summary>
    public static void Write(RespWriter reply, StoredStream stream, List<PendingEntry> claimed, long firstNew, long countOfNew)
    {
        reply.Array(claimed.Count + (int)countOfNew);
        for (int i = 0; i < claimed.Count && !stream.Keys.IsRefused; i++)
            stream.WriteEntry(reply, claimed[i].Id, claimed[i].IdleAt(stream.Keys.Date), claimed[i].Deliveries);

        foreach (Item entry in stream.Read(firstNew, countOfNew)) stream.WriteEntry(reply, StreamEntry.IdOf(entry.Key), 0, 0);
    }

    /// <summary>Pending entries are stored by their ids. So this reads them all, and holds only the oldest so far.</summary>
    private static PendingEntry[] Find(ConsumerGroup group, long minIdle, int most)
    {
        PriorityQueue<PendingEntry, (long, long)> newestFirst = new();
        foreach (Item item in group.Read(group.Pending()))
        {
            PendingEntry pending = group.PendingOf(item);
            if (newestFirst.Count == most && pending.DeliveredAt >= newestFirst.Peek().DeliveredAt) continue;
            if (pending.IdleAt(group.Stream.Keys.Date) < minIdle || !group.Stream.Has(pending.Id)) continue;
            newestFirst.Enqueue(pending, (-pending.DeliveredAt, -item.Rank));
            if (newestFirst.Count > most) newestFirst.Dequeue();
        }

        var found = new PendingEntry[newestFirst.Count];
        for (int i = found.Length - 1; i >= 0; i--) found[i] = newestFirst.Dequeue();
        return found;
    }
}
