using Gache.Primitives;

namespace Gache.Replication.Waiting;

/// <summary>Requests that wait for a key to meet their condition, or for a revision. They are found by key, by revision and by the end of their wait.</summary>
/// <param name="maxRequests">How many requests may wait at once (P10).</param>
/// <param name="maxBytes">How many bytes of commands and keys the requests may hold together (P10).</param>
internal sealed class WaitingRequests(int maxRequests, long maxBytes)
{
    private readonly Dictionary<byte[], WaitingKey> keys = new(ByteKeys.Instance);
    private readonly SortedDictionary<(long Tick, long Number), WaitingRequest> ends = [];
    private readonly SortedDictionary<(ulong Revision, long Number), WaitingRequest> revisions = [];
    private readonly Queue<WaitingKey> toSee = new();
    private long bytes;
    private long numbers;
    private ulong keyLengths; // a bit for the length of each key since there was none, modulo 64

    /// <summary>The number of waiting requests.</summary>
    public int Count => ends.Count;

    /// <summary>All waiting requests, in order of arrival.</summary>
    public IReadOnlyList<WaitingRequest> InOrder => [.. ends.Values.OrderBy(request => request.Number)];

    /// <summary>Adds a request that waits for its key.</summary>
    /// <returns>The requests for that key, or null if a limit is reached.</returns>
    public WaitingKey? TryAdd(WaitingRequest request)
    {
        if (!TryHold(request, request.UntilTick)) return null;
        if (!BySpan.TryGetValue(request.Key.Span, out WaitingKey? key))
        {
            key = new WaitingKey(request.Key.ToArray(), request.Slot);
            keyLengths = (keys.Count == 0 ? 0 : keyLengths) | (1UL << key.Key.Length);
            keys.Add(key.Key, key);
        }

        request.Place = key.Requests.AddLast(request);
        return key;
    }

    /// <summary>Adds a request that waits for a revision.</summary>
    /// <returns>False if a limit is reached.</returns>
    public bool TryAdd(WaitingRequest request, ulong revision, long untilTick)
    {
        if (!TryHold(request, untilTick)) return false;
        request.AwaitedRevision = revision;
        revisions.Add((revision, request.Number), request);
        return true;
    }

    /// <summary>Returns the requests for a key, or null if there are none.</summary>
    /// <remarks>Each change asks this, and in a cluster with users some request always waits. Few keys need their hash for that.</remarks>
    public WaitingKey? Of(ReadOnlySpan<byte> key) =>
        (keyLengths & (1UL << key.Length)) != 0 && BySpan.TryGetValue(key, out WaitingKey? found) ? found : null;

    /// <summary>Notes that a key changed, so that its requests are looked at.</summary>
    public void See(ReadOnlySpan<byte> key)
    {
        if (Of(key) is { } changed) See(changed);
    }

    /// <summary>Notes that the requests for a key must be looked at.</summary>
    public void See(WaitingKey key)
    {
        if (key.IsToSee) return;
        key.IsToSee = true;
        toSee.Enqueue(key);
    }

    /// <summary>Notes that the requests for every key must be looked at.</summary>
    public void SeeAll()
    {
        foreach (WaitingKey key in keys.Values) See(key);
    }

    /// <summary>Takes the next key whose requests must be looked at, or returns null.</summary>
    public WaitingKey? TakeToSee()
    {
        if (!toSee.TryDequeue(out WaitingKey? key)) return null;
        key.IsToSee = false;
        return key;
    }

    /// <summary>The requests that wait for revisions, the lowest revision first.</summary>
    public IEnumerable<WaitingRequest> ForRevisions => revisions.Values;

    /// <summary>Returns the first request that waits for this revision or an earlier one, or null. The request stays here.</summary>
    public WaitingRequest? FirstUpTo(ulong revision)
    {
        foreach (((ulong awaited, _), WaitingRequest request) in revisions) return awaited <= revision ? request : null;
        return null;
    }

    /// <summary>Returns the first request whose wait has expired, or null. The request stays here.</summary>
    public WaitingRequest? FirstEnded(long nowTick)
    {
        foreach (((long end, _), WaitingRequest request) in ends) return end <= nowTick ? request : null;
        return null;
    }

    /// <summary>Moves the end of a request's wait. The request keeps its place until its try is decided.</summary>
    public void Postpone(WaitingRequest request, long untilTick)
    {
        ends.Remove((request.EndTick, request.Number));
        request.EndTick = untilTick;
        ends.Add((untilTick, request.Number), request);
    }

    /// <summary>Removes a request that waits no longer.</summary>
    public void Remove(WaitingRequest request)
    {
        if (!ends.Remove((request.EndTick, request.Number))) return;
        bytes -= request.Operation.QueuedBytes;
        if (request.AwaitedRevision != 0) revisions.Remove((request.AwaitedRevision, request.Number));
        request.AwaitedRevision = 0;
        if (request.Place is not { } place) return;
        LinkedList<WaitingRequest> among = place.List!;
        among.Remove(place);
        request.Place = null;
        if (among.Count == 0) BySpan.Remove(request.Key.Span);
    }

    private Dictionary<byte[], WaitingKey>.AlternateLookup<ReadOnlySpan<byte>> BySpan => keys.GetAlternateLookup<ReadOnlySpan<byte>>();

    private bool TryHold(WaitingRequest request, long untilTick)
    {
        if (ends.Count >= maxRequests || bytes + request.Operation.QueuedBytes > maxBytes) return false;
        bytes += request.Operation.QueuedBytes;
        request.Number = request.Number == 0 ? ++numbers : request.Number;
        request.EndTick = untilTick;
        ends.Add((untilTick, request.Number), request);
        return true;
    }
}
