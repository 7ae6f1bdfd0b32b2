using Gache.Archive.Objects;
using Gache.Replication.Archives;
using Gache.Replication.Past;

namespace Gache.Archive.Following;

/// <summary>Copies a member's latest snapshot, and its log from there up to a point, into one object.</summary>
/// <remarks>A shard with few writes takes no snapshot for weeks. This object still replaces all its small pieces of log.</remarks>
/// <param name="parts">The cluster and the archive.</param>
/// <param name="shard">The shard.</param>
/// <param name="point">The point.</param>
/// <param name="before">How far the archive had the shard; null if not at all.</param>
internal sealed class SnapshotCopy(ArchiverParts parts, RunningShard shard, ShardPoint point, ArchivedShard? before)
{
    /// <summary>Returns the shard as the new object alone has it. It asks the leader last, which has clients to serve.</summary>
    /// <param name="wantsFirstEntry">True to copy the whole log in place of a snapshot, if a member still has it.</param>
    /// <param name="stop">Stops it.</param>
    public async Task<ArchivedShard> RunAsync(bool wantsFirstEntry, CancellationToken stop)
    {
        ArchivedShard? copied = null;
        ulong?[] starts = wantsFirstEntry ? [0, null] : [null];
        await ArchiverParts.AskEachAsync(
            from after in starts from member in shard.Members.Reverse() select (after, member),
            async way => copied = await CopyAsync(way.member, way.after, stop).ConfigureAwait(false)).ConfigureAwait(false);
        return copied!;
    }

    private async Task<ArchivedShard> CopyAsync(string member, ulong? after, CancellationToken stop)
    {
        var name = ObjectName.OfSnapshot(shard.Id, point.Index, parts.StampOf(point.Date), parts.Random);
        LogEnd start = LogEnd.OfStart([]), end = start;
        ulong bytes = 0;
        ObjectWriter writer = parts.Archive.Create(name);
        await using (writer.ConfigureAwait(false))
        {
            var wanted = new PastMoment(point.Index, IsIndex: true) { After = after };
            await parts.Cluster.ReadAsync(shard.Id, member, wanted, TakeAsync, stop).ConfigureAwait(false);
            if (end.Index != point.Index)
                throw new PastRefusedException(PastFault.Unavailable, $"{member} did not send the requested log entries");
            await writer.FinishAsync(stop).ConfigureAwait(false);
        }

        ulong since = start.Index == 0 ? 0 : Math.Max(start.Date, end.Calendar.FirstDate);
        return new ArchivedShard(shard.Id, point) { End = end, Chain = new Chain(name, since, bytes, 0) };

        async Task<bool> TakeAsync(ReadOnlyMemory<byte> piece)
        {
            (PastPieceKind kind, ReadOnlyMemory<byte> body) = PastPiece.Open(piece);
            if (kind == PastPieceKind.End) return false;
            if (kind == PastPieceKind.Start) end = start = LogEnd.OfStart(body.Span) with { Setbacks = before?.End.Setbacks ?? [] };
            if (kind == PastPieceKind.Entries) end = end.After(body.Span);
            bytes += (ulong)body.Length;
            await writer.WriteAsync(kind, body, stop).ConfigureAwait(false);
            return true;
        }
    }
}
