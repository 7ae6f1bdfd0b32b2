using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Transactions;

namespace Gache.Node.Commands.Compat;

/// <summary>
/// Executes calls at a shard that cannot rehearse them. The client's node reads the keys, runs the same functions on copies, and proposes
/// one transaction that compares the revisions that it read. It repeats only if that comparison failed.
/// </summary>
/// <param name="router">Finds and calls the leaders.</param>
/// <param name="timeout">How long a leader may take.</param>
/// <param name="runner">Runs the parts of a call that is split.</param>
internal sealed class ComputedRun(Router router, TimeSpan timeout, CommandRunner runner)
{
    /// <summary>The most tries while other clients change the same keys.</summary>
    public const int MaxTries = 64;

    private const int TriesAtOnce = 4;

    private const string CrossSlot = "CROSSSLOT Keys in request don't hash to the same slot: give them the same {tag}, "
        + "or run gache cluster upgrade, after which the keys only need to be in the same shard";

    private static readonly RespError Busy =
        new(ErrorKind.Overloaded, "TRYAGAIN other clients keep changing these keys; nothing was done");

    private static readonly RespError NeedsUpgrade = new(
        ErrorKind.NeedsNewerLeader,
        "ERR this command needs an upgraded shard. Scripts, channels and the databases 1 to 15 need feature level 3. "
        + "Newer commands and the empty key need a leader with this node's version. Upgrade all nodes, then run gache cluster upgrade");

    private static readonly RespError ExpiryTooFar = new(
        ErrorKind.FeatureLevel,
        "ERR invalid expire time: the maximum is 10 years; nothing was done. "
        + "This limit applies until you run gache cluster upgrade, and also in very slow transactions");

    private static readonly RespError TooLarge = new(
        ErrorKind.FeatureLevel,
        $"ERR a transaction is limited to {TxnCommand.MaxOperations} keys and {TxnCommand.MaxBytes} bytes "
        + "until you run gache cluster upgrade");

    private static readonly RespError TooManyKeys = new(
        ErrorKind.FeatureLevel,
        $"ERR a command is limited to {ManyLimits.MaxJoinedReads} keys and {ManyLimits.MaxJoinedBytes} bytes "
        + "until you run gache cluster upgrade");

    private readonly BatchRun batch = new(new ManyWork(router, timeout).RunAsync, router, followsLeader: true);

    /// <summary>Lets changes of one key take turns, by its hash. Otherwise most of them would fail their comparison.</summary>
    private readonly KeyedSemaphore<int> turns = new(router, maxRunning: 1);

    /// <summary>
    /// Returns true if calls should come here without a try at the leader: their shard and this node's own are below level 3, and the
    /// calls lose nothing but their receipt by it.
    /// </summary>
    public bool IsQuicker(IShard own, ClusterPeer? peer, List<CommandCall> calls) =>
        own.Status is { FeatureLevel: > 0 and < FeatureLevels.Third, HasCaughtUp: true } status
        && (Router.IsOfOwnShard(peer, status) || router.Cluster?.View.Find(peer!.Node)?.Record.FeatureLevel < FeatureLevels.Third)
        && calls.TrueForAll(static call =>
            call is { IsTransaction: false, NeedsLeader: false, Watched.Count: 0, Commands: [var one] }
            && (one.Row.Has(CommandTraits.PlainRead)
                || one.Row.Plain?.Encode(one.Args, new PlainOptions(call.Options.MaxValueBytes)) is not null));

