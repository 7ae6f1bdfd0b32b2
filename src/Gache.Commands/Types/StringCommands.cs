using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types;

/// <summary>Commands on strings.</summary>
public static class StringCommands
{
    /// <summary>The options that name an expiry.</summary>
    internal const string Times = "EX s \\| PX ms \\| EXAT time \\| PXAT ms";

    private const string Conditions = $"NX \\| XX \\| {CompareCommands.Conditions}";

    private static readonly KeyPositions Pairs = new(1, -1, 2);
    private static readonly KeyPositions CountedPairs = KeyPositions.Counted(1) with { Step = 2 };
    private static readonly Condition IfNew = new() { MustNotExist = true };
    private static readonly Condition IfPresent = new() { MustExist = true };

    /// <summary>The rows of the table.</summary>
    internal static IEnumerable<CommandRow> All =>
    [
        Row("GET", "key", 2, "returns the value", Read, Get, Fast | PlainRead),
        Row("SET", $"key value [{Conditions}] [GET] [{Times} \\| KEEPTTL]", -3, "sets the value", Write, Set) with
        {
            AccessOf = static args => args.HasFrom(3, "GET"u8) || HasComparison(args) ? ReadWrite : Write,
            HasCondition = static args => args.HasFrom(3, "NX"u8) || args.HasFrom(3, "XX"u8) || HasComparison(args),
            Plain = new(EncodeSet, ReplyOkOrNull),
        },
        Row("SETNX", "key value", 3, "sets the value if the key does not exist", Write, SetIfNew, Fast) with
        {
            HasCondition = static _ => true,
            Plain = new(EncodeSetIfNew, static (reply, in result) => reply.Number(result.Status == ApplyStatus.Done ? 1 : 0)),
        },
        SetFor("SETEX", "key s value", "sets the value with a TTL in seconds", ExpiryUnit.Seconds),
        SetFor("PSETEX", "key ms value", "sets the value with a TTL in milliseconds", ExpiryUnit.Milliseconds),
        Row("GETSET", "key value", 3, "sets the value and returns the previous one", ReadWrite, GetAndSet, Fast | Lookup),
        Row("GETDEL", "key", 2, "returns the value and removes the key", ReadWrite, GetAndRemove, Fast | Removes | Lookup),
        Row("GETEX", $"key [{Times} \\| PERSIST]", -2, "returns the value and sets or removes its expiry", ReadWrite, GetAndExpire) with
        {
            Traits = Fast | SetsExpiry | Lookup,
            AccessOf = static args => args.Count == 2 ? Read : ReadWrite,
        },
        Row("MGET", "key…", -2, "returns the values", Read, GetAll, Fast) with { Keys = KeyPositions.All, Merge = ReplyMerge.ByKey },
        Row("MSET", "key value…", -3, "sets several keys at once", Write, SetAll) with { Keys = Pairs, Merge = ReplyMerge.Ok },
        Row("MSETNX", "key value…", -3, "sets several keys if none of them exists", Write, SetAll) with
        {
            Keys = Pairs, HasCondition = static _ => true,
        },
        Row("MSETEX", $"numkeys key value… [NX \\| XX] [{Times} \\| KEEPTTL]", -4,
            "sets several keys with the same expiry", Write, SetAllFor) with
        {
            Keys = CountedPairs, HasCondition = static args => args.HasFrom(4, "NX"u8) || args.HasFrom(4, "XX"u8),
        },
        .. CompareCommands.All,
    ];

    /// <summary>Writes the reply to <c>GET</c>. A node may read the key like any other, without the command's function.</summary>
    /// <param name="reply">Takes the reply.</param>
    /// <param name="exists">True if the key exists.</param>
    /// <param name="value">Its value.</param>
    public static void ReplyToGet(RespWriter reply, bool exists, ReadOnlySpan<byte> value)
    {
        if (!exists) reply.Null();
        else if (PackedValue.Is(value)) reply.Error(CommandErrors.WrongType);
        else reply.Bulk(value);
    }

    /// <summary>Returns the row of a command on one string.</summary>
    internal static CommandRow Row(
        string name, string syntax, int arity, string summary, KeyAccess access, CommandFunction run, CommandTraits traits = default) =>
        new(name, CommandGroup.Strings, syntax, arity, summary) { Keys = KeyPositions.One, Access = access, Run = run, Traits = traits };

