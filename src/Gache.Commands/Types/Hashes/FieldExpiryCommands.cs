using Gache.Store;
using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.Hashes.HashCommands;

namespace Gache.Commands.Types.Hashes;

/// <summary>Commands on the expiry of a hash's fields. A field may be named twice, so they open the hash for each one.</summary>
internal static class FieldExpiryCommands
{
    private const string Fields = "FIELDS count field…";
    private const string Times = "EX s \\| PX ms \\| EXAT time \\| PXAT ms";
    private const int NoField = -2;
    private const int NoExpiry = -1;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Expiring("HEXPIRE", "s", "sets the TTL of fields in seconds", ExpiryUnit.Seconds),
        Expiring("HPEXPIRE", "ms", "sets the TTL of fields in milliseconds", ExpiryUnit.Milliseconds),
        Expiring("HEXPIREAT", "time", "sets the time at which fields expire, in seconds since 1970", ExpiryUnit.AtSecond),
        Expiring("HPEXPIREAT", "ms", "sets the time at which fields expire, in milliseconds since 1970", ExpiryUnit.AtMillisecond),
        Telling("HTTL", "returns each field's TTL in seconds (-1: no expiry, -2: no such field)", ExpiryUnit.Seconds),
        Telling("HPTTL", "returns each field's TTL in milliseconds (-1: no expiry, -2: no such field)", ExpiryUnit.Milliseconds),
        Telling("HEXPIRETIME",
            "returns each field's expiry as Unix time in seconds (-1: no expiry, -2: no such field)", ExpiryUnit.AtSecond),
        Telling("HPEXPIRETIME",
            "returns each field's expiry as Unix time in milliseconds (-1: no expiry, -2: no such field)", ExpiryUnit.AtMillisecond),
        Row("HPERSIST", $"key {Fields}", -5, "removes the expiry of fields", ReadWrite, Persist, Fast | SetsExpiry),
        Row("HSETEX", $"key [FNX \\| FXX] [{Times} \\| KEEPTTL] FIELDS count field value…", -6, "sets fields with their expiry",
            ReadWrite, SetWithExpiry, Fast) with { HasCondition = static args => args.HasFrom(2, "FNX"u8) },
        Row("HGETEX", $"key [{Times} \\| PERSIST] {Fields}", -5, "returns the values of fields and changes their expiry",
            ReadWrite, GetAndExpire, Fast | SetsExpiry),
        Row("HGETDEL", $"key {Fields}", -5, "returns the values of fields and removes them", ReadWrite, GetAndRemove, Fast | Removes),
    ];

    private static CommandRow Expiring(string name, string time, string summary, ExpiryUnit unit) => Row(
        name, $"key {time} [NX \\| XX \\| GT \\| LT] {Fields}", -6, summary, ReadWrite,
        (context, in args) => Expire(context, FieldArgs.WithFieldsLast(args, width: 1), unit), Fast | SetsExpiry);

    private static CommandRow Telling(string name, string summary, ExpiryUnit unit) =>
        Row(name, $"key {Fields}", -5, summary, Read, (context, in args) => Tell(context, args, unit), Fast);

    private static void Expire(CommandContext context, in RespArgs args, ExpiryUnit unit)
    {
        if (!Hash.TryOpen(context, args[1], out _) || !context.Passes(FieldArgs.ReadExpiry(context, args, 2, unit, out Expiry expiry)))
            return;

        (bool nx, bool xx, bool gt, bool lt) = (args.Is(3, "NX"u8), args.Is(3, "XX"u8), args.Is(3, "GT"u8), args.Is(3, "LT"u8));
        int first = nx || xx || gt || lt ? 6 : 5;
        if (!context.Passes(FieldArgs.CheckFields(args, first - 2, "ERR Parameter `numFields` should be greater than 0"))) return;
        context.Reply.Array(args.Count - first);
        ulong? wanted = expiry.RemainingAt(context.Keys.Date);
        bool hasChanged = false;
        for (int i = first; TryOpenFor(context, args, i, out Hash hash); i++)
        {
            Expiry? old = hash.ExpiryOf(args.Span(i));
            ulong? left = old?.RemainingAt(context.Keys.Date);
            bool isSet = old is not null && (left is null ? !xx && !gt : !nx && !(gt && wanted <= left) && !(lt && wanted >= left));
            if (isSet) hash.SetExpiry(args, i, expiry);
            context.Reply.Number(old is null ? NoField : !isSet ? 0 : wanted == 0 ? 2 : 1);
            hasChanged |= isSet;
        }

        if (hasChanged) Notify(context, args, expiry);
    }

    private static void Tell(CommandContext context, in RespArgs args, ExpiryUnit unit)
    {
        if (!Hash.TryOpen(context, args[1], out Hash hash) || !context.Passes(FieldArgs.CheckFields(args, 2))) return;
        context.Reply.Array(args.Count - 4);
        (ulong date, ulong divisor) = (context.Keys.Date, unit is ExpiryUnit.Seconds or ExpiryUnit.AtSecond ? 1_000u : 1u);
        for (int i = 4; i < args.Count && !context.Keys.IsRefused; i++)
        {
            Expiry? expiry = hash.ExpiryOf(args.Span(i));
            ulong? time = unit is ExpiryUnit.Seconds or ExpiryUnit.Milliseconds ? expiry?.RemainingAt(date)
                : expiry is { Kind: ExpiryKind.AtDate } dated ? dated.Milliseconds
                : date + expiry?.RemainingAt(date);
            context.Reply.Number(time is { } known ? (long)((known + divisor - 1) / divisor) : expiry is null ? NoField : NoExpiry);
        }
    }

    private static void Persist(CommandContext context, in RespArgs args)
    {
        if (!Hash.TryOpen(context, args[1], out _) || !context.Passes(FieldArgs.CheckFields(args, 2))) return;
        context.Reply.Array(args.Count - 4);
        bool hasChanged = false;
        for (int i = 4; TryOpenFor(context, args, i, out Hash hash); i++)
        {
            Expiry? old = hash.ExpiryOf(args.Span(i));
            bool isSet = old is { Kind: not ExpiryKind.Never };
            if (isSet) hash.SetExpiry(args, i, Expiry.Never);
            context.Reply.Number(old is null ? NoField : isSet ? 1 : NoExpiry);
            hasChanged |= isSet;
        }

        if (hasChanged) Notify(context, args, Expiry.Never);
    }

    private static void SetWithExpiry(CommandContext context, in RespArgs sent)
    {
        RespArgs args = FieldArgs.WithFieldsLast(sent, width: 2);
        if (!context.Passes(FieldOptions.Parse(context, args, isSet: true, out FieldOptions options))) return;
        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        for (int i = options.FieldsAt + 2; options.MustExist is not null && i < args.Count && !context.Keys.IsRefused; i += 2)
        {
            if (hash.ExpiryOf(args.Span(i)).HasValue == options.MustExist) continue;
            context.Reply.Number(0);
            return;
        }

        if (!hash.TrySet(args.From(options.FieldsAt), out _, keepsExpiry: options.Expiry == Expiry.Keep)) return;
        context.Keys.Notify(KeyEvents.Hashes, "hset"u8, args[1]);
        context.Reply.Number(1);
        if (options.Expiry is not { Kind: not ExpiryKind.Keep } expiry) return;
        for (int i = options.FieldsAt + 2; TryOpenFor(context, args, i, out Hash changed); i += 2) changed.SetExpiry(args, i, expiry);
        Notify(context, args, expiry);
    }

    private static void GetAndExpire(CommandContext context, in RespArgs sent)
    {
        RespArgs args = FieldArgs.WithFieldsLast(sent, width: 1);
        if (Hash.TryOpen(context, args[1], out _) && context.Passes(FieldOptions.Parse(context, args, isSet: false, out var options)))
            GetAndChange(context, args, options.FieldsAt + 2, options.Expiry ?? Expiry.Keep);
    }

    private static void GetAndRemove(CommandContext context, in RespArgs args)
    {
        if (Hash.TryOpen(context, args[1], out _) && context.Passes(FieldArgs.CheckFields(args, 2)))
            GetAndChange(context, args, first: 4, new Expiry(ExpiryKind.After, 0));
    }

    private static void GetAndChange(CommandContext context, in RespArgs args, int first, Expiry expiry)
    {
        context.Reply.Array(args.Count - first);
        bool hasChanged = false;
        for (int i = first; TryOpenFor(context, args, i, out Hash hash); i++)
        {
            bool exists = hash.TryGet(args.Span(i), out ReadOnlySpan<byte> value);
            if (exists) context.Reply.Bulk(value);
            else context.Reply.Null();
            if (!exists || expiry == Expiry.Keep || (expiry == Expiry.Never && hash.ExpiryOf(args.Span(i)) == expiry)) continue;
            hash.SetExpiry(args, i, expiry);
            hasChanged = true;
        }

        if (hasChanged) Notify(context, args, expiry);
    }

    /// <summary>Opens the hash for the field at an index. Returns false behind the last one, or if the command is refused.</summary>
    private static bool TryOpenFor(CommandContext context, scoped in RespArgs args, int index, out Hash hash)
    {
        hash = default;
        return index < args.Count && Hash.TryFind(context, args[1], out hash) && !context.Keys.IsRefused;
    }

    private static void Notify(CommandContext context, in RespArgs args, Expiry expiry)
    {
        ulong? left = expiry.RemainingAt(context.Keys.Date);
        context.Keys.Notify(KeyEvents.Hashes, left is null ? "hpersist"u8 : left == 0 ? "hdel"u8 : "hexpire"u8, args[1]);
    }
}