    /// <summary>Executes the first steps: reads, or plain writes, or one other call.</summary>
    /// <remarks><paramref name="why"/> says how the leader has handed the first step back.</remarks>
    /// <returns>The results of these steps.</returns>
    public async Task<ShardResult[]> RunAsync(IShard own, ShardOperation[] steps, ShardResultKind why, CancellationToken gone)
    {
        if (IsTooLarge(steps[0].Call!)) return [ShardResult.Error(TooManyKeys)];
        if (why == ShardResultKind.MustCompute)
            return [await ComputeAsync(own, steps[0], RedisErrors.TooMuchWork, gone).ConfigureAwait(false)];

        CommandCall first = steps[0].Call!;
        if (first.NeedsLeader) return [Error(NeedsUpgrade)];
        steps = [.. steps.TakeWhile(static step => !step.Call!.NeedsLeader && !IsTooLarge(step.Call))];
        if (first is { IsReadOnly: true, IsTransaction: false }) return await ReadAsync(own, steps, gone).ConfigureAwait(false);
        KeyOperation[] writes = [.. steps.Select(PlainWriteOf).TakeWhile(static write => write is not null).OfType<KeyOperation>()];
        if (writes.Length > 0)
        {
            await batch.RunAsync(own, writes, () => !gone.IsCancellationRequested, gone: gone).ConfigureAwait(false);
            return [.. writes.Select((write, i) => EndOf(write, steps[i].Call!))];
        }

        // Other shards may have written their parts of this MSET, so it must not be refused for its slots.
        bool isPartOfMset = steps[0].IsPart && first.CanBeSplit && !IsRemoval(first);
        if (!isPartOfMset && (!IsRemoval(first) || FitsOneTxn(first)))
            return [first.IsOnOneSlot ? await ComputeAsync(own, steps[0], TooLarge, gone).ConfigureAwait(false) : Error(CrossSlot)];

        IEnumerable<int[]> parts = SplitCall.BySlot(first).SelectMany(static keys => keys.Chunk(TxnCommand.MaxOperations));
        return [await SplitCall.RunAsync(runner, own, steps[0], [.. parts.Select(Enumerable.ToList)], gone).ConfigureAwait(false)];
    }

    private static ShardResult Error(RespError error) => ShardResult.Error(error) with { IsTemporary = error.IsTemporary };

    /// <summary>Returns true if the keys of a call do not fit into one call of reads. A transaction has lower limits of its own.</summary>
    private static bool IsTooLarge(CommandCall call) =>
        call.Bytes > ManyLimits.MaxJoinedBytes || (!call.IsTransaction && call.Keys().Skip(ManyLimits.MaxJoinedReads).Any())
        || call.Keys().Any(static key => key.Length > StoreLimits.MaxKeyBytes); // a node that starts does not know its level yet

    /// <summary>Returns the largest reply. Its values and the reply itself must both fit into one budget.</summary>
    private static int MaxReplyBytesOf(CommandCall call, BudgetShare share) =>
        (int)Math.Min(Math.Min(call.Options.MaxReplyBytes, ManyLimits.MaxBatchBytes), share.Budget.LimitBytes / 5 * 2);

    private static RespError ReplyTooLarge(int maxBytes) => RedisErrors.ReplyTooLarge(maxBytes, "run gache cluster upgrade");

    private static bool IsRemoval(CommandCall call) =>
        !call.IsTransaction && call.Commands[0].Row is { IsWrite: true, Merge: ReplyMerge.Sum };

    private static bool FitsOneTxn(CommandCall removal) =>
        removal.IsOnOneSlot && removal.Commands[0].Args.Count - 1 <= TxnCommand.MaxOperations;

    /// <summary>Returns the write of a call that needs no read; null for any other call.</summary>
    private KeyOperation? PlainWriteOf(ShardOperation step)
    {
        if (step.Call is not { IsTransaction: false, Watched.Count: 0, Commands: [var one] } call) return null;
        var options = new PlainOptions(call.Options.MaxValueBytes, (ulong)router.Time.GetUtcNow().ToUnixTimeMilliseconds());
        if (one.Row.Plain?.Encode(one.Args, options) is { } write) return new KeyOperation(step.Permit, write, one.Args[1]);
        if (!IsRemoval(call) || !FitsOneTxn(call)) return null;
        var removals = new TxnCommand([], [.. call.Keys().Select(static key => new TxnOperation(TxnOperationKind.Delete, key))], []);
        return new KeyOperation(step.Permit, removals.Encode(), default);
    }

    private static ShardResult EndOf(KeyOperation write, CommandCall call)
    {
        if (write.IsUnknown) return ShardResult.Unknown(write.Failure!.Detail);
        if (!write.IsDone || write.Error is not null) return Error(write.Error ?? RedisErrors.Late);
        WriteAnswer answer = write.Result.Answer;
        var bytes = new ByteWriter(32);
        var reply = new RespWriter(bytes) { IsVersion3 = call.Options.IsVersion3 };
        if (write.Key.IsEmpty) reply.Number(TxnAnswer.Parse(answer.Body)?.Results.Count(static one => one.Existed) ?? 0);
        else call.Commands[0].Row.Plain!.Reply(reply, new ApplyResult(answer.Status, answer.Revision, answer.Existed, answer.Number));
        return new ShardResult(ShardResultKind.Replied, Value: bytes.WrittenMemory) { HasChanged = answer.Status == ApplyStatus.Done };
    }

