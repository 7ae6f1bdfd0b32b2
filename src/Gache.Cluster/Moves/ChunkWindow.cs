using Gache.Store.Commands;

namespace Gache.Cluster.Moves;

/// <summary>Sends the chunks of one stream, several at a time.</summary>
/// <remarks>
/// The target's apply takes chunks only in their order, and ignores repeats. If one is lost or overtaken, it refuses the later ones.
/// So after any failure, the unconfirmed chunks go again, one by one. Only the answers to these repeats can end the stream.
/// </remarks>
/// <param name="begin">The command that has begun the stream.</param>
/// <param name="chunksAtOnce">The most chunks without an answer.</param>
/// <param name="ask">Sends a chunk once.</param>
/// <param name="insist">Sends a chunk, and repeats that for a while if the target cannot answer.</param>
internal sealed class ChunkWindow(
    SlotCommand begin, int chunksAtOnce, Func<byte[], Task<MoveAnswer>> ask, Func<byte[], Task<MoveAnswer>> insist)
{
    /// <summary>One record may be larger than a chunk, so the bytes have a limit of their own.</summary>
    private const int MaxBytes = 2 << 20;

    private readonly Queue<(byte[] Command, Task<MoveAnswer> Answer)> sent = new();
    private ulong nextNumber;
    private int sentBytes;

    /// <summary>The number of the stream.</summary>
    public ulong Stream => begin.Stream;

    /// <summary>Sends a chunk, and waits until another may follow.</summary>
    /// <param name="records">Its records. Nothing is sent if there are none.</param>
    /// <param name="isHanded">True if the source has handed the slot over.</param>
    /// <param name="isLast">True to wait until the target has committed all chunks.</param>
    /// <returns><see cref="MoveAnswer.Done"/>, or the answer that ends the stream.</returns>
    public async Task<MoveAnswer> SendAsync(byte[] records, bool isHanded, bool isLast)
    {
        if (records.Length > 0)
        {
            SlotCommand import =
                begin with { Kind = CommandKind.Import, Number = nextNumber++, Checksum = isHanded ? SlotCommand.Handed : 0 };
            byte[] command = import.Encode(records);
            sentBytes += command.Length;
            sent.Enqueue((command, ask(command)));
        }

        while (sent.Count >= (isLast ? 1 : chunksAtOnce) || sentBytes >= MaxBytes)
        {
            if (await sent.Peek().Answer.ConfigureAwait(false) != MoveAnswer.Done) return await RepeatAsync().ConfigureAwait(false);
            sentBytes -= sent.Dequeue().Command.Length;
        }

        return MoveAnswer.Done;
    }

    private async Task<MoveAnswer> RepeatAsync()
    {
        sentBytes = 0;
        while (sent.TryDequeue(out (byte[] Command, Task<MoveAnswer> Answer) chunk))
        {
            if (chunk.Answer is { IsCompletedSuccessfully: true } && await chunk.Answer.ConfigureAwait(false) == MoveAnswer.Done) continue;
            MoveAnswer answer = await insist(chunk.Command).ConfigureAwait(false);
            if (answer != MoveAnswer.Done) return answer;
        }

        return MoveAnswer.Done;
    }
}
