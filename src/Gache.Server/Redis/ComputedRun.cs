using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Many;
using Gache.Store.Slots;
using Gache.Store.Transactions;

namespace Gache.Server.Redis;

/// <summary>
/// Carries out commands that cannot be sent as steps: reads their keys, computes the changes, and proposes one transaction that compares the
/// revisions that were read.
/// </summary>
/// <remarks>It repeats only if the comparison failed, because then nothing was changed. <see cref="KeyTurns"/> makes that rare.</remarks>
internal sealed class ComputedRun(RedisSession session, Permit permit) : IDisposable
{
    /// <summary>The most tries while other clients change the same keys.</summary>
    public const int MostTries = 64;

    private const int TriesAtOnce = 4;
    private const int FewCommands = 16; // more of them may take seconds
    private const string Busy = "TRYAGAIN others are changing these keys all the time; nothing was done";
    private const string Late = "TRYAGAIN the node did not get to this command in time; nothing was done";
    private const string TooLong = "ERR these commands take too long together; nothing was done. Send fewer, or one command with many fields or items: each change of a hash or a list writes all of it";

    private static readonly Dictionary<ReadOnlyMemory<byte>, ulong> NoneWatched = new(KeyBytes.Comparer);

    private readonly ComputedKeys keys = new(session.Server.Settings.MaxValueBytes);
    private readonly ByteWriter replies = new();
    private readonly BudgetShare held = new(session.Server.Answers); // for large values that were read
    private readonly long longestRound = (long)(session.Server.Settings.RedisPatience.TotalMilliseconds / 4); // commands that take longer would be late again after a repeat
    private readonly long latest = Environment.TickCount64 + (long)(session.Server.Settings.RedisPatience.TotalMilliseconds * 3 / 4); // the time after which no step begins: soon the client is told "unknown", and goes on
    private int? turn; // taken only for a change that another client's could prevent

    /// <summary>Carries out one command, or those of a transaction, and writes the reply of each.</summary>
    /// <param name="calls">The commands.</param>
    /// <param name="reply">Takes the replies.</param>
    /// <param name="isTransaction">True if the replies are the elements of one.</param>
    /// <param name="watched">The keys that must not have changed, with their revisions; null for none.</param>
    /// <returns>False if a watched key was changed. Then nothing was done or written.</returns>
    public async Task<bool> RunAsync(IReadOnlyList<RespArgs> calls, RespWriter reply, bool isTransaction = false, IReadOnlyDictionary<ReadOnlyMemory<byte>, ulong>? watched = null)
    {
        try
        {
            return await TryAsync(calls, reply, isTransaction, watched).ConfigureAwait(false);
        }
        finally
        {
            if (turn is { } taken) session.Server.Turns.Give(taken);
            turn = null;
        }
    }

    /// <summary>Reads the revisions of keys. It holds none of their values.</summary>
    public async Task<(RedisStep[] Reads, string? Error)> LookAsync(IEnumerable<ReadOnlyMemory<byte>> wanted)
    {
        RedisStep[] reads = [.. wanted.Select(key => new RedisStep().Read(permit, key, needsValue: false))];
        string? error = await RunAsync(reads, () =>
        {
            foreach (RedisStep read in reads) read.Trim();
            return true;
        }).ConfigureAwait(false);
        return (reads, error);
    }

    /// <inheritdoc/>
    public void Dispose() => held.Dispose();

    private bool IsLate => Environment.TickCount64 > latest;

    /// <summary>Takes the turn of a key.</summary>
    /// <returns>False if another command had it. Then the keys must be read again.</returns>
    private async Task<bool> IsFirstInTurnAsync(ReadOnlyMemory<byte> key)
    {
        int wanted = KeyBytes.Comparer.GetHashCode(key);
        ValueTask<bool> taking = session.Server.Turns.TakeAsync(wanted, session.Server.Settings.RedisPatience / 2);
        bool isFirst = taking.IsCompleted;
        if (await taking.ConfigureAwait(false)) turn = wanted;
        return isFirst;
    }

    private async Task<bool> TryAsync(IReadOnlyList<RespArgs> calls, RespWriter reply, bool isTransaction, IReadOnlyDictionary<ReadOnlyMemory<byte>, ulong>? watched)
    {
        if (calls.Count > FewCommands) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // other clients need this thread
        string? error = null;
        for (int tries = 0; tries < MostTries && error is null; tries++)
        {
            if (tries >= TriesAtOnce) await Task.Delay(Random.Shared.Next(1, 8)).ConfigureAwait(false); // random pauses, so that some of many competing clients succeed
            if (tries > 0)
            {
                (error, bool isWatchedChanged) = await ForgetAsync(watched).ConfigureAwait(false);
                if (isWatchedChanged) return false;
            }

            error ??= await ComputeAsync(calls, reply.IsVersion3).ConfigureAwait(false);
            if (error is not null) break;
            foreach ((ReadOnlyMemory<byte> key, ulong revision) in watched ?? NoneWatched)
                if (keys.Known(key) is { } now && (now.Exists ? now.Revision : 0) != revision) return false;

            TxnCommand? txn = keys.ToTxn(watched ?? NoneWatched);
            if (txn is null) return Answer(reply, isTransaction ? calls.Count : null);

            if (IsLate) error = Late;
            else if (txn.Slot is not { } slot) error = RedisErrors.CrossSlot;
            else if (txn.Compare.Count > TxnCommand.MaxOperations || txn.Then.Count > TxnCommand.MaxOperations || txn.Bytes > TxnCommand.MaxBytes)
                error = $"ERR a transaction changes at most {TxnCommand.MaxOperations} keys and {TxnCommand.MaxBytes} bytes";
            else if (turn is null && txn.Then.Count > 0 && txn.Compare.Count > (watched?.Count ?? 0) && !await IsFirstInTurnAsync(txn.Then[0].Key).ConfigureAwait(false))
                error = turn is null ? Busy : null;
            else
            {
                RedisStep step = new RedisStep().Txn(permit, txn.Encode(), slot);
                error = await RunAsync([step]).ConfigureAwait(false);
                if (txn.Then.Count == 0 && error is not null && RedisErrors.IsUnknown(error)) error = "TRYAGAIN a node did not answer; the transaction changes nothing";
                foreach (TxnOperation change in txn.Then) session.Met(change.Key);
                if (error is null && TxnAnswer.Parse(step.Result.Answer.Body) is { Succeeded: true })
                    return Answer(reply, isTransaction ? calls.Count : null);

                if (error is null && txn.Compare.Count == watched?.Count) return false; // only watched keys were compared
            }
        }

        reply.Error(error ?? Busy);
        return true;
    }

