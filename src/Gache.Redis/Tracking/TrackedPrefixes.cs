using Gache.Primitives;
using Gache.Store;

namespace Gache.Redis.Tracking;

/// <summary>The prefixes of the clients in <c>BCAST</c> mode. The <see cref="TrackingHub"/>'s lock guards it.</summary>
/// <param name="budget">Limits the memory (P10).</param>
/// <param name="invalidate">Queues an invalidation, with the number of the client's prefix.</param>
internal sealed class TrackedPrefixes(ByteBudget budget, Action<Tracker, byte[], ushort> invalidate)
{
    private const int BytesOfPrefix = 256;

    private readonly Dictionary<byte[], List<(Tracker Client, ushort Number)>> clients = new(ByteKeys.Instance);
    private readonly Dictionary<int, int> countsByLength = [];

    /// <summary>The number of different prefixes.</summary>
    public int Count => clients.Count;

    /// <summary>Gives a client more prefixes. Returns false if there is no memory for all of them.</summary>
    public bool TryAdd(Tracker client, List<byte[]> prefixes)
    {
        if (prefixes.Count > 0 && !budget.TryTake(BytesOf(prefixes))) return false;
        foreach (byte[] prefix in prefixes)
        {
            clients.TryAdd(prefix, []);
            clients[prefix].Add((client, (ushort)client.Prefixes.Count));
            client.Prefixes.Add(prefix);
            countsByLength[prefix.Length] = countsByLength.GetValueOrDefault(prefix.Length) + 1;
        }

        return true;
    }

    /// <summary>Removes all prefixes of a client.</summary>
    public void Remove(Tracker client)
    {
        foreach (byte[] prefix in client.Prefixes)
        {
            clients[prefix].RemoveAll(one => one.Client == client);
            if (clients[prefix].Count == 0) clients.Remove(prefix);
            if (--countsByLength[prefix.Length] == 0) countsByLength.Remove(prefix.Length);
        }

        budget.Return(BytesOf(client.Prefixes));
        client.Prefixes.Clear();
    }

    /// <summary>Invalidates a stored key for the clients that have a prefix of its name.</summary>
    public void Changed(ReadOnlySpan<byte> key, bool isOfOtherShard)
    {
        bool isHeardElsewhere = isOfOtherShard && Databases.Of(key) == 0; // commands in other databases are always forwarded
        ReadOnlySpan<byte> name = Databases.NameOf(key);
        var scope = Scope.OfKey(key);
        byte[]? copy = null;
        foreach (int length in countsByLength.Keys)
        {
            if (length > name.Length || !clients.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name[..length], out var all))
                continue;

            foreach ((Tracker client, ushort number) in all)
            {
                if (client.Scope != scope) continue;
                if (client.OwnChanges.TryCancel(key) || (isHeardElsewhere && client.IsRedirected)) continue;
                invalidate(client, copy ??= key.ToArray(), number);
            }
        }
    }

    private static long BytesOf(List<byte[]> prefixes) => prefixes.Sum(static prefix => (long)BytesOfPrefix + prefix.Length);
}