    /// <summary>Reads the keys of the first calls that only read, all at once, and then runs the calls.</summary>
    private async Task<ShardResult[]> ReadAsync(IShard own, ShardOperation[] steps, CancellationToken gone)
    {
        List<KeyOperation[]> reads = [];
        for (int count = 0; reads.Count < steps.Length && steps[reads.Count].Call is { IsReadOnly: true, IsTransaction: false } call;)
        {
            KeyOperation[] ofCall = [.. KeyOperation.ReadsOf(steps[reads.Count].Permit, call, call.Keys())];
            if ((count += ofCall.Length) > ManyLimits.LinesAtOnce && reads.Count > 0) break;
            reads.Add(ofCall);
        }

        using var share = new BudgetShare(runner.Replies);
        int maxBytes = MaxReplyBytesOf(steps[0].Call!, share);
        KeyOperation[] all = [.. reads.SelectMany(static one => one)];
        RespError? stopped = await RunAsync(own, all, share, (maxBytes, ReplyTooLarge(maxBytes)), gone).ConfigureAwait(false);
        List<ShardResult> ends = [];
        foreach (KeyOperation[] ofCall in reads)
        {
            bool isOpen = Array.Exists(ofCall, static read => !read.IsDone);
            if (isOpen && ends.Count > 0) break;
            var keys = new ComputedKeys(router.Time);
            foreach (KeyOperation read in ofCall) keys.Know(read);
            RespError? error = isOpen ? stopped ?? RedisErrors.Late : ErrorOf(ofCall);
            ends.Add(error is null ? Execute(steps[ends.Count].Call!, keys, share) : Error(error));
        }

        return [.. ends];
    }

    private async Task<ShardResult> ComputeAsync(IShard own, ShardOperation step, RespError tooLarge, CancellationToken gone)
    {
        using var share = new BudgetShare(runner.Replies);
        CancellationTokenSource? turn = null; // taken only for a change that another client's could prevent
        try
        {
            for (int tries = 0; tries < MaxTries; tries++)
            {
                // Pauses of different lengths let some of many competing clients succeed.
                var pause = TimeSpan.FromMilliseconds(1 + (router.Time.GetTimestamp() % 7));
                if (tries >= TriesAtOnce) await Task.Delay(pause, router.Time, CancellationToken.None).ConfigureAwait(false);
                share.Become(0);
                var keys = new ComputedKeys(router.Time);
                (ShardResult end, RespError? error) =
                    await ReadAndExecuteAsync(own, step, keys, share, tooLarge, gone).ConfigureAwait(false);
                if (error is not null) return Error(error);
                if ((end.HasWatchedChanged && step.Call!.IsTransaction) || keys.ToTxn() is not { } txn) return end;
                if (Math.Max(txn.Compare.Count, txn.Then.Count) > TxnCommand.MaxOperations || txn.Bytes > TxnCommand.MaxBytes)
                    return Error(tooLarge);

                if (turn is null or { IsCancellationRequested: true } && txn.Then.Count > 0 && txn.Compare.Count > 0)
                {
                    int key = (int)Crc32C.Compute(txn.Then[0].Key.Span);
                    ValueTask<bool> taking = turns.EnterAsync(key, timeout / 2, ends: []);
                    bool isFirst = taking.IsCompleted;
                    if (!await taking.ConfigureAwait(false)) break;
                    turn = BeginTurn(key);
                    if (!isFirst) continue; // another command has changed the key meanwhile
                }

                if (await TryCommitAsync(own, step.Permit, txn, end, gone).ConfigureAwait(false) is { } decided) return decided;
            }

            return Error(Busy);
        }
        finally
        {
            turn?.Cancel(); // this frees its timer. Dispose could drop the callback while that timer fires
        }
    }

    /// <summary>Returns the source that ends a turn. It also ends by itself, so that a lost call does not hold up the others.</summary>
    /// <remarks>The command then goes on without a turn. That is safe, because its transaction compares what it has read.</remarks>
    private CancellationTokenSource BeginTurn(int key)
    {
        var turn = new CancellationTokenSource(timeout / 4, router.Time);
        turn.Token.UnsafeRegister(_ => turns.Leave(key), null);
        return turn;
    }

