using System.Globalization;
using System.IO.Hashing;
using System.Text;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.StringCommands;

namespace Gache.Commands.Types;

/// <summary>Commands that remove a string only if it has, or does not have, a value. Locks are released with them.</summary>
internal static class CompareCommands
{
    private const string Conditions = "IFEQ value \\| IFNE value \\| IFDEQ digest \\| IFDNE digest";
    private const int DigestDigits = 16;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("DELIFEQ", "key value", 3, "removes the key if it has this value", ReadWrite, RemoveIfEqual, Fast | Removes) with
        {
            HasCondition = static _ => true,
        },
        Row("DELEX", $"key [{Conditions}]", -2, "removes the key if the condition holds", ReadWrite, RemoveIf, Fast | Removes) with
        {
            AccessOf = static args => args.Count == 2 ? Write : ReadWrite,
            HasCondition = static args => args.Count > 2,
        },
        Row("DIGEST", "key", 2, "returns the XXH3 hash of the value", Read, GetDigest, Fast),
    ];

    private static void RemoveIfEqual(CommandContext context, in RespArgs args)
    {
        if (context.TryFindString(args[1], out StoredString key)) Finish(context, args[1], key.Holds(args.Span(2)));
    }

    private static void RemoveIf(CommandContext context, in RespArgs args)
    {
        bool wantsEqual = args.Is(2, "IFEQ"u8) || args.Is(2, "IFDEQ"u8);
        if (args.Count == 2) Finish(context, args[1], removes: true);
        else if (args.Count != 4) context.Fail(CommandErrors.WrongCount("DELEX"));
        else if (!StoredString.TryFind(context, args[1], out StoredString key))
            context.Fail("ERR Key should be of string type if conditions are specified");
        else if (!key.Exists) context.Reply.Number(0);
        else if (args.Is(2, "IFEQ"u8) || args.Is(2, "IFNE"u8)) Finish(context, args[1], key.Holds(args.Span(3)) == wantsEqual);
        else if (!wantsEqual && !args.Is(2, "IFDNE"u8)) context.Fail("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
        else if (args.Span(3).Length != DigestDigits) context.Fail($"ERR must be exactly {DigestDigits} hexadecimal characters");
        else Finish(context, args[1], Ascii.EqualsIgnoreCase(args.Span(3), DigestOf(context, key)) == wantsEqual);
    }

    private static void Finish(CommandContext context, ReadOnlyMemory<byte> key, bool removes) =>
        context.Reply.Number(removes && context.Keys.Delete(key) ? 1 : 0);

    private static void GetDigest(CommandContext context, in RespArgs args)
    {
        if (!context.TryFindString(args[1], out StoredString key)) return;
        if (key.Exists) context.Reply.Bulk(DigestOf(context, key));
        else context.Reply.Null();
    }

    private static string DigestOf(CommandContext context, StoredString key)
    {
        context.Keys.Spend(key.Length);
        return XxHash3.HashToUInt64(key.Read()).ToString("x16", CultureInfo.InvariantCulture);
    }
}
