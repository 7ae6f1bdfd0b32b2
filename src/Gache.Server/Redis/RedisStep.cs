using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Server.Http.Many;
using Gache.Server.Http.Problems;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Transactions;

namespace Gache.Server.Redis;

/// <summary>One step, which the leader of a slot carries out: a command, or a part of one.</summary>
internal sealed class RedisStep : BatchStep
{
    private bool mayCreate;
    private ReadAnswer held;

    /// <summary>True if the step changes nothing.</summary>
    public bool IsRead => Step.IsRead;

    /// <inheritdoc cref="Step.IsJoined"/>
    public bool IsJoined => Step.IsJoined;

    /// <inheritdoc cref="Step.SkipsValue"/>
    public bool SkipsValue => Step.SkipsValue;

    /// <inheritdoc/>
    public override bool KeepsOrderInShard => true;

    /// <summary>The size of the step in bytes.</summary>
    public int Bytes => Step.Bytes;

    /// <summary>The error with which the step ended; null if it was carried out, or declined by apply.</summary>
    public string? Error
    {
        get
        {
            if (Problem is not null) return RedisErrors.Of(Problem, Detail);
            if (Result.Kind == StepEndKind.TooLarge) return RedisErrors.JoinedTooLarge;
            return Result.Answer.Refusal is { } refusal ? RedisErrors.Of(RefusalAnswer.ProblemOf(refusal.Code), refusal.Detail) : null;
        }
    }

    /// <summary>The bytes of the value that was read, if it is a copy and not the store's own memory.</summary>
    public int CopiedBytes => held.MustDispose ? 0 : Result.Value.Length;

    /// <summary>True if the key may have existed before or after the step.</summary>
    public bool HasMetKey => Error is { } error ? RedisErrors.IsUnknown(error) : Result.Answer.Existed || (mayCreate && Result.Answer.Status == ApplyStatus.Done);

    /// <summary>The result for each key of a step that has removed several; null for all other steps.</summary>
    public IReadOnlyList<TxnResult>? Removals =>
        Key.IsEmpty && !mayCreate && Error is null ? TxnAnswer.Parse(Result.Answer.Body)?.Results : null;

    /// <summary>Makes this a step that reads a key.</summary>
    /// <param name="permit">The permit for the step.</param>
    /// <param name="key">The key.</param>
    /// <param name="needsValue">False if the reply needs to know only whether the key exists, and until when.</param>
    public RedisStep Read(Permit permit, ReadOnlyMemory<byte> key, bool needsValue = true) =>
        Begin(new Step(permit, null, key) { SkipsValue = !needsValue }, Store.Slots.Slot.Of(key.Span), mayMake: false);

    /// <summary>Makes this read see the same state as the read before it.</summary>
    public void Join() => Begin(Step with { IsJoined = true }, Slot);

    /// <summary>Makes this a step that changes a key.</summary>
    public RedisStep Write(Permit permit, CommandKind kind, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value = default, WriteOptions? options = null)
    {
        var command = new CommandDraft(kind, key.Length, value.Length, options);
        key.Span.CopyTo(command.Key);
        value.CopyTo(command.Value.Span);
        return Begin(new Step(permit, command.Bytes, key), Store.Slots.Slot.Of(key.Span), mayMake: kind is not (CommandKind.Delete or CommandKind.Touch));
    }

    /// <summary>Makes this a step that changes several keys of a slot.</summary>
    public RedisStep Txn(Permit permit, byte[] command, int slot, bool mayMake = true) =>
        Begin(new Step(permit, command, default), slot, mayMake);

    /// <summary>Forgets the request and its result, so that the object keeps no memory.</summary>
    public void Forget()
    {
        Release();
        Begin(default, 0, mayMake: false);
    }

    /// <summary>Ends a read. The value stays in the store's memory until <see cref="Release"/>.</summary>
    public void End(in ReadAnswer read)
    {
        if (read.MustDispose) held = read;
        End(new StepEnd(StepEndKind.Read, new WriteAnswer(null, read.Revision, read.IsFound), read.Value, read.ExpiresInMilliseconds));
    }

    /// <summary>Releases the value that was read if the reply does not need it.</summary>
    /// <returns>The bytes of the value that the step still holds.</returns>
    public int Trim()
    {
        if (Step.SkipsValue) Release();
        return Result.Value.Length;
    }

    /// <summary>Releases the value that was read, because it was sent to the client.</summary>
    public void Release()
    {
        if (held.MustDispose)
        {
            held.Dispose();
            held = default;
        }

        if (!Result.Value.IsEmpty) Result = Result with { Value = default };
    }

    /// <summary>Forgets the result of a read, so that the key is read again.</summary>
    public void Reopen()
    {
        Release();
        (Problem, Result, IsDone) = (null, default, false);
    }

    private RedisStep Begin(Step step, int slot, bool mayMake)
    {
        Begin(step, slot);
        mayCreate = mayMake;
        return this;
    }
}
