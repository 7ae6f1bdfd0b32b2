using System.Runtime.InteropServices;
using Gache.Store.Blocks;

namespace Gache.Store.Idempotency;

/// <summary>Counts the kept answers of each application. The counts are derived from the records, and are in no format.</summary>
internal sealed class ApplicationAnswers
{
    private readonly Dictionary<Scope, (long Count, long ValueBytes)> byOwner = [];

    /// <summary>Returns the number of an application's answers, and the bytes of their values.</summary>
    public (long Count, long ValueBytes) Of(Scope owner) => byOwner.GetValueOrDefault(owner);

    /// <summary>Counts a record of a tree of answers that has come (1) or gone (-1).</summary>
    public void Count(BlockRecord record, int sign)
    {
        if (record.Key.Length != IdempotencyRecord.KeyBytes) return; // it is a session's
        if (IdempotencyDigest.OwnerOf(record.Key[^IdempotencyDigest.IdentityBytes..]) is not { IsApplication: true } owner) return;
        ref (long Count, long ValueBytes) kept = ref CollectionsMarshal.GetValueRefOrAddDefault(byOwner, owner, out _);
        kept = (kept.Count + sign, kept.ValueBytes + (sign * record.Value.Length));
        if (kept.Count == 0) byOwner.Remove(owner);
    }

    /// <summary>Forgets all answers.</summary>
    public void Clear() => byOwner.Clear();
}