    /// <summary>Prepares another try: all keys are read again, and of the watched ones the revisions at once.</summary>
    private async Task<(string? Error, bool IsWatchedChanged)> ForgetAsync(IReadOnlyDictionary<ReadOnlyMemory<byte>, ulong>? watched)
    {
        keys.Forget();
        if (watched is not { Count: > 0 }) return (null, false);
        (RedisStep[] reads, string? error) = await LookAsync(watched.Keys).ConfigureAwait(false);
        return (error, error is null && Array.Exists(reads, read => (read.Result.Answer.Existed ? read.Result.Answer.Revision : 0) != watched[read.Key]));
    }

    private bool Answer(RespWriter reply, int? count)
    {
        if (count is { } elements) reply.Array(elements);
        reply.Raw(replies.Written);
        return true;
    }

    /// <summary>Computes the commands, and reads keys until all keys that they need are known.</summary>
    private async Task<string?> ComputeAsync(IReadOnlyList<RespArgs> calls, bool isVersion3)
    {
        while (true)
        {
            long began = Environment.TickCount64;
            keys.Restart();
            replies.Clear();
            var scratch = new RespWriter(replies) { IsVersion3 = isVersion3, Most = session.Server.Settings.MaxReplyBytes };
            foreach (RespArgs args in calls)
            {
                if (IsLate && Environment.TickCount64 - began > longestRound) return TooLong;
                RedisCommand command = CommandTable.Find(args.Span(0))!;
                if (command.Compute is { } compute) compute(keys, args, scratch);
                else command.Answer!(session, args, scratch);
                if (scratch.IsOver) return RedisErrors.ReplyTooLarge(scratch.Most);
            }

            if (keys.Unread.Count == 0) return session.Connection!.TakeRoom(replies.Written.Length);
            if (await ReadAsync([.. keys.Unread]).ConfigureAwait(false) is { } error) return error;
        }
    }

    private async Task<string?> ReadAsync(ReadOnlyMemory<byte>[] unread)
    {
        if (unread.Length > TxnCommand.MaxOperations) return $"ERR a transaction looks at most at {TxnCommand.MaxOperations} keys";
        if (Array.Exists(unread, key => Slot.Of(key.Span) != Slot.Of(unread[0].Span))) return RedisErrors.CrossSlot;
        RedisStep[] reads = [.. unread.Select(key => new RedisStep().Read(permit, key))];
        string? full = null;
        string? error = await RunAsync(reads, () => (full = Hold(reads)) is null).ConfigureAwait(false);
        if ((error ?? full) is { } refused) return refused;
        foreach (RedisStep read in reads)
        {
            if (read.HasMetKey) session.Met(read.Key);
            keys.Know(read.Key, new ReadKeyState(read.Result.Answer.Existed, read.Result.Answer.Revision, read.Result.Value, read.Result.ExpiresInMilliseconds));
        }

        return null;
    }

    /// <summary>Reserves memory for the values that have arrived, before more of them are read (P10).</summary>
    /// <returns>The error if there are too many; else null.</returns>
    private string? Hold(RedisStep[] reads)
    {
        long bytes = keys.ReadBytes + reads.Sum(static read => (long)read.Result.Value.Length);
        if (bytes > TxnCommand.MaxBytes) return $"ERR the keys of a transaction have at most {TxnCommand.MaxBytes} bytes";
        if (bytes <= Math.Max(session.Server.FlushAt, held.Bytes) || held.TryGrow(bytes - held.Bytes)) return null;
        session.Server.Router.Clients.MakeRoom(session.Server.Answers);
        return "TRYAGAIN this node holds too many large values at once; nothing was changed";
    }

    private async Task<string?> RunAsync(RedisStep[] steps, Func<bool>? hasRoom = null)
    {
        if (session.Server.Shard is not { } own) return RedisErrors.Starting;
        if (IsLate) return Late;
        using var gone = new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Max(1, latest + (longestRound * 3 / 4) - Environment.TickCount64))); // shortly before the client is told "unknown"
        await session.Server.Batch.RunAsync(own, steps, () =>
            hasRoom?.Invoke() is not false && !IsLate, gone: gone.Token).ConfigureAwait(false);
        return steps.Select(static step => step.Error).FirstOrDefault(static error => error is not null) ?? (IsLate && Array.Exists(steps, static step => !step.IsDone) ? Late : null);
    }
}
