using System.Threading.Tasks.Sources;
using Gache.Replication.Requests;
using Gache.Store;
using Gache.Store.Items;
using Gache.Store.Memory;
using Gache.Store.Time;

namespace Gache.Replication.Reads;

/// <summary>A read on its way through the replica. Pooled. Small values are copied into its own buffer, and large ones are pinned.</summary>
internal sealed class ReadOperation : RoundOperation, IValueTaskSource<ReadAnswer>, IDisposable
{
    private ManualResetValueTaskSourceCore<ReadAnswer> source;
    private ReadAnswer answer;
    private byte[] buffer = [];
    private LargeValue? large;

    public ReadOnlyMemory<byte> Key { get; private set; }

    /// <summary>See <see cref="ReadTerms.MaxPackedBytes"/>.</summary>
    public int MaxPackedBytes { get; private set; }

    public override int QueuedBytes => Key.Length;

    public static ReadOperation Rent(ReadOnlyMemory<byte> key, ReadLevel level, int maxPackedBytes = 0)
    {
        ReadOperation operation = OperationPool<ReadOperation>.Rent() ?? new ReadOperation();
        (operation.Key, operation.Level, operation.Round, operation.Waiting) = (key, level, 0, null);
        operation.MaxPackedBytes = maxPackedBytes;
        return operation;
    }

    public ValueTask<ReadAnswer> AsValueTask() => new(this, source.Version);

    public override void Refuse(Refusal refusal) => answer = new ReadAnswer(refusal);

    /// <summary>Reads the store. Called by the store's owner.</summary>
    /// <param name="store">The store.</param>
    /// <param name="slot">The key's slot.</param>
    /// <param name="now">Returns the present. Called only if the key expires.</param>
    public void Serve(KeyValueStore store, int slot, Func<Moment> now)
    {
        if (!store.TryGet(slot, Key.Span, out ValueRef value))
        {
            answer = new ReadAnswer(isFound: false, revision: 0, default, this);
            return;
        }

        ulong? expiresIn = value.Expires ? store.RemainingMilliseconds(slot, value, now()) : null;
        if (value.IsHead && store.PackIfSmall(slot, value) is { } small) // its reader need not reserve memory and ask again
        {
            answer = new ReadAnswer(true, value.Revision, small, this, expiresIn);
            return;
        }

        if (value.IsHead)
        {
            CollectionHead head = value.Head!.Value;
            byte[]? packed = store.Pack(slot, value, MaxPackedBytes);
            answer = new ReadAnswer(true, value.Revision, packed, this, expiresIn) { Collection = store.SizeOf(slot, head) };
            return;
        }

        if (value.IsLarge)
        {
            large = value.Pin();
            answer = new ReadAnswer(true, value.Revision, large.Memory, this, expiresIn) { MayLeaveMemory = value.MayLeaveMemory };
            return;
        }

        int length = value.Bytes.Length;
        if (buffer.Length < length) buffer = new byte[Math.Max(256, length)];
        value.Bytes.CopyTo(buffer);
        answer = new ReadAnswer(true, value.Revision, buffer.AsMemory(0, length), this, expiresIn);
    }

    public override void DropAnswer()
    {
        large?.Release();
        (large, answer) = (null, default);
    }

    public override void Complete() => source.SetResult(answer);

    public ReadAnswer GetResult(short token)
    {
        ReadAnswer result = source.GetResult(token);
        source.Reset();
        if (result.Refusal is not null) Dispose();
        return result;
    }

    /// <summary>Frees the operation for the next request, after the value was sent.</summary>
    public void Dispose()
    {
        DropAnswer();
        Key = default;
        OperationPool<ReadOperation>.Return(this);
    }

    public ValueTaskSourceStatus GetStatus(short token) => source.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        source.OnCompleted(continuation, state, token, flags);
}
