using Gache.Server.Access;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Transactions;

namespace Gache.Server.Redis;

/// <summary>Commands on values.</summary>
internal static class StringCommands
{
    private const Rights Both = Rights.Read | Rights.Write;

    private static readonly WriteOptions MustNotExist = new() { Condition = new Condition { MustNotExist = true } };

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("GET", "key", 2, "returns the value", Rights.Read) with { Plan = ReadAll, Reply = ReplyValue, Compute = Get },
        Of("SET", "key value [NX \\| XX] [GET] [EX s \\| PX ms \\| EXAT time \\| PXAT ms \\| KEEPTTL]", -3, "sets the value", Rights.Write) with
        {
            NeedsOf = static args => IsAnyOf(args, 3, "GET"u8) ? Both : Rights.Write, Plan = PlanSet, Reply = ReplySet, Compute = Set,
            HasCondition = static args => IsAnyOf(args, 3, "NX"u8) || IsAnyOf(args, 3, "XX"u8),
        },
        Of("SETNX", "key value", 3, "sets the value if the key does not exist", Rights.Write) with
        {
            HasCondition = static _ => true,
            Plan = static (StepPlan plan, in RespArgs args) => plan.Write(CommandKind.Set, args[1], args.Span(2), MustNotExist),
            Reply = static (RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs _) => reply.Number(steps[0].Result.Answer.Status == ApplyStatus.Done ? 1 : 0),
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                bool exists = keys.Find(args[1]).Exists;
                if (IsTooLarge(keys, args.Span(2).Length, reply)) return;
                if (!exists) keys.Set(args[1], args[2], null);
                reply.Number(exists ? 0 : 1);
            },
        },
        Of("SETEX", "key s value", 4, "sets the value with a time to live in seconds", Rights.Write) with { Plan = PlanSetFor, Reply = ReplyOk, Compute = SetFor },
        Of("PSETEX", "key ms value", 4, "sets the value with a time to live in milliseconds", Rights.Write) with { Plan = PlanSetFor, Reply = ReplyOk, Compute = SetFor },
        Of("GETSET", "key value", 3, "sets the value and returns the previous one", Both) with
        {
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                if (IsTooLarge(keys, args.Span(2).Length, reply) || Find(keys, args[1], reply) is not { } view) return;
                ReplyValue(reply, view);
                keys.Set(args[1], args[2], null);
            },
        },
        Of("GETDEL", "key", 2, "returns the value and removes the key", Both) with
        {
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                if (Find(keys, args[1], reply) is not { } view) return;
                ReplyValue(reply, view);
                if (view.Exists) keys.Remove(args[1]);
            },
        },
        Of("GETEX", "key [EX s \\| PX ms \\| EXAT time \\| PXAT ms \\| PERSIST]", -2, "returns the value and sets or removes its expiry", Both) with
        {
            NeedsOf = static args => args.Count == 2 ? Rights.Read : Both, Compute = GetAndExpire,
        },
        Of("MGET", "key…", -2, "returns the values", Rights.Read, KeyWords.All) with
        {
            Plan = ReadAll,
            Reply = static (RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs _) =>
            {
                reply.Array(steps.Length);
                foreach (RedisStep step in steps) ReplyValue(reply, step.Result.Answer.Existed, step.Result.Value);
            },
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                reply.Array(args.Count - 1);
                for (int i = 1; i < args.Count; i++) ReplyValue(reply, keys.Find(args[i]));
            },
        },
        Of("MSET", "key value…", -3, "sets several keys at once", Rights.Write, new KeyWords(1, -1, 2)) with
        {
            Plan = static (StepPlan plan, in RespArgs args) => plan.SetAll(args, onlyIfNoneExists: false), Reply = ReplyOk, Compute = SetAll,
        },
        Of("MSETNX", "key value…", -3, "sets several keys if none of them exists", Rights.Write, new KeyWords(1, -1, 2)) with
        {
            HasCondition = static _ => true,
            Plan = static (StepPlan plan, in RespArgs args) => plan.SetAll(args, onlyIfNoneExists: true),
            Reply = static (RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs _) => reply.Number(TxnAnswer.Parse(steps[0].Result.Answer.Body)?.Succeeded is true ? 1 : 0),
            Compute = SetAll,
        },
        Of("APPEND", "key value", 3, "appends to the value and returns its length", Both) with
        {
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                if (Find(keys, args[1], reply) is not { } view) return;
                int length = view.Value.Length + args.Span(2).Length;
                if (IsTooLarge(keys, length, reply)) return;
                byte[] value = new byte[length];
                view.Value.CopyTo(value);
                args[2].CopyTo(value.AsMemory(view.Value.Length));
                if (view.Exists) keys.Change(args[1], value);
                else keys.Set(args[1], value, null);
                reply.Number(length);
            },
        },
        Of("STRLEN", "key", 2, "returns the length of the value", Rights.Read) with
        {
            Plan = ReadAll,
            Reply = static (RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs _) =>
            {
                if (PackedItems.Is(steps[0].Result.Value.Span)) reply.Error(RedisErrors.WrongType);
                else reply.Number(steps[0].Result.Value.Length);
            },
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                if (Find(keys, args[1], reply) is { } view) reply.Number(view.Value.Length);
            },
        },
        Of("GETRANGE", "key first last", 4, "returns a part of the value", Rights.Read) with
        {
            Plan = static (StepPlan plan, in RespArgs args) =>
            {
                if (!Numbers.TryParse(args.Span(2), out _) || !Numbers.TryParse(args.Span(3), out _)) return plan.Refuse(RedisErrors.NotANumber);
                plan.Read(args[1]);
                return true;
            },
            Reply = static (RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args) =>
            {
                if (PackedItems.Is(steps[0].Result.Value.Span)) reply.Error(RedisErrors.WrongType);
                else ReplyRange(reply, steps[0].Result.Value.Span, args);
            },
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                if (!Numbers.TryParse(args.Span(2), out _) || !Numbers.TryParse(args.Span(3), out _)) reply.Error(RedisErrors.NotANumber);
                else if (Find(keys, args[1], reply) is { } view) ReplyRange(reply, view.Value.Span, args);
            },
        },
        Of("INCR", "key", 2, "adds 1 to a number", Both) with { Plan = PlanAdd, Reply = ReplySum, Compute = Add },
        Of("DECR", "key", 2, "subtracts 1 from a number", Both) with { Plan = PlanAdd, Reply = ReplySum, Compute = Add },
        Of("INCRBY", "key number", 3, "adds to a number", Both) with { Plan = PlanAdd, Reply = ReplySum, Compute = Add },
        Of("DECRBY", "key number", 3, "subtracts from a number", Both) with { Plan = PlanAdd, Reply = ReplySum, Compute = Add },
    ];

    /// <summary>Plans one read for each key.</summary>
    public static bool ReadAll(StepPlan plan, in RespArgs args) => plan.ReadAll(args);

    /// <summary>Answers OK.</summary>
    public static void ReplyOk(RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args) => reply.Ok();

    private static void Get(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        if (Find(keys, args[1], reply) is { } view) ReplyValue(reply, view);
    }

    private static RedisCommand Of(string name, string words, int arity, string does, Rights needs, KeyWords? keys = null) =>
        new(name, CommandGroup.Strings, words, arity, does) { Needs = needs, Keys = keys ?? KeyWords.One };

    private static void ReplyValue(RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args)
    {
        if (PackedItems.Is(steps[0].Result.Value.Span)) reply.Error(RedisErrors.WrongType);
        else ReplyValue(reply, steps[0].Result.Answer.Existed, steps[0].Result.Value);
    }

    /// <summary>Writes a value. In a list of values a hash or a list counts as missing.</summary>
    private static void ReplyValue(RespWriter reply, bool exists, ReadOnlyMemory<byte> value)
    {
        if (exists && !PackedItems.Is(value.Span)) reply.Bulk(value.Span);
        else reply.Null();
    }

    private static void ReplyValue(RespWriter reply, KeyView view) => ReplyValue(reply, view.Exists, view.Value);

    /// <summary>Returns a key for a command on strings. If it holds a hash or a list, writes the error and returns null.</summary>
    private static KeyView? Find(ComputedKeys keys, ReadOnlyMemory<byte> key, RespWriter reply)
    {
        KeyView view = keys.Find(key);
        if (!PackedItems.Is(view.Value.Span)) return view;
        reply.Error(RedisErrors.WrongType);
        return null;
    }

    private static bool IsTooLarge(ComputedKeys keys, int length, RespWriter reply)
    {
        if (length <= keys.MaxValueBytes) return false;
        reply.Error(RedisErrors.ValueTooLarge(keys.MaxValueBytes));
        return true;
    }

    private static bool IsAnyOf(in RespArgs args, int from, ReadOnlySpan<byte> word)
    {
        for (int i = from; i < args.Count; i++)
            if (args.Is(i, word)) return true;

        return false;
    }

    private static bool PlanSet(StepPlan plan, in RespArgs args)
    {
        if (args.Count == 3) return plan.Write(CommandKind.Set, args[1], args.Span(2));
        if (!SetTerms.TryParse(args, 3, out SetTerms terms)) return plan.Refuse(RedisErrors.Syntax);
        if (terms.ReadExpiry(args, out Expiry? expiry) is { } wrong) return plan.Refuse(wrong);
        if (terms.Returns || expiry is { IsOver: true }) return false;
        return plan.Write(CommandKind.Set, args[1], args.Span(2), new WriteOptions
        {
            Condition = terms.OnlyNew ? new Condition { MustNotExist = true } : terms.OnlyPresent ? new Condition { MustExist = true } : null,
            TtlMilliseconds = expiry?.Milliseconds ?? 0,
            KeepsTtl = terms.Keeps,
        });
    }

    private static void ReplySet(RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args)
    {
        if (steps[0].Result.Answer.Status == ApplyStatus.Done) reply.Ok();
        else reply.Null();
    }

    private static void Set(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        Expiry? expiry = null;
        string? wrong = SetTerms.TryParse(args, 3, out SetTerms terms) ? terms.ReadExpiry(args, out expiry) : RedisErrors.Syntax;
        if (wrong is not null)
        {
            reply.Error(wrong);
            return;
        }

        if (IsTooLarge(keys, args.Span(2).Length, reply)) return;
        KeyView? view = terms.Returns ? Find(keys, args[1], reply) : terms.NeedsPresent ? keys.Find(args[1]) : null;
        if (terms.Returns && view is null) return;
        bool isSet = !(terms.OnlyNew && view!.Exists) && !(terms.OnlyPresent && !view!.Exists);
        if (terms.Returns) ReplyValue(reply, view!);
        else if (isSet) reply.Ok();
        else reply.Null();

        if (!isSet) return;
        if (expiry is { IsOver: true }) keys.Remove(args[1]);
        else if (terms.Keeps && view!.Exists) keys.Change(args[1], args[2]);
        else keys.Set(args[1], args[2], expiry?.Milliseconds);
    }

    private static bool PlanSetFor(StepPlan plan, in RespArgs args) => Expiry.Parse(args, 2, args.Is(0, "SETEX"u8) ? ExpiryUnit.Seconds : ExpiryUnit.Milliseconds, mayBeOver: false, out Expiry expiry) is { } wrong
        ? plan.Refuse(wrong)
        : plan.Write(CommandKind.Set, args[1], args.Span(3), new WriteOptions { TtlMilliseconds = expiry.Milliseconds });

    private static void SetFor(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        if (Expiry.Parse(args, 2, args.Is(0, "SETEX"u8) ? ExpiryUnit.Seconds : ExpiryUnit.Milliseconds, mayBeOver: false, out Expiry expiry) is { } wrong)
        {
            reply.Error(wrong);
            return;
        }

        if (IsTooLarge(keys, args.Span(3).Length, reply)) return;
        keys.Set(args[1], args[3], expiry.Milliseconds);
        reply.Ok();
    }

    private static void GetAndExpire(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        if (!SetTerms.TryParse(args, 2, out SetTerms terms))
        {
            reply.Error(RedisErrors.Syntax);
            return;
        }

        if (Find(keys, args[1], reply) is not { } view) return;
        Expiry? expiry = null;
        if (view.Exists && terms.ReadExpiry(args, out expiry) is { } wrong)
        {
            reply.Error(wrong);
            return;
        }

        ReplyValue(reply, view);
        if (!view.Exists) return;
        if (expiry is { IsOver: true }) keys.Remove(args[1]);
        else if (expiry is { } next) keys.Expire(args[1], next.Milliseconds);
        else if (terms.Persists && view.ExpiresIn is not null) keys.Expire(args[1], null);
    }

    private static void SetAll(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        if (args.Count % 2 == 0)
        {
            reply.Error(RedisErrors.WrongCount(args.Text(0)));
            return;
        }

        bool onlyIfNoneExists = args.Is(0, "MSETNX"u8);
        bool exists = false;
        for (int i = 1; i < args.Count; i += 2)
        {
            if (IsTooLarge(keys, args.Span(i + 1).Length, reply)) return;
            if (onlyIfNoneExists) exists |= keys.Find(args[i]).Exists;
        }

        for (int i = 1; i < args.Count && !exists; i += 2) keys.Set(args[i], args[i + 1], null);
        if (onlyIfNoneExists) reply.Number(exists ? 0 : 1);
        else reply.Ok();
    }

    private static void ReplyRange(RespWriter reply, ReadOnlySpan<byte> value, in RespArgs args)
    {
        if (!Numbers.TryParse(args.Span(2), out long first) || !Numbers.TryParse(args.Span(3), out long last)) return; // cannot happen, because the numbers were checked before
        bool isBackwards = first < 0 && last < 0 && first > last;
        if (first < 0) first = Math.Max(0, value.Length + first);
        if (last < 0) last = Math.Max(0, value.Length + last);
        last = Math.Min(last, value.Length - 1);
        reply.Bulk(isBackwards || first > last || value.IsEmpty ? default : value[(int)first..((int)last + 1)]);
    }

    private static string? DeltaOf(in RespArgs args, out long delta)
    {
        bool isMinus = args.Is(0, "DECR"u8) || args.Is(0, "DECRBY"u8);
        delta = isMinus ? -1 : 1;
        if (args.Count == 2) return null;
        if (!Numbers.TryParse(args.Span(2), out delta)) return RedisErrors.NotANumber;
        if (!isMinus) return null;
        if (delta == long.MinValue) return "ERR decrement would overflow";
        delta = -delta;
        return null;
    }

    private static bool PlanAdd(StepPlan plan, in RespArgs args) => DeltaOf(args, out long delta) is { } wrong
        ? plan.Refuse(wrong)
        : plan.Write(CommandKind.Add, args[1], default, new WriteOptions { Counter = new CounterTerms(delta) });

    private static void ReplySum(RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args)
    {
        switch (steps[0].Result.Answer.Status)
        {
            case ApplyStatus.Done: reply.Number(steps[0].Result.Answer.Number); break;
            case ApplyStatus.NotANumber: reply.Error(RedisErrors.NotANumber); break;
            default: reply.Error(RedisErrors.Overflow); break;
        }
    }

    private static void Add(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        if (DeltaOf(args, out long delta) is { } wrong)
        {
            reply.Error(wrong);
            return;
        }

        if (Find(keys, args[1], reply) is not { } view) return;
        long number = 0;
        if (view.Exists && !DecimalText.TryParse(view.Value.Span, out number)) // as the store reads it: another client may have set 007
        {
            reply.Error(RedisErrors.NotANumber);
            return;
        }

        if (!new CounterTerms(delta).TryAdd(number, out long sum))
        {
            reply.Error(RedisErrors.Overflow);
            return;
        }

        byte[] text = DecimalText.Format(sum, stackalloc byte[DecimalText.MaxBytes]).ToArray();
        if (view.Exists) keys.Change(args[1], text);
        else keys.Set(args[1], text, null);
        reply.Number(sum);
    }
}
