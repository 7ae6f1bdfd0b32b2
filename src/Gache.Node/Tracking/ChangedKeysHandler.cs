using Gache.Cluster.Calls;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Node;

namespace Gache.Node.Tracking;

/// <summary>Both ends of <see cref="CallKind.ChangedKeys"/>. Only a leader that hears a quorum says that nothing has changed.</summary>
/// <remarks>
/// A question is the shard (16 bytes) and a place (16, 8, 4, 8, 8). An answer is a place, two flags (1, 1) and the keys. An empty answer
/// is a refusal.
/// </remarks>
internal sealed class ChangedKeysHandler(Router router, Func<IShard?> own) : ICallHandler
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the history of a shard if this node leads it; else null.</summary>
    public ChangeHistory? HistoryOf(ShardId shard) =>
        own() is { Status: { Role: ReplicaRole.Leader, IsLeaderHeard: true } status } here && status.Shard == shard ? here.History : null;

    /// <summary>Gets the next changes from a shard's leader, which waits a moment for some. Returns null if none answers.</summary>
    public async Task<ChangedKeys?> AskAsync(ShardId shard, HistoryPlace place)
    {
        if (HistoryOf(shard) is not null) return await WaitAsync(shard, place).ConfigureAwait(false);
        if (router.OtherLeaderOf(own(), shard) is not { } leader) return null;
        var question = new ByteWriter(64);
        question.WriteUInt128(shard.Value);
        Write(question, place);
        CallResult result = await router
            .CallAsync(leader, Router.NoSlot, CallKind.ChangedKeys, question.WrittenMemory, isRead: true, default, CallTimeout)
            .ConfigureAwait(false);
        var reader = new ByteReader(result.Body.Span);
        var changed = new ChangedKeys(ReadPlace(ref reader), reader.ReadBoolean(), reader.ReadBoolean(), result.Body[^reader.Remaining..]);
        return result.Outcome == CallOutcome.Answered && reader.IsValid ? changed : null;
    }

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        var reader = new ByteReader(body.Span);
        (ShardId shard, HistoryPlace place) = (new ShardId(reader.ReadUInt128()), ReadPlace(ref reader));
        if (reader.IsValid) _ = AnswerAsync(shard, place, answer);
        else answer(default);
    }

    private static void Write(ByteWriter writer, HistoryPlace place)
    {
        writer.WriteUInt128(place.Id.Node.Value);
        writer.WriteUInt64(place.Id.ProcessNonce);
        writer.WriteUInt32(place.Id.Resets);
        writer.WriteUInt64((ulong)place.Offset);
        writer.WriteUInt64(place.Revision);
    }

    private static HistoryPlace ReadPlace(ref ByteReader reader) => new(
        new(new NodeId(reader.ReadUInt128()), reader.ReadUInt64(), reader.ReadUInt32()), (long)reader.ReadUInt64(), reader.ReadUInt64());

    private async Task AnswerAsync(ShardId shard, HistoryPlace place, Action<ReadOnlyMemory<byte>> answer)
    {
        await router.Yield();
        var writer = new ByteWriter();
        if (await WaitAsync(shard, place).ConfigureAwait(false) is { } changed)
        {
            Write(writer, changed.Place);
            writer.WriteBoolean(changed.HasGap);
            writer.WriteBoolean(changed.IsAtEnd);
            writer.WriteBytes(changed.Keys.Span);
        }

        answer(writer.WrittenMemory);
    }

    private async Task<ChangedKeys?> WaitAsync(ShardId shard, HistoryPlace place)
    {
        if (HistoryOf(shard) is not { } history) return null;
        var grown = new TaskCompletionSource();
        Action wake = () => grown.TrySetResult();
        history.Grown += wake;
        if (history.Id == place.Id && history.End == place.Offset)
            await grown.Task.WaitAsync(LongestWait, router.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        history.Grown -= wake;
        return HistoryOf(shard) == history ? ChangedKeys.After(history, place) : null;
    }
}
