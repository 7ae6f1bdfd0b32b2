using System.Buffers;
using System.IO.Pipelines;
using Gache.Store.Commands;

namespace Gache.Bench.Bare.Limit;

/// <summary>
/// The same limit for clients of Redis: each SET is in the store and in a log that was synced, and the writes of all clients share a sync.
/// It takes every command except GET for a SET of its last two words.
/// </summary>
internal static class LimitRedis
{
    /// <summary>Serves until the process is ended.</summary>
    /// <param name="args">The file of the log, and the host's arguments, such as <c>--urls http://127.0.0.1:8001</c>.</param>
    public static int Run(string[] args)
    {
        InlineHost.Prepare();
        using var state = new SharedState();
        var writes = new SharedWrites(new LogFile(args[0]), new Followers { Answered = static (_, _) => { } }, state);
        new Thread(writes.Run) { IsBackground = true }.Start();
        return InlineHost.Run(args[1..], connection => AnswerAsync(connection.Transport, state, writes));
    }

    private static async Task AnswerAsync(IDuplexPipe client, SharedState state, SharedWrites writes)
    {
        var begun = new List<ValueTask<ulong>>();
        while (await client.Input.ReadAsync() is { IsCompleted: false } read)
        {
            begun.Clear();
            SequencePosition end = Begin(read.Buffer, client.Output, state, writes, begun);
            client.Input.AdvanceTo(end, read.Buffer.End);
            for (int i = begun.Count - 1; i >= 0; i--) await begun[i]; // they complete in order, so only the last one makes this method wait
            for (int i = 0; i < begun.Count; i++) client.Output.Write("+OK\r\n"u8);
            await client.Output.FlushAsync();
        }
    }

    /// <summary>Begins all writes that have arrived, and answers all reads. redis-benchmark sends either only reads or only writes.</summary>
    private static SequencePosition Begin(in ReadOnlySequence<byte> arrived, PipeWriter replies, SharedState state, SharedWrites writes, List<ValueTask<ulong>> begun)
    {
        var reader = new SequenceReader<byte>(arrived);
        byte[] key = [], value = [];
        while (true)
        {
            SequencePosition end = reader.Position;
            if (!BareRedis.TryNumber(ref reader, out int words)) return end;
            bool isGet = false;
            for (int i = 0; i < words; i++)
            {
                if (!BareRedis.TryNumber(ref reader, out int length) || reader.Remaining < length + 2) return end;
                isGet |= i == 0 && reader.IsNext("GET"u8);
                if (i > 0 || !isGet) (key, value) = (value, reader.UnreadSequence.Slice(0, length).ToArray());
                reader.Advance(length + 2);
            }

            if (!isGet)
            {
#pragma warning disable CA2012 // Each is awaited once, by the caller.
                begun.Add(writes.WriteAsync(Command.EncodeSet(key, value)));
#pragma warning restore CA2012
                continue;
            }

            byte[]? found = state.Read(value, out _);
            if (found is null) replies.Write("$-1\r\n"u8);
            else
            {
                replies.Write("$100\r\n"u8); // the size that the comparison uses
                replies.Write(found);
                replies.Write("\r\n"u8);
            }
        }
    }
}
