using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Reads;
using Gache.Store;

namespace Gache.Cluster.Watches;

/// <summary>Reads changes for a node of an earlier version, which does not know all kinds of changes.</summary>
/// <remarks>See DESIGN.md, "Collections".</remarks>
internal static class ReleasedChanges
{
    private static readonly ReadTerms Packed = new() { Level = ReadLevel.Stale, MaxPackedBytes = StoreLimits.ReleasedMaxValueBytes };

    /// <summary>Reads the changes before the next unknown one, or that one alone.</summary>
    /// <param name="options">Has the replica.</param>
    /// <param name="read">Reads the history, up to a number of bytes but at least one change.</param>
    /// <param name="maxBytes">The bytes that the node asks for.</param>
    /// <param name="known">The changes that the node knows.</param>
    /// <returns>Null if there is no answer now.</returns>
    public static async Task<HistoryAnswer?> ReadAsync(
        WatchesOptions options, Func<int, HistoryAnswer?> read, int maxBytes, KnownChanges known)
    {
        HistoryAnswer? answer = read(maxBytes);
        if (answer is null || BytesBeforeUnknown(answer.Changes, known) is not { } before) return answer;
        answer = read(Math.Max(1, before));
        if (answer is null || BytesBeforeUnknown(answer.Changes, known) is not { } again) return answer;
        if (again > 0 || options.Replica() is not { } replica) return null; // the history has changed between the reads

        ReadOnlyMemory<byte> key = First(answer).Key.ToArray();
        if (First(answer).Collection is not { HasPackedForm: true } size) return Lost(answer);
        using ReadAnswer now = await replica.ReadAsync(key, Packed, CancellationToken.None).ConfigureAwait(false);
        await options.ElsewhereAsync().ConfigureAwait(false);
        if (now.Refusal is { } refusal) return refusal.Code == RefusalCode.NotServed ? Lost(answer) : null;
        if (now.Collection?.Kind != size.Kind) return answer with { Changes = default }; // a later change tells what became of the key
        return now.Value.IsEmpty ? Lost(answer) : answer with { Changes = First(answer).EncodeWith(now.Value.Span) };
    }

    private static int? BytesBeforeUnknown(ReadOnlyMemory<byte> changes, KnownChanges known)
    {
        ReadOnlyMemory<byte> rest = changes;
        for (int at = 0; WatchedChange.TryTake(ref rest, out WatchedChange change); at = changes.Length - rest.Length)
            if (known < NeededFor(change)) return at;

        return null;
    }

    private static KnownChanges NeededFor(in WatchedChange change) => change switch
    {
        { Collection.IsString: true } => KnownChanges.StringsWithItems,
        { Collection: not null } => KnownChanges.Collections,
        { Value.Length: > StoreLimits.ReleasedMaxValueBytes } => KnownChanges.LongValues,
        _ => KnownChanges.Values,
    };

    private static WatchedChange First(HistoryAnswer answer)
    {
        ReadOnlyMemory<byte> changes = answer.Changes;
        _ = WatchedChange.TryTake(ref changes, out WatchedChange change);
        return change;
    }

    /// <summary>Says that the next changes are gone. It is the only error that ends a watch at such a node.</summary>
    private static HistoryAnswer Lost(HistoryAnswer answer) => answer with
    {
        Changes = default,
        Pieces = [.. answer.Pieces.Select(static piece => piece.IsRead
            ? piece with { Fate = PieceFate.Compacted, EpochAfter = piece.Epoch, RevisionAfter = piece.Revision }
            : piece)],
    };
}

/// <summary>The changes that a node can read. It would silently drop any other change, and those behind it.</summary>
internal enum KnownChanges
{
    /// <summary>The node knows only values of up to 8 MiB.</summary>
    Values,

    /// <summary>The node knows feature level 3.</summary>
    Collections,

    /// <summary>The node knows feature level 4.</summary>
    StringsWithItems,

    /// <summary>The node also reads longer values and messages.</summary>
    LongValues,

    /// <summary>The node also reads the marks of changes that do not end their entry.</summary>
    All,
}
