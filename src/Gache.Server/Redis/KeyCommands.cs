using Gache.Server.Access;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Server.Redis;

/// <summary>Commands on keys with any kind of value.</summary>
internal static class KeyCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("DEL", "key…", -2, "removes keys", Rights.Write, KeyWords.All) with { Plan = PlanRemove, Reply = ReplyExisted, Compute = Remove },
        Of("UNLINK", "key…", -2, "the same as DEL", Rights.Write, KeyWords.All) with { Plan = PlanRemove, Reply = ReplyExisted, Compute = Remove },
        Of("EXISTS", "key…", -2, "counts the keys that exist", Rights.Read, KeyWords.All) with { Plan = Look, Reply = ReplyExisted, Compute = Count },
        Of("TOUCH", "key…", -2, "the same as EXISTS", Rights.Read, KeyWords.All) with { Plan = Look, Reply = ReplyExisted, Compute = Count },
        Of("TYPE", "key", 2, "returns `string`, `hash`, `list` or `none`", Rights.Read) with
        {
            Plan = StringCommands.ReadAll,
            Reply = static (RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs _) => ReplyType(reply, steps[0].Result.Answer.Existed, steps[0].Result.Value),
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) => ReplyType(reply, keys.Find(args[1]).Exists, keys.Find(args[1]).Value),
        },
        Expiring("EXPIRE", "s", "sets the time to live in seconds"),
        Expiring("PEXPIRE", "ms", "sets the time to live in milliseconds"),
        Expiring("EXPIREAT", "time", "sets the time at which a key expires, in seconds since 1970"),
        Expiring("PEXPIREAT", "ms", "sets the time at which a key expires, in milliseconds since 1970"),
        Of("TTL", "key", 2, "returns the seconds until a key expires, -1 if it never does, -2 if there is none", Rights.Read) with { Plan = Look, Reply = ReplyTime, Compute = TimeLeft },
        Of("PTTL", "key", 2, "the same in milliseconds", Rights.Read) with { Plan = Look, Reply = ReplyTime, Compute = TimeLeft },
        Of("PERSIST", "key", 2, "removes the expiry of a key", Rights.Write) with
        {
            Compute = static (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                bool expires = keys.Find(args[1]) is { Exists: true, ExpiresIn: not null };
                if (expires) keys.Expire(args[1], null);
                reply.Number(expires ? 1 : 0);
            },
        },
    ];

    private static RedisCommand Of(string name, string words, int arity, string does, Rights needs, KeyWords? keys = null) =>
        new(name, CommandGroup.Keys, words, arity, does) { Needs = needs, Keys = keys ?? KeyWords.One };

    private static RedisCommand Expiring(string name, string unit, string does) =>
        Of(name, $"key {unit} [NX \\| XX \\| GT \\| LT]", -3, does, Rights.Write) with { Plan = PlanExpire, Reply = ReplyExpire, Compute = Expire };

    private static void ReplyType(RespWriter reply, bool exists, ReadOnlyMemory<byte> value) => reply.Status(!exists ? "none"u8 : PackedItems.KindOf(value.Span) switch
    {
        PackedKind.Hash => "hash"u8,
        PackedKind.List => "list"u8,
        _ => "string"u8,
    });

    /// <summary>Plans reads that drop the values.</summary>
    private static bool Look(StepPlan plan, in RespArgs args) => plan.ReadAll(args, needsValue: false);

    private static bool PlanRemove(StepPlan plan, in RespArgs args) => plan.RemoveAll(args);

    private static void ReplyExisted(RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args)
    {
        int count = 0;
        foreach (RedisStep step in steps) count += step.Removals?.Count(static one => one.Existed) ?? (step.Result.Answer.Existed ? 1 : 0);
        reply.Number(count);
    }

    private static void Remove(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        int count = 0;
        for (int i = 1; i < args.Count; i++)
        {
            if (!keys.Find(args[i]).Exists) continue;
            keys.Remove(args[i]);
            count++;
        }

        reply.Number(count);
    }

    private static void Count(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        int count = 0;
        for (int i = 1; i < args.Count; i++) count += keys.Find(args[i]).Exists ? 1 : 0;
        reply.Number(count);
    }

    private static string? TimeOf(in RespArgs args, out Expiry expiry) => Expiry.Parse(
        args, 2,
        args.Is(0, "EXPIRE"u8) ? ExpiryUnit.Seconds : args.Is(0, "PEXPIRE"u8) ? ExpiryUnit.Milliseconds : args.Is(0, "EXPIREAT"u8) ? ExpiryUnit.AtSecond : ExpiryUnit.AtMillisecond,
        mayBeOver: true, out expiry);

    private static bool PlanExpire(StepPlan plan, in RespArgs args)
    {
        if (args.Count > 3) return false;
        if (TimeOf(args, out Expiry expiry) is { } wrong) return plan.Refuse(wrong);
        return expiry.IsOver ? plan.Write(CommandKind.Delete, args[1]) : plan.Write(CommandKind.Touch, args[1], default, new WriteOptions { TtlMilliseconds = expiry.Milliseconds });
    }

    private static void ReplyExpire(RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args) =>
        reply.Number(steps[0].Result.Answer is { Status: ApplyStatus.Done, Existed: true } ? 1 : 0);

    private static void Expire(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        (bool nx, bool xx, bool gt, bool lt) = (false, false, false, false);
        for (int i = 3; i < args.Count; i++)
        {
            if (args.Is(i, "NX"u8)) nx = true;
            else if (args.Is(i, "XX"u8)) xx = true;
            else if (args.Is(i, "GT"u8)) gt = true;
            else if (args.Is(i, "LT"u8)) lt = true;
            else
            {
                reply.Error($"ERR Unsupported option {args.Text(i)}");
                return;
            }
        }

        if ((nx && (xx || gt || lt)) || (gt && lt))
        {
            reply.Error(nx ? "ERR NX and XX, GT or LT options at the same time are not compatible" : "ERR GT and LT options at the same time are not compatible");
            return;
        }

        if (TimeOf(args, out Expiry expiry) is { } wrong)
        {
            reply.Error(wrong);
            return;
        }

        KeyView view = keys.Find(args[1]);
        bool isChanged = view.Exists
            && !(nx && view.ExpiresIn is not null)
            && !(xx && view.ExpiresIn is null)
            && !(gt && (view.ExpiresIn is null || expiry.Milliseconds <= view.ExpiresIn))
            && !(lt && view.ExpiresIn is { } left && expiry.Milliseconds >= left);
        if (isChanged && expiry.IsOver) keys.Remove(args[1]);
        else if (isChanged) keys.Expire(args[1], expiry.Milliseconds);
        reply.Number(isChanged ? 1 : 0);
    }

    private static void ReplyTime(RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args) =>
        ReplyTime(reply, steps[0].Result.Answer.Existed, steps[0].Result.ExpiresInMilliseconds, args);

    private static void TimeLeft(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        KeyView view = keys.Find(args[1]);
        ReplyTime(reply, view.Exists, view.ExpiresIn, args);
    }

    private static void ReplyTime(RespWriter reply, bool exists, ulong? left, in RespArgs args)
    {
        if (!exists || left is null) reply.Number(exists ? -1 : -2);
        else reply.Number(args.Is(0, "TTL"u8) ? (long)(left.Value + 500) / 1_000 : (long)left.Value);
    }
}
