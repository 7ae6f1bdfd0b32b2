using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Reads;
using Gache.Store.Scans;

namespace Gache.Node.Batches;

/// <summary>Makes answers for nodes of earlier versions, which know a collection only as a packed value.</summary>
/// <remarks>Such a node computes a change from the value that it has read. So it gets the packed bytes or a refusal, never less.</remarks>
internal static class ReleasedForms
{
    private static readonly Refusal CannotRead = new(
        RefusalCode.MemberTooOld,
        "this node's version is too old to read a collection in one of the keys. Upgrade this node, or use another node");

    /// <summary>Returns the result of a step without the size of a collection.</summary>
    public static ShardResult Of(ShardResult end) => end.IsUnpacked ? ShardResult.Refused(CannotRead) : end with { Collection = null };

    /// <summary>Returns a page without the sizes of collections.</summary>
    public static Inspected<ScanPage> Of(Inspected<ScanPage> answer, ScanQuery query) =>
        answer.Seen is not { } page ? answer
        : query.WithValues && page.Keys.Any(static key => key.Value is null) ? new(null, CannotRead)
        : new(page with { Keys = [.. page.Keys.Select(static key => key with { Collection = null })] }, null);
}
