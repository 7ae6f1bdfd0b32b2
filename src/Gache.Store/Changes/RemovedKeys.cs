using System.IO.Hashing;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Store.Changes;

/// <summary>Remembers the last revision of removed keys, so that <c>WATCH</c> finds a key that was created and deleted again.</summary>
/// <remarks>
/// Each replica keeps it, so it outlasts a failover. It is no replicated state, and its size is fixed (P10). A full bucket forgets its
/// lowest revision. So the removal of old keys, as by expiry or a flush, displaces nothing that a transaction needs.
/// An answer may be a needless yes, but never a wrong no.
/// </remarks>
internal sealed class RemovedKeys
{
    private const int Buckets = 16_384;
    private const int KeysInBucket = 8;
    private const int KeptPending = 1_024;

    private readonly HashSet<ulong> pending = []; // hashes of the keys that the present rehearsal has changed and then removed
    private ulong[]? revisions;
    private uint[]? marks; // the upper half of each key's hash
    private ulong[]? unknownInSlot;
    private ulong unknown; // removed keys may have had any revision up to this one

    /// <summary>Notes the removal of a record. It does no harm if a rehearsal undoes it: the key did have that revision.</summary>
    public void Note(ReadOnlySpan<byte> key, ulong revision)
    {
        ulong hash = XxHash3.HashToUInt64(key);
        if (revision == KeyVersion.Pending)
        {
            pending.Add(hash);
            return;
        }

        revisions ??= new ulong[Buckets * KeysInBucket];
        marks ??= new uint[Buckets * KeysInBucket];
        int first = FirstOf(hash), place = marks.AsSpan(first, KeysInBucket).IndexOf(MarkOf(hash));
        place = place >= 0 ? first + place : Lowest(first);
        if (revision > revisions[place]) (revisions[place], marks[place]) = (revision, MarkOf(hash));
    }

    /// <summary>Returns false if no removed record of a key had a revision above this one.</summary>
    public bool MayHaveHad(int slot, ReadOnlySpan<byte> key, ulong above)
    {
        ulong hash = XxHash3.HashToUInt64(key);
        if (unknown > above || unknownInSlot?[slot] > above || pending.Contains(hash)) return true;
        if (revisions is null) return false;
        int first = FirstOf(hash), place = marks.AsSpan(first, KeysInBucket).IndexOf(MarkOf(hash));
        return revisions[place >= 0 ? first + place : Lowest(first)] > above; // what a bucket has forgotten is below all that it has
    }

    /// <summary>Forgets the removals of a rehearsal that has ended.</summary>
    public void EndRehearsal()
    {
        bool isLarge = pending.Count > KeptPending;
        pending.Clear();
        if (isLarge) pending.TrimExcess();
    }

    /// <summary>Notes that the store has not seen all removals up to a revision, as after a snapshot was loaded.</summary>
    public void MissUpTo(ulong revision) => unknown = revision;

    /// <summary>Notes that the removals in a slot up to a revision were made by another shard.</summary>
    public void MissUpTo(ulong revision, int slot) => (unknownInSlot ??= new ulong[Slot.Count])[slot] = revision;

    /// <summary>Forgets everything.</summary>
    public void Clear() => (revisions, marks, unknownInSlot, unknown) = (null, null, null, 0);

    private static int FirstOf(ulong hash) => (int)(hash % Buckets) * KeysInBucket;

    private static uint MarkOf(ulong hash) => (uint)(hash >> 32);

    private int Lowest(int first)
    {
        int lowest = first;
        for (int i = first + 1; i < first + KeysInBucket; i++)
            if (revisions![i] < revisions[lowest]) lowest = i;

        return lowest;
    }
}