    /// <summary>Sets a key as <c>SET</c> does, with its notifications. An expiry that has passed removes the key.</summary>
    internal static void Assign(DatabaseKeys keys, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry)
    {
        ulong? remaining = expiry.Kind == ExpiryKind.Never ? null : expiry.RemainingAt(keys.Date);
        if (remaining != 0) keys.Put(key, value, expiry);
        else if (!keys.Remove(key)) keys.Notify(KeyEvents.New, "new"u8, key);

        if (keys.Stored.Events == KeyEvents.None) return;
        keys.Notify(KeyEvents.Strings, "set"u8, key);
        if (remaining is not null) keys.Notify(KeyEvents.Generic, "expire"u8, key);
        if (remaining == 0) keys.Notify(KeyEvents.Expired, "expired"u8, key);
    }

    private static bool HasComparison(in RespArgs args)
    {
        for (int i = 3; i < args.Count; i++)
            if (CompareCommands.ComparisonOf(args, i) is not null) return true;

        return false;
    }

    private static void Reply(CommandContext context, StoredString key)
    {
        if (key.Exists) key.Reply(0, key.Length);
        else context.Reply.Null();
    }

    private static void Get(CommandContext context, in RespArgs args)
    {
        if (context.TryFindString(args[1], out StoredString key)) Reply(context, key);
    }

    private static void GetAll(CommandContext context, in RespArgs args)
    {
        context.Reply.Array(args.Count - 1);
        for (int i = 1; i < args.Count; i++)
        {
            context.Stored.FreeReadData();
            context.Keys.ReadAhead(args, i);
            if (!context.Keys.TryFindValue(args[i], out ReadOnlySpan<byte> value, out bool hasHead)) context.Reply.Null();
            else if (!hasHead && context.Unpack(value).Kind == ValueKind.String) context.Reply.Bulk(value);
            else if (hasHead && StoredString.TryFind(context, args[i], out StoredString key)) Reply(context, key);
            else context.Reply.Null();
        }
    }

    private static void Set(CommandContext context, in RespArgs args)
    {
        Expiry expiry = default;
        bool isValid = SetOptions.TryParse(args, isSet: true, out SetOptions options);
        if ((isValid ? options.ReadExpiry(args, context.Keys.Date, out expiry) : CommandErrors.Syntax) is { } error)
        {
            context.Reply.Error(error);
            return;
        }

        StoredString key = default;
        bool reads = options.ReadsValue;
        if (!context.Fits(args.Span(2).Length) || (reads && !context.TryFindString(args[1], out key))) return;
        bool exists = !reads && (options.OnlyNew || options.OnlyPresent) ? context.Keys.Find(args[1]).Exists : key.Exists;
        bool isSet = exists ? !options.OnlyNew : !options.OnlyPresent;
        if (options.Comparison is { } how && !CompareCommands.TryCompare(context, key, how, args.Span(options.ExpectedAt), out isSet))
            return;

        if (options.Returns) Reply(context, key);
        else if (isSet) context.Reply.Ok();
        else context.Reply.Null();

        if (isSet) Assign(context.Keys, args[1], args.Span(2), expiry);
    }

    private static byte[]? EncodeSet(in RespArgs args, in PlainOptions plain)
    {
        if (args.Count == 3) return plain.Encode(CommandKind.Set, args.Span(1), args.Span(2));
        if (!SetOptions.TryParse(args, isSet: true, out SetOptions options) || options.ReadsValue) return null;
        if (options.ReadExpiry(args, date: 0, out Expiry expiry) is not null) return null;
        if (options.Unit is not null && PlainOptions.TtlOf(expiry) is null or 0) return null;
        return plain.Encode(CommandKind.Set, args.Span(1), args.Span(2), new WriteOptions
        {
            Condition = options.OnlyNew ? IfNew : options.OnlyPresent ? IfPresent : null,
            TtlMilliseconds = PlainOptions.TtlOf(expiry) ?? 0,
            TtlRuns = plain.TtlsRun && expiry.Kind == ExpiryKind.After,
            KeepsTtl = options.Keeps,
        });
    }

    private static void ReplyOkOrNull(RespWriter reply, in ApplyResult result)
    {
        if (result.Status == ApplyStatus.Done) reply.Ok();
        else reply.Null();
    }

    private static void SetIfNew(CommandContext context, in RespArgs args)
    {
        if (!context.Fits(args.Span(2).Length)) return;
        bool exists = context.Keys.Find(args[1]).Exists;
        if (!exists) Assign(context.Keys, args[1], args.Span(2), Expiry.Never);
        context.Reply.Number(exists ? 0 : 1);
    }

