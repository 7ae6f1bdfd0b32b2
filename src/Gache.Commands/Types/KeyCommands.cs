using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types;

/// <summary>Commands on keys with any kind of value.</summary>
internal static class KeyCommands
{
    private static readonly PlainWrite PlainRemove = new(
        static (in args, in plain) => args.Count == 2 ? plain.Encode(CommandKind.Delete, args.Span(1)) : null, ReplyExisted);

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Counting("DEL", "removes keys", Write, Remove, Removes) with { Plain = PlainRemove },
        Counting("UNLINK", "works like `DEL`", Write, Remove, Fast | Removes) with { Plain = PlainRemove },
        Counting("EXISTS", "counts how many of the given keys exist", Read, Count, Fast),
        Counting("TOUCH", "works like `EXISTS`", Read, Count, Fast),
        Row("TYPE", "key", 2,
            $"returns `{string.Join("`, `", DataType.All.Select(static type => type.Name))}` or `none`", Read, Type, Fast),
        Expiring("EXPIRE", "s", "sets a key's TTL in seconds", ExpiryUnit.Seconds),
        Expiring("PEXPIRE", "ms", "sets a key's TTL in milliseconds", ExpiryUnit.Milliseconds),
        Expiring("EXPIREAT", "time", "sets the time at which a key expires, in seconds since 1970", ExpiryUnit.AtSecond),
        Expiring("PEXPIREAT", "ms", "sets the time at which a key expires, in milliseconds since 1970", ExpiryUnit.AtMillisecond),
        Telling("TTL", "returns a key's TTL in seconds (-1: no expiry, -2: no such key)", ExpiryUnit.Seconds),
        Telling("PTTL", "returns a key's TTL in milliseconds (-1: no expiry, -2: no such key)", ExpiryUnit.Milliseconds),
        Telling("EXPIRETIME", "returns a key's expiry as Unix time in seconds (-1: no expiry, -2: no such key)", ExpiryUnit.AtSecond),
        Telling("PEXPIRETIME",
            "returns a key's expiry as Unix time in milliseconds (-1: no expiry, -2: no such key)", ExpiryUnit.AtMillisecond),
        Row("PERSIST", "key", 2, "removes the expiry of a key", Write, Persist, Fast | SetsExpiry),
    ];

    /// <summary>Returns the row of a command on one key.</summary>
    public static CommandRow Row(
        string name, string syntax, int arity, string summary, KeyAccess access, CommandFunction run, CommandTraits traits = default) =>
        new(name, CommandGroup.Keys, syntax, arity, summary) { Keys = KeyPositions.One, Access = access, Run = run, Traits = traits };

    /// <summary>Sets the expiry of a key that exists. One that has passed removes the key.</summary>
    public static void SetExpiry(DatabaseKeys keys, ReadOnlyMemory<byte> key, Expiry expiry)
    {
        if (expiry.RemainingAt(keys.Date) == 0)
        {
            keys.Delete(key);
            return;
        }

        keys.SetExpiry(key, expiry);
        keys.Notify(KeyEvents.Generic, "expire"u8, key);
    }

    /// <summary>Removes the expiry of a key. Returns false if it has none.</summary>
    /// <remarks>The key gets a new revision. Otherwise it would look unchanged to a client that watched it before the expiry.</remarks>
    public static bool TryPersist(CommandContext context, ReadOnlyMemory<byte> key)
    {
        StoredKey found = context.Keys.Find(key);
        if (found.ExpiresIn is null) return false;
        context.Keys.Copy(key, context.Keys, key, Expiry.Never, removesSource: false);
        context.Keys.Notify(KeyEvents.Generic, "persist"u8, key);
        return true;
    }

    /// <summary>Returns the name of a key's type.</summary>
    public static ReadOnlySpan<byte> TypeOf(CommandContext context, StoredKey key) =>
        key.Exists ? DataType.Of(context.KindOf(key)).Utf8Name : "none"u8;

    private static CommandRow Counting(string name, string summary, KeyAccess access, CommandFunction run, CommandTraits traits) =>
        Row(name, "key…", -2, summary, access, run, traits) with { Keys = KeyPositions.All, Merge = ReplyMerge.Sum };

    private static void ReplyExisted(RespWriter reply, in ApplyResult result) =>
        reply.Number(result is { Status: ApplyStatus.Done, Existed: true } ? 1 : 0);

    private static void Remove(CommandContext context, in RespArgs args)
    {
        int count = 0;
        for (int i = 1; i < args.Count; i++) count += context.Keys.Delete(args[i]) ? 1 : 0;
        context.Reply.Number(count);
    }

    private static void Count(CommandContext context, in RespArgs args)
    {
        int count = 0;
        for (int i = 1; i < args.Count; i++)
        {
            context.Stored.FreeReadData();
            count += context.Keys.Find(args[i]).Exists ? 1 : 0;
        }

        context.Reply.Number(count);
    }

    private static void Type(CommandContext context, in RespArgs args) => context.Reply.Status(TypeOf(context, context.Keys.Find(args[1])));

    private static CommandRow Expiring(string name, string time, string summary, ExpiryUnit unit)
    {
        CommandRow row = Row(name, $"key {time} [NX \\| XX \\| GT \\| LT]", -3, summary, Write, Run, Fast | SetsExpiry);
        return unit is ExpiryUnit.AtSecond or ExpiryUnit.AtMillisecond ? row : row with { Plain = new(Encode, ReplyExisted) };

        void Run(CommandContext context, in RespArgs args) => Expire(context, args, unit);

        byte[]? Encode(in RespArgs args, in PlainOptions plain)
        {
            if (args.Count > 3) return null;
            if (ExpiryArgs.Parse(args, 2, unit, mayBeNegative: true, date: 0, out Expiry expiry) is not null) return null;
            return PlainOptions.TtlOf(expiry) is not { } ttl ? null
                : ttl == 0 ? plain.Encode(CommandKind.Delete, args.Span(1))
                : plain.Encode(CommandKind.Touch, args.Span(1), default, new() { TtlMilliseconds = ttl, TtlRuns = plain.TtlsRun });
        }
    }

    private static void Expire(CommandContext context, in RespArgs args, ExpiryUnit unit)
    {
        (bool nx, bool xx, bool gt, bool lt) = (false, false, false, false);
        string? error = null;
        for (int i = 3; i < args.Count && error is null; i++)
        {
            if (args.Is(i, "NX"u8)) nx = true;
            else if (args.Is(i, "XX"u8)) xx = true;
            else if (args.Is(i, "GT"u8)) gt = true;
            else if (args.Is(i, "LT"u8)) lt = true;
            else error = $"ERR Unsupported option {args.Text(i)}";
        }

        if (nx && (xx || gt || lt)) error ??= "ERR NX and XX, GT or LT options at the same time are not compatible";
        if (gt && lt) error ??= "ERR GT and LT options at the same time are not compatible";
        Expiry expiry = default;
        error ??= ExpiryArgs.Parse(args, 2, unit, mayBeNegative: true, context.Keys.Date, out expiry);
        if (error is not null)
        {
            context.Reply.Error(error);
            return;
        }

        StoredKey key = context.Keys.Find(args[1]);
        ulong? wanted = expiry.RemainingAt(context.Keys.Date), left = key.ExpiresIn;
        bool isChanged = key.Exists && (left is null ? !xx && !gt : !nx && !(gt && wanted <= left) && !(lt && wanted >= left));
        if (isChanged) SetExpiry(context.Keys, args[1], expiry);
        context.Reply.Number(isChanged ? 1 : 0);
    }

    private static CommandRow Telling(string name, string summary, ExpiryUnit unit)
    {
        ulong divisor = unit is ExpiryUnit.Seconds or ExpiryUnit.AtSecond ? 1_000u : 1u;
        return Row(name, "key", 2, summary, Read, Run, Fast);

        void Run(CommandContext context, in RespArgs args)
        {
            StoredKey key = context.Keys.Find(args[1]);
            ulong? time = unit is ExpiryUnit.Seconds or ExpiryUnit.Milliseconds ? key.ExpiresIn
                : key.Expiry is { Kind: ExpiryKind.AtDate } date ? date.Milliseconds
                : context.Keys.Date + key.ExpiresIn;
            long none = key.Exists ? -1 : -2;
            context.Reply.Number(time is { } known ? (long)Math.Min((known + (divisor / 2)) / divisor, long.MaxValue) : none);
        }
    }

    private static void Persist(CommandContext context, in RespArgs args) => context.Reply.Number(TryPersist(context, args[1]) ? 1 : 0);
}
