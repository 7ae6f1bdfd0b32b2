using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Unicode;
using Gache.Store.Commands;

namespace Gache.Bench.Bare.Limit;

/// <summary>Does the least that a client's commands need: a read waits for a round, and a write for two disks.</summary>
/// <remarks>
/// It is no Redis. Every write is stored as a SET, every password is right, and ZRANGE always gets the same 100 members.
/// </remarks>
internal sealed class LimitSession(IDuplexPipe client, LimitShard shard, LimitJobs jobs, CancellationToken gone)
{
    private static readonly byte[] Members = Encoding.ASCII.GetBytes(
        $"*200\r\n{string.Concat(Enumerable.Range(0, 100).Select(static i => $"$19\r\nmember:{i:D12}\r\n$6\r\n{7_501 + i}.5\r\n"))}");

    private readonly PipeWriter replies = client.Output;
    private readonly List<ReadOnlyMemory<byte>> args = [];
    private readonly List<ReadOnlyMemory<byte>> wanted = []; // the keys of reads in a row, which the store looks up together
    private readonly List<ValueTask<ulong>> begun = []; // the replies leave when these have completed
    private int? queued; // commands since MULTI
    private bool hasRead;
    private byte[]? pushed;
    private byte[]? awaitedKey;

    /// <summary>Answers commands until the client closes the connection.</summary>
    public async Task RunAsync()
    {
        while (await client.Input.ReadAsync() is { IsCompleted: false } read)
        {
            ReadOnlyMemory<byte> rest = read.Buffer.IsSingleSegment ? read.Buffer.First : read.Buffer.ToArray();
            while (CommandParser.TryTake(ref rest, args)) Execute();
            ReadWanted();
            client.Input.AdvanceTo(read.Buffer.GetPosition(read.Buffer.Length - rest.Length), read.Buffer.End);
            if (hasRead) await shard.ConfirmAsync();
            for (int i = begun.Count - 1; i >= 0; i--) await begun[i];
            if (pushed is not null) jobs.Add(pushed);
            if (awaitedKey is not null)
            {
                byte[] job = await jobs.TakeAsync(gone);
                await shard.Writes.WriteAsync(Command.EncodeSet(awaitedKey, []));
                WriteArrayHead(2);
                WriteBulk(replies, awaitedKey);
                WriteBulk(replies, job);
            }

            begun.Clear();
            (hasRead, pushed, awaitedKey) = (false, null, null);
            await replies.FlushAsync();
        }
    }

    /// <summary>Writes a value as a reply.</summary>
    public static void WriteBulk(IBufferWriter<byte> replies, ReadOnlySpan<byte> value)
    {
        const int MostBytesAround = 16;
        Span<byte> free = replies.GetSpan(value.Length + MostBytesAround);
        Utf8.TryWrite(free, $"${value.Length}\r\n{value}\r\n", out int length);
        replies.Advance(length);
    }

    private void Execute()
    {
        bool isGet = Is("GET"u8);
        if (!isGet) ReadWanted();
        if (isGet || Is("MGET"u8))
        {
            hasRead = true;
            if (args.Count > 2) WriteArrayHead(args.Count - 1);
            wanted.AddRange(CollectionsMarshal.AsSpan(args)[1..]);
        }
        else if (Is("ZRANGE"u8))
        {
            hasRead = true;
            replies.Write(Members);
        }
        else if (Is("BRPOP"u8))
        {
            awaitedKey = args[1].ToArray();
        }
        else if (Is("EXEC"u8))
        {
            WriteArrayHead(queued!.Value);

            // Sidekiq's heartbeat wants numbers, and takes the last reply for a signal.
            for (int i = 1; i <= queued; i++) replies.Write(i < queued ? ":1\r\n"u8 : "$-1\r\n"u8);
            queued = null;
        }
        else
        {
            if (Is("LPUSH"u8)) pushed = args[2].ToArray();
#pragma warning disable CA2012 // RunAsync awaits each once.
            if (args.Count > 2) begun.Add(shard.Writes.WriteAsync(Command.EncodeSet(args[1].Span, args[2].Span)));
#pragma warning restore CA2012
            replies.Write(queued is null ? "+OK\r\n"u8 : "+QUEUED\r\n"u8);
            queued = Is("MULTI"u8) ? 0 : queued + 1;
        }
    }

    private void ReadWanted()
    {
        if (wanted.Count > 0) shard.State.Read(CollectionsMarshal.AsSpan(wanted), replies);
        wanted.Clear();
    }

    private void WriteArrayHead(int count) => Encoding.ASCII.GetBytes($"*{count}\r\n", replies);

    private bool Is(ReadOnlySpan<byte> name) => Ascii.EqualsIgnoreCase(args[0].Span, name);
}
