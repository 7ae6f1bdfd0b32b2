using Gache.Store;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.Hashes;

/// <summary>Commands on hashes.</summary>
internal static class HashCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("HSET", "key field value…", -4, "sets fields and returns how many are new", ReadWrite, Set, Fast),
        Row("HMSET", "key field value…", -4, "sets fields", ReadWrite, Set, Fast),
        Row("HSETNX", "key field value", 4, "sets a field if it does not exist", ReadWrite, Set, Fast)
            with { HasCondition = static _ => true },
        Row("HDEL", "key field…", -3, "removes fields", ReadWrite, Remove, Fast | Removes),
        Row("HGET", "key field", 3, "returns the value of a field", Read, Get, Fast),
        Row("HMGET", "key field…", -3, "returns the values of fields", Read, GetSeveral, Fast),
        Row("HGETALL", "key", 2, "returns all fields with their values", Read, GetAll(HashParts.Both)),
        Row("HEXISTS", "key field", 3, "returns 1 if the field exists", Read, Exists, Fast),
        Row("HLEN", "key", 2, "counts the fields", Read, Count, Fast),
        Row("HKEYS", "key", 2, "returns all fields", Read, GetAll(HashParts.Fields)),
        Row("HVALS", "key", 2, "returns all values", Read, GetAll(HashParts.Values)),
        Row("HSTRLEN", "key field", 3, "returns the length of a field's value", Read, Length, Fast),
        Row("HINCRBY", "key field number", 4, "adds to the integer in a field", ReadWrite, HashCounters.Add, Fast),
        Row("HINCRBYFLOAT", "key field number", 4, "adds to the floating-point number in a field",
            ReadWrite, HashCounters.AddFloat, Fast),
        Row("HRANDFIELD", "key [count [WITHVALUES]]", -2, "returns random fields; a negative count allows repeats", Read, GetRandom),
        Row("HSCAN", ItemScan.Syntax + " [NOVALUES]", -3, "returns fields with their values, page by page", Read, Scan),
        .. FieldExpiryCommands.All,
    ];

    /// <summary>Returns the row of a command on a hash.</summary>
    public static CommandRow Row(
        string name, string syntax, int arity, string summary, KeyAccess access, CommandFunction run, CommandTraits traits = default) =>
        new(name, CommandGroup.Hashes, syntax, arity, summary) { Keys = KeyPositions.One, Access = access, Run = run, Traits = traits };

    private static void Set(CommandContext context, in RespArgs args)
    {
        if (args.Count % 2 != 0)
        {
            context.Reply.Error(CommandErrors.WrongCount(args.Text(0)));
            return;
        }

        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        int added = 0;
        bool isKept = args.Is(0, "HSETNX"u8) && hash.Contains(args.Span(2));
        if (!isKept && !hash.TrySet(args, out added)) return;
        if (!isKept) context.Keys.Notify(KeyEvents.Hashes, "hset"u8, args[1]);
        if (args.Is(0, "HMSET"u8)) context.Reply.Ok();
        else context.Reply.Number(added);
    }

    private static void Remove(CommandContext context, in RespArgs args)
    {
        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        long removed = hash.Remove(args);
        if (removed > 0) context.Keys.Notify(KeyEvents.Hashes, "hdel"u8, args[1]);
        context.Reply.Number(removed);
    }

    private static void Get(CommandContext context, in RespArgs args)
    {
        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        if (hash.TryGet(args.Span(2), out ReadOnlySpan<byte> value)) context.Reply.Bulk(value);
        else context.Reply.Null();
    }

    private static void GetSeveral(CommandContext context, in RespArgs args)
    {
        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        context.Reply.Array(args.Count - 2);
        hash.ReplyValues(args);
    }

    private static CommandFunction GetAll(HashParts parts) => (context, in args) =>
    {
        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        if (parts == HashParts.Both) context.Reply.Map((int)hash.Count);
        else context.Reply.Array((int)hash.Count);
        hash.ReplyAll(parts);
    };

    private static void Exists(CommandContext context, in RespArgs args)
    {
        if (Hash.TryOpen(context, args[1], out Hash hash)) context.Reply.Number(hash.Contains(args.Span(2)) ? 1 : 0);
    }

    private static void Count(CommandContext context, in RespArgs args)
    {
        if (Hash.TryOpen(context, args[1], out Hash hash)) context.Reply.Number(hash.Count);
    }

    private static void Length(CommandContext context, in RespArgs args)
    {
        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        context.Reply.Number(hash.LengthOf(args.Span(2)));
    }

    private static void GetRandom(CommandContext context, in RespArgs args)
    {
        long count = 1;
        if (args.Count > 2 && !RandomRanks.TryReadCount(context, args, "WITHVALUES"u8, out count)) return;
        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        long[] ranks = hash.ChooseRanks(count);
        HashParts parts = args.Count < 4 ? HashParts.Fields : context.Reply.IsVersion3 ? HashParts.Pairs : HashParts.Both;
        if (args.Count > 2) context.Reply.Array(parts == HashParts.Both ? 2 * ranks.Length : ranks.Length);
        else if (ranks.Length == 0) context.Reply.Null();
        hash.Reply(ranks, parts);
    }

    private static void Scan(CommandContext context, in RespArgs args)
    {
        if (ItemScan.Begin(context, args) is not { } scan || !Hash.TryOpen(context, args[1], out Hash hash)) return;
        if (!scan.TryReadOptions(keyExists: hash.Count > 0)) return;
        long[] ranks = [.. hash.Page(scan)];
        context.Reply.Array(scan.OmitsValues ? ranks.Length : 2 * ranks.Length);
        hash.Reply(ranks, scan.OmitsValues ? HashParts.Fields : HashParts.Both);
    }
}
