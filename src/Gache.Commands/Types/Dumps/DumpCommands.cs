using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using static Gache.Commands.Types.KeyCommands;

namespace Gache.Commands.Types.Dumps;

/// <summary>Commands that carry the value of a key between servers, in the format of Redis.</summary>
internal static class DumpCommands
{
    /// <summary>A payload exists in a growing buffer, as a whole, and in the reply.</summary>
    private const int CopiesOfPayload = 4;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("DUMP", "key", 2, "returns the value, serialized in Redis's format", KeyAccess.Read, Dump),
        Row(
            "RESTORE", "key milliseconds payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ count]", -4,
            "creates a key from the reply of DUMP", KeyAccess.Write, Restore, CommandTraits.Dangerous) with
        {
            HasCondition = static args => !args.HasFrom(4, "REPLACE"u8),
        },
    ];

    private static void Dump(CommandContext context, in RespArgs args)
    {
        StoredKey found = context.Keys.Find(args[1]);
        long bytes = found.Head is { } head ? Math.Max(head.Bytes, head.Count) : found.Value.Length; // zeros of a string take no memory
        if (bytes > int.MaxValue / 2) context.Stored.Refuse(CommandEnd.TooMuchMemory);
        context.Keys.Spend(CopiesOfPayload * bytes);
        if (!context.Stored.MayAllocate(CopiesOfPayload * bytes)) return;
        if (DumpedValue.Read(context, args[1]) is { } value) RdbPayload.Write(value, context.Reply.Bulk);
        else context.Reply.Null();
    }

    private static void Restore(CommandContext context, in RespArgs args)
    {
        (DatabaseKeys keys, ReadOnlyMemory<byte> key, Expiry expiry) = (context.Keys, args[1], default);
        string? error = ReadOptions(args, out bool replaces, out bool isDate);
        bool exists = keys.Find(key).Exists;
        error ??= exists && !replaces ? "BUSYKEY Target key name already exists." : ReadExpiry(args, isDate, keys.Date, out expiry);
        if (!context.Passes(error) || CheckedPayload.Read(context, args[3]) is not { } value) return;
        if (exists) keys.Remove(key);
        if (expiry.RemainingAt(keys.Date) == 0 || !TryStore(context, key, value))
        {
            if (exists) keys.Notify(KeyEvents.Generic, "del"u8, key);
        }
        else
        {
            if (expiry != Expiry.Never) keys.SetExpiry(key, expiry);
            keys.Notify(KeyEvents.New, "new"u8, key); // also if it replaces a key, as in Redis
            keys.Notify(KeyEvents.Generic, "restore"u8, key);
        }

        context.Reply.Ok();
    }

    /// <summary>Creates a missing key. Returns false if all its items have expired, or if the command is refused.</summary>
    private static bool TryStore(CommandContext context, ReadOnlyMemory<byte> key, RdbValue value)
    {
        try
        {
            bool isValid = DataType.Of(value.Kind!.Value).TryRestore(context, key, value.Items, out bool isCreated);
            return isValid ? isCreated : context.Refuse(CheckedPayload.BadFormat);
        }
        catch (RdbException) when (context.Keys.IsRefused)
        {
            return false;
        }
    }

    /// <summary>Returns the error, or null. Redis, too, only checks the two hints unless its way of eviction needs them.</summary>
    private static string? ReadOptions(in RespArgs args, out bool replaces, out bool isDate)
    {
        (replaces, isDate) = (false, false);
        (long idle, long frequency) = (-1, -1);
        for (int i = 4; i < args.Count; i++)
        {
            if (args.Is(i, "REPLACE"u8)) replaces = true;
            else if (args.Is(i, "ABSTTL"u8)) isDate = true;
            else if (args.Is(i, "IDLETIME"u8) && i + 1 < args.Count && frequency < 0)
            {
                if (!Numbers.TryParse(args.Span(++i), out idle)) return CommandErrors.NotANumber;
                if (idle < 0) return "ERR Invalid IDLETIME value, must be >= 0";
            }
            else if (args.Is(i, "FREQ"u8) && i + 1 < args.Count && idle < 0)
            {
                if (!Numbers.TryParse(args.Span(++i), out frequency)) return CommandErrors.NotANumber;
                if (frequency is < 0 or > byte.MaxValue) return "ERR Invalid FREQ value, must be >= 0 and <= 255";
            }
            else return CommandErrors.Syntax;
        }

        return null;
    }

    private static string? ReadExpiry(in RespArgs args, bool isDate, ulong date, out Expiry expiry)
    {
        expiry = Expiry.Never;
        return !Numbers.TryParse(args.Span(2), out long time) ? CommandErrors.NotANumber
            : time < 0 ? "ERR Invalid TTL value, must be >= 0"
            : time == 0 ? null
            : ExpiryArgs.Parse(args, 2, isDate ? ExpiryUnit.AtMillisecond : ExpiryUnit.Milliseconds, false, date, out expiry);
    }
}
