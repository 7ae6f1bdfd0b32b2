using Gache.Primitives;

namespace Gache.Node.Access;

/// <summary>The last refused commands and logins of a node, for ACL LOG.</summary>
internal sealed class RefusalHistory(TimeProvider time)
{
    /// <summary>The most entries (P10).</summary>
    public const int MaxEntries = 128;

    private const long GroupedMilliseconds = 60_000;

    private readonly List<RefusalEntry> entries = [];
    private readonly Dictionary<string, long> totals = [];
    private long nextId;

    /// <summary>The most entries that stay after a refusal: <c>acllog-max-len</c>, up to <see cref="MaxEntries"/>.</summary>
    public int MaxLength { get; set; } = MaxEntries;

    /// <summary>Returns the number of all refusals with a <see cref="RefusalCause.Reason"/>.</summary>
    public long TotalOf(string reason)
    {
        lock (entries) return totals.GetValueOrDefault(reason);
    }

    /// <summary>Adds a refusal. As in Redis, it counts for an equal one of the last minute.</summary>
    public void Add(RefusalCause cause, string client)
    {
        long now = time.GetUtcNow().ToUnixTimeMilliseconds();
        lock (entries)
        {
            int at = entries.FindLastIndex(one => one.Cause == cause && now - one.UpdatedAt < GroupedMilliseconds);
            RefusalEntry entry = at < 0 ? new(cause, client, nextId++, Count: 0, now, now) : entries[at];
            if (at >= 0) entries.RemoveAt(at);
            entries.Add(entry with { Client = client, Count = entry.Count + 1, UpdatedAt = now });
            entries.RemoveRange(0, Math.Max(0, entries.Count - MaxLength));
            totals[cause.Reason] = totals.GetValueOrDefault(cause.Reason) + 1;
        }
    }

    /// <summary>Forgets all entries.</summary>
    public void Clear()
    {
        lock (entries) entries.Clear();
    }

    /// <summary>Encodes the entries for another node, the newest first.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter();
        lock (entries)
        {
            foreach (RefusalEntry one in Enumerable.Reverse(entries))
            {
                (string reason, string context, string name, string user) = one.Cause;
                foreach (string text in (string[])[reason, context, name, user, one.Client]) writer.WriteText(text);
                foreach (long number in (long[])[one.Id, one.Count, one.CreatedAt, one.UpdatedAt]) writer.WriteUInt64((ulong)number);
            }
        }

        return writer.WrittenMemory;
    }

    /// <summary>Reads what <see cref="Encode"/> wrote, up to the first entry that is malformed.</summary>
    public static List<RefusalEntry> Decode(ReadOnlySpan<byte> bytes)
    {
        List<RefusalEntry> all = [];
        for (var reader = new ByteReader(bytes); reader.Remaining > 0;)
        {
            var entry = new RefusalEntry(
                new(reader.ReadText(), reader.ReadText(), reader.ReadText(), reader.ReadText()), reader.ReadText(),
                (long)reader.ReadUInt64(), (long)reader.ReadUInt64(), (long)reader.ReadUInt64(), (long)reader.ReadUInt64());
            if (!reader.IsValid) break;
            all.Add(entry);
        }

        return all;
    }
}

/// <summary>A refusal and its user, in the terms of ACL LOG.</summary>
internal sealed record RefusalCause(string Reason, string Context, string Name, string User);

/// <summary>An entry of ACL LOG. Its times are milliseconds since 1970.</summary>
internal sealed record RefusalEntry(RefusalCause Cause, string Client, long Id, long Count, long CreatedAt, long UpdatedAt);