    /// <summary>Proposes the transaction of a call. Returns null if another client has changed a key since it was read.</summary>
    private async Task<ShardResult?> TryCommitAsync(IShard own, Permit permit, TxnCommand txn, ShardResult end, CancellationToken gone)
    {
        if (gone.IsCancellationRequested) return Error(RedisErrors.Late);
        var write = new KeyOperation(permit, txn.Encode(), default);
        await batch.RunAsync(own, [write], () => !gone.IsCancellationRequested, gone: gone).ConfigureAwait(false);
        if (write.IsUnknown) return txn.Then.Count == 0 ? Error(RedisErrors.Late) : ShardResult.Unknown(write.Failure!.Detail);
        if ((write.IsDone ? write.Error : RedisErrors.Late) is { } error) return Error(error);
        return TxnAnswer.Parse(write.Result.Answer.Body) is { Succeeded: true } ? end with { HasChanged = txn.Then.Count > 0 } : null;
    }

    /// <summary>Runs a call, and reads keys until all that it needs are known.</summary>
    private async Task<(ShardResult End, RespError? Error)> ReadAndExecuteAsync(
        IShard own, ShardOperation step, ComputedKeys keys, BudgetShare share, RespError tooLarge, CancellationToken gone)
    {
        while (true)
        {
            ShardResult end = Execute(step.Call!, keys, share);
            if (keys.IsRefused) return (end, end.ReplyError);
            if (keys.Unread.Count == 0) return (end, null);
            if (keys.Unread.Count > TxnCommand.MaxOperations) return (end, tooLarge);
            KeyOperation[] reads = [.. KeyOperation.ReadsOf(step.Permit, step.Call!, keys.Unread)];
            long leftBytes = TxnCommand.MaxBytes - keys.ReadBytes;
            RespError? stopped = await RunAsync(own, reads, share, (leftBytes, tooLarge), gone).ConfigureAwait(false);
            if ((ErrorOf(reads) ?? stopped) is { } error) return (end, error);
            foreach (KeyOperation read in reads) keys.Know(read);
        }
    }

    /// <summary>Runs a call on the keys that are known.</summary>
    private static ShardResult Execute(CommandCall call, ComputedKeys keys, BudgetShare values)
    {
        using var share = new BudgetShare(values.Budget);
        var reply = new ReplyBuffer(share, keys);
        reply.BeginReply(0, MaxReplyBytesOf(call, share));
        keys.Restart();
        var context = new CommandContext(keys, reply);
        bool hasWatchedChanged = call.Execute(context);
        RespError? error = !keys.IsRefused ? null
            : keys.IsExpiryTooFar ? ExpiryTooFar
            : reply.State == ReplyState.TooLarge ? ReplyTooLarge(MaxReplyBytesOf(call, share))
            : reply.State == ReplyState.NoMemory ? RedisErrors.TooManyValues
            : RedisErrors.TooMuchWork;
        if (error is not null) return Error(error);
        return new ShardResult(ShardResultKind.Replied, Value: reply.Written)
        {
            HasWatchedChanged = hasWatchedChanged, Kinds = context.Kinds,
        };
    }

    private static RespError? ErrorOf(KeyOperation[] reads) =>
        reads.Select(static read => read.Error).FirstOrDefault(static error => error is not null);

    /// <summary>Reads keys, as many at once as fit into one call. Memory is reserved for their values before more are read (P10).</summary>
    /// <returns>Why some reads stay open; null if none does.</returns>
    private async Task<RespError?> RunAsync(
        IShard own, KeyOperation[] reads, BudgetShare share, (long Bytes, RespError Error) limit, CancellationToken gone)
    {
        long before = share.Bytes;
        RespError? stopped = null;
        bool areJoined = reads.Length > 1 && reads[^1].IsJoined;
        foreach (KeyOperation[] some in reads.Chunk(areJoined ? reads.Length : ManyLimits.LinesAtOnce))
            if (stopped is null) await batch.RunAsync(own, some, MayGoOn, gone: gone).ConfigureAwait(false);

        return stopped;

        bool MayGoOn()
        {
            long bytes = reads.Sum(static read => read.Trim());
            stopped = bytes > limit.Bytes ? limit.Error
                : bytes > BudgetShare.SmallBytes && !share.TryGrow(before + bytes - share.Bytes) ? RedisErrors.TooManyValues
                : gone.IsCancellationRequested ? RedisErrors.Late
                : null;
            return stopped is null;
        }
    }
}
