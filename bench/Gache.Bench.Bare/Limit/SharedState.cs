using System.Buffers;
using System.IO.Pipelines;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Bench.Bare.Limit;

/// <summary>The server's store, protected by a lock.</summary>
internal sealed class SharedState : IDisposable
{
    private const int Ahead = KeyValueStore.MaxExpected;

    private readonly Lock gate = new();
    private readonly ReadOnlyMemory<byte>[] next = new ReadOnlyMemory<byte>[Ahead]; // the keys of the next writes
    private readonly KeyValueStore store = new();

    /// <summary>Applies the writes of a batch and stores each one's revision in its waiter.</summary>
    public void Apply(Waiter? newest)
    {
        lock (gate)
        {
            for (Waiter? each = newest; each is not null;)
            {
                int count = 0;
                for (Waiter? ahead = each; count < Ahead && ahead is not null; ahead = ahead.Next)
                    next[count++] = Command.KeyOf(ahead.Command);

                if (count > 1) store.Expect(next.AsSpan(0, count), areWritten: true);
                for (; count > 0; count--, each = each.Next) each!.Revision = store.Apply(store.AppliedIndex + 1, each.Command).Revision;
            }
        }
    }

    /// <summary>Applies a batch that was received from the leader.</summary>
    public void Apply(ReadOnlySpan<byte> batch)
    {
        lock (gate)
        {
            while (!batch.IsEmpty)
            {
                int count = 0;
                for (ReadOnlySpan<byte> ahead = batch; count < Ahead && !ahead.IsEmpty;)
                    next[count++] = Command.TryParse(Batch.Take(ref ahead), out CommandView view) ? view.Key.ToArray() : null;

                if (count > 1) store.Expect(next.AsSpan(0, count), areWritten: true);
                for (; count > 0; count--) store.Apply(store.AppliedIndex + 1, Batch.Take(ref batch));
            }
        }
    }

    /// <summary>Copies a value.</summary>
    /// <returns>Null if the key does not exist.</returns>
    public byte[]? Read(ReadOnlySpan<byte> key, out ulong revision)
    {
        lock (gate)
        {
            bool isFound = store.TryGet(key, out ValueRef value);
            revision = isFound ? value.Revision : 0;
            return isFound ? value.Bytes.ToArray() : null;
        }
    }

    /// <summary>Writes the values of keys as replies of Redis.</summary>
    public void Read(ReadOnlySpan<ReadOnlyMemory<byte>> keys, PipeWriter replies)
    {
        lock (gate)
        {
            for (int i = 0; i < keys.Length; i++)
            {
                if (keys.Length > 1 && i % Ahead == 0) store.Expect(keys[i..Math.Min(keys.Length, i + Ahead)]);
                if (store.TryGet(keys[i].Span, out ValueRef value)) LimitSession.WriteBulk(replies, value.Bytes);
                else replies.Write("$-1\r\n"u8);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => store.Dispose();
}
