using System.Globalization;
using System.IO.Hashing;
using System.Text;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.StringCommands;

namespace Gache.Commands.Types;

/// <summary>A condition on the value of a string.</summary>
/// <param name="WantsEqual">True if the value must match; false if it must not.</param>
/// <param name="IsOfDigest">True if the client gives the digest of a value.</param>
internal readonly record struct ValueComparison(bool WantsEqual, bool IsOfDigest);

/// <summary>Commands that remove a string only if it has, or does not have, a value. Locks are released with them.</summary>
internal static class CompareCommands
{
    /// <summary>The options that name a <see cref="ValueComparison"/>.</summary>
    public const string Conditions = "IFEQ value \\| IFNE value \\| IFDEQ digest \\| IFDNE digest";

    private const int DigestDigits = 16;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("DELIFEQ", "key value", 3, "removes the key if it has the given value", ReadWrite, RemoveIfEqual, Fast | Removes) with
        {
            HasCondition = static _ => true,
        },
        Row("DELEX", $"key [{Conditions}]", -2,
            "removes the key if its value meets the condition", ReadWrite, RemoveIf, Fast | Removes) with
        {
            AccessOf = static args => args.Count == 2 ? Write : ReadWrite,
            HasCondition = static args => args.Count > 2,
        },
        Row("DIGEST", "key", 2, "returns the XXH3 hash of the value", Read, GetDigest, Fast),
    ];

    /// <summary>Returns the comparison that an option names; null for another option.</summary>
    public static ValueComparison? ComparisonOf(in RespArgs args, int index) =>
        args.Is(index, "IFEQ"u8) ? new(WantsEqual: true, IsOfDigest: false)
        : args.Is(index, "IFNE"u8) ? new(WantsEqual: false, IsOfDigest: false)
        : args.Is(index, "IFDEQ"u8) ? new(WantsEqual: true, IsOfDigest: true)
        : args.Is(index, "IFDNE"u8) ? new(WantsEqual: false, IsOfDigest: true)
        : null;

    /// <summary>Tests a condition. A missing key matches nothing. If the digest is malformed, writes the error and returns false.</summary>
    public static bool TryCompare(CommandContext context, StoredString key, ValueComparison how, ReadOnlySpan<byte> given, out bool holds)
    {
        holds = !how.WantsEqual;
        if (!key.Exists) return true;
        if (how.IsOfDigest && given.Length != DigestDigits)
            return context.Fail($"ERR must be exactly {DigestDigits} hexadecimal characters");

        holds = how.WantsEqual == (how.IsOfDigest ? Ascii.EqualsIgnoreCase(given, DigestOf(context, key)) : key.Holds(given));
        return true;
    }

    private static void RemoveIfEqual(CommandContext context, in RespArgs args)
    {
        if (context.TryFindString(args[1], out StoredString key)) Finish(context, args[1], key.Holds(args.Span(2)));
    }

    private static void RemoveIf(CommandContext context, in RespArgs args)
    {
        if (args.Count == 2) Finish(context, args[1], removes: true);
        else if (args.Count != 4) context.Fail(CommandErrors.WrongCount("DELEX"));
        else if (!StoredString.TryFind(context, args[1], out StoredString key))
            context.Fail("ERR Key should be of string type if conditions are specified");
        else if (!key.Exists) context.Reply.Number(0);
        else if (ComparisonOf(args, 2) is not { } how) context.Fail("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
        else if (TryCompare(context, key, how, args.Span(3), out bool holds)) Finish(context, args[1], holds);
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
