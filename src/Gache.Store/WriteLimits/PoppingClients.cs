namespace Gache.Store.WriteLimits;

/// <summary>Remembers the clients that have popped in the last quarter of an hour. A full table forgets the oldest (P10).</summary>
/// <remarks>Any thread may use it. An entry is one word with a client's high bits and a minute, so a race loses only one note.</remarks>
/// <param name="microseconds">A steady clock.</param>
public sealed class PoppingClients(Func<long> microseconds)
{
    private const int KeptMinutes = 15;
    private const int Buckets = 2_048;
    private const int Ways = 4;
    private const ulong MinuteMask = (1 << 24) - 1;
    private const ulong UsedBit = 1ul << 63;

    private readonly ulong[] entries = new ulong[Buckets * Ways];

    private ulong Minute => (ulong)(microseconds() / TimeSpan.MicrosecondsPerMinute) & MinuteMask;

    /// <summary>Notes that a client has popped.</summary>
    public void Note(ulong client)
    {
        (ulong tag, ulong minute) = (TagOf(client), Minute);
        Span<ulong> bucket = BucketOf(client);
        int chosen = 0;
        for (int i = 0; i < Ways && (bucket[chosen] & ~MinuteMask) != tag; i++)
            if ((bucket[i] & ~MinuteMask) == tag || AgeOf(bucket[i], minute) > AgeOf(bucket[chosen], minute)) chosen = i;

        if (bucket[chosen] != (tag | minute)) bucket[chosen] = tag | minute;
    }

    /// <summary>Returns true if a client has popped lately.</summary>
    public bool Contains(ulong client)
    {
        foreach (ulong entry in BucketOf(client))
            if ((entry & ~MinuteMask) == TagOf(client)) return AgeOf(entry, Minute) <= KeptMinutes;

        return false;
    }

    private static ulong TagOf(ulong client) => (client | UsedBit) & ~MinuteMask;

    private static ulong AgeOf(ulong entry, ulong minute) => entry == 0 ? ulong.MaxValue : (minute - entry) & MinuteMask;

    private Span<ulong> BucketOf(ulong client) => entries.AsSpan((int)((client >> 1) % Buckets) * Ways, Ways);
}