    private static byte[]? EncodeSetIfNew(in RespArgs args, in PlainOptions plain) =>
        plain.Encode(CommandKind.Set, args.Span(1), args.Span(2), new WriteOptions { Condition = IfNew });

    private static CommandRow SetFor(string name, string syntax, string summary, ExpiryUnit unit)
    {
        return Row(name, syntax, 4, summary, Write, Run) with { Plain = new(Encode, ReplyOkOrNull) };

        void Run(CommandContext context, in RespArgs args)
        {
            if (ExpiryArgs.Parse(args, 2, unit, mayBeNegative: false, context.Keys.Date, out Expiry expiry) is { } error)
            {
                context.Reply.Error(error);
            }
            else if (context.Fits(args.Span(3).Length))
            {
                Assign(context.Keys, args[1], args.Span(3), expiry);
                context.Reply.Ok();
            }
        }

        byte[]? Encode(in RespArgs args, in PlainOptions plain) =>
            ExpiryArgs.Parse(args, 2, unit, mayBeNegative: false, date: 0, out Expiry expiry) is null
            && PlainOptions.TtlOf(expiry) is { } ttl
                ? plain.Encode(CommandKind.Set, args.Span(1), args.Span(3), new() { TtlMilliseconds = ttl, TtlRuns = plain.TtlsRun })
                : null;
    }

    private static void GetAndSet(CommandContext context, in RespArgs args)
    {
        if (!context.Fits(args.Span(2).Length) || !context.TryFindString(args[1], out StoredString key)) return;
        Reply(context, key);
        Assign(context.Keys, args[1], args.Span(2), Expiry.Never);
    }

    private static void GetAndRemove(CommandContext context, in RespArgs args)
    {
        if (!context.TryFindString(args[1], out StoredString key)) return;
        Reply(context, key);
        context.Keys.Delete(args[1]);
    }

    private static void GetAndExpire(CommandContext context, in RespArgs args)
    {
        if (!SetOptions.TryParse(args, isSet: false, out SetOptions options))
        {
            context.Reply.Error(CommandErrors.Syntax);
            return;
        }

        if (!context.TryFindString(args[1], out StoredString key)) return;
        if (options.ReadExpiry(args, context.Keys.Date, out Expiry expiry) is { } error && key.Exists)
        {
            context.Reply.Error(error);
            return;
        }

        Reply(context, key);
        if (!key.Exists) return;
        if (options.Unit is not null) KeyCommands.SetExpiry(context.Keys, args[1], expiry);
        else if (options.Persists) KeyCommands.TryPersist(context, args[1]);
    }

    private static void SetAllFor(CommandContext context, in RespArgs args)
    {
        KeyIndexes keys = CountedPairs.In(args);
        (SetOptions options, Expiry expiry) = (default, default);
        string? error = !Numbers.TryParse(args.Span(1), out long count) || count is < 1 or > int.MaxValue ? "ERR invalid numkeys value"
            : keys.Count == 0 ? "ERR wrong number of key-value pairs"
            : !SetOptions.TryParse(args, isSet: true, out options, keys.End) || options.ReadsValue ? CommandErrors.Syntax
            : options.ReadExpiry(args, context.Keys.Date, out expiry);
        if (!context.Passes(error)) return;
        bool isSet = true;
        foreach (int i in keys)
        {
            if (!context.Fits(args.Span(i + 1).Length)) return;
            if (options.OnlyNew || options.OnlyPresent) isSet &= context.Keys.Find(args[i]).Exists == options.OnlyPresent;
        }

        context.Reply.Number(isSet ? 1 : 0);
        for (int i = keys.From; i < keys.End && isSet && !context.Keys.IsRefused; i += 2)
            Assign(context.Keys, args[i], args.Span(i + 1), expiry);
    }

    private static void SetAll(CommandContext context, in RespArgs args)
    {
        if (args.Count % 2 == 0)
        {
            context.Reply.Error(CommandErrors.WrongCount(args.Text(0)));
            return;
        }

        bool onlyIfNoneExists = args.Is(0, "MSETNX"u8), exists = false;
        for (int i = 1; i < args.Count; i += 2)
        {
            if (!context.Fits(args.Span(i + 1).Length)) return;
            if (onlyIfNoneExists) exists |= context.Keys.Find(args[i]).Exists;
        }

        for (int i = 1; i < args.Count && !exists; i += 2) Assign(context.Keys, args[i], args.Span(i + 1), Expiry.Never);
        if (onlyIfNoneExists) context.Reply.Number(exists ? 0 : 1);
        else context.Reply.Ok();
    }
}
