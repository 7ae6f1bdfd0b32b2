using System.Collections;
using System.Runtime.InteropServices;
using Gache.Commands.Scratch;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.Sets;

/// <summary>Commands on sets. <see cref="SetItems"/> has their format.</summary>
internal static class SetCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("SADD", "key member…", -3, "adds members and returns how many are new", ReadWrite, Add, Fast),
        Row("SREM", "key member…", -3, "removes members", ReadWrite, Remove, Fast | Removes),
        Row("SISMEMBER", "key member", 3, "returns 1 if the member is in the set", Read, Test, Fast),
        Row("SMISMEMBER", "key member…", -3, "returns 1 for each given member that is in the set, and 0 otherwise", Read, Test, Fast),
        Row("SCARD", "key", 2, "counts the members", Read, Count, Fast),
        Row("SMEMBERS", "key", 2, "returns all members", Read, GetAll),
        Row("SSCAN", ItemScan.Syntax, -3, "returns members, page by page", Read, Scan),
        Row("SRANDMEMBER", "key [count]", -2, "returns random members; a negative count allows repeats", Read, GetRandom),
        Row("SPOP", "key [count]", -2, "removes and returns random members", ReadWrite, Pop, Fast | Removes),
        Row("SMOVE", "source target member", 4, "moves a member to another set", ReadWrite, Move, Fast | Removes) with
        {
            Keys = KeyPositions.Two, AccessByPlace = (ReadWrite, Write),
        },
        .. SetAlgebra.All,
    ];

    /// <summary>Returns the row of a command on one set.</summary>
    public static CommandRow Row(
        string name, string syntax, int arity, string summary, KeyAccess access, CommandFunction run, CommandTraits traits = default) =>
        new(name, CommandGroup.Sets, syntax, arity, summary) { Keys = KeyPositions.One, Access = access, Run = run, Traits = traits };

    private static void Add(CommandContext context, in RespArgs args)
    {
        if (!context.TryOpen(args[1], ValueKind.Set, out Collection? set)) return;
        for (int i = 2; i < args.Count; i++)
            if (!context.Fits(args.Span(i).Length)) return;

        long before = set.Count;
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            NamedItems.ReadAhead(set, args, first: 2, i);
            SetItems.Add(set, args.Span(i));
        }

        context.Reply.Number(set.Count - before);
        if (set.Count > before) context.Keys.Notify(KeyEvents.Sets, "sadd"u8, args[1]);
    }

    private static void Remove(CommandContext context, in RespArgs args)
    {
        if (!context.TryOpen(args[1], ValueKind.Set, out Collection? set)) return;
        long before = set.Count;
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            NamedItems.ReadAhead(set, args, first: 2, i);
            SetItems.Remove(set, args.Span(i));
        }

        context.Reply.Number(before - set.Count);
        if (set.Count < before) context.Keys.Notify(KeyEvents.Sets, "srem"u8, args[1]);
    }

    private static void Test(CommandContext context, in RespArgs args)
    {
        if (!context.TryOpen(args[1], ValueKind.Set, out Collection? set)) return;
        if (args.Is(0, "SMISMEMBER"u8)) context.Reply.Array(args.Count - 2);
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            NamedItems.ReadAhead(set, args, first: 2, i);
            context.Reply.Number(SetItems.Contains(set, args.Span(i)) ? 1 : 0);
        }
    }

    private static void Count(CommandContext context, in RespArgs args)
    {
        if (context.TryOpen(args[1], ValueKind.Set, out Collection? set)) context.Reply.Number(set.Count);
    }

    private static void GetAll(CommandContext context, in RespArgs args)
    {
        if (!context.TryOpen(args[1], ValueKind.Set, out Collection? set)) return;
        context.Reply.Set((int)set.Count);
        SetReplies.WriteAll(context, set);
    }

    private static void Scan(CommandContext context, in RespArgs args)
    {
        if (ItemScan.Begin(context, args) is not { } scan || !context.TryOpen(args[1], ValueKind.Set, out Collection? set)) return;
        if (!scan.TryReadOptions(set.Exists)) return;
        List<long> ranks = scan.Page(set, prefix: default, SetItems.MemberOf);
        context.Reply.Array(ranks.Count);
        ItemsByRank items = set.ByRank(CollectionsMarshal.AsSpan(ranks));
        var few = new CopiedValues(context.Stored); // only a small set is sorted
        for (int i = 0; i < ranks.Count && !context.Keys.IsRefused; i++)
        {
            ReadOnlySpan<byte> member = SetItems.MemberOf(items.At(ranks[i]));
            if (set.Count <= ItemScan.OnePageElements) few.Add(member);
            else context.Reply.Bulk(member);
        }

        SetReplies.Write(context, few);
    }

    private static void GetRandom(CommandContext context, in RespArgs args)
    {
        long count = 1;
        if (args.Count > 3) context.Fail(CommandErrors.Syntax);
        if (args.Count > 3 || (args.Count == 3 && !RandomRanks.TryReadCount(context, args, option: default, out count))) return;
        if (!context.TryOpen(args[1], ValueKind.Set, out Collection? set)) return;
        bool isAll = count >= set.Count;
        long[] ranks = isAll ? [] : RandomRanks.Choose(context, set.Count, count);
        if (args.Count == 3) context.Reply.Array(isAll ? (int)set.Count : ranks.Length);
        else if (!set.Exists) context.Reply.Null();
        if (isAll) SetReplies.WriteAll(context, set);
        else WriteInTurn(context, set, ranks);
    }

    private static void Pop(CommandContext context, in RespArgs args)
    {
        long count = 1;
        if (args.Count > 3 || (args.Count == 3 && !(Numbers.TryParse(args.Span(2), out count) && count >= 0)))
        {
            context.Fail(args.Count > 3 ? CommandErrors.Syntax : CommandErrors.NegativeCount);
            return;
        }

        if (!context.TryOpen(args[1], ValueKind.Set, out Collection? set)) return;
        if (args.Count == 3) context.Reply.Set((int)Math.Min(count, set.Count));
        else if (!set.Exists) context.Reply.Null();
        bool takesAny = set.Exists && count > 0;
        if (count >= set.Count)
        {
            SetReplies.WriteAll(context, set);
            context.Keys.Remove(args[1]);
        }
        else if (RandomRanks.IsDense(set.Count, count)) PopMany(context, set, count);
        else PopFew(context, set, count);

        if (takesAny) context.Keys.Notify(KeyEvents.Sets, "spop"u8, args[1]);
    }

    /// <summary>Holds one bit for each member, so that it also works when memory is full.</summary>
    private static void PopMany(CommandContext context, Collection set, long count)
    {
        BitArray marks = RandomRanks.Mark(context, set.Count, count);
        foreach (Item item in set.Read())
            if (marks[(int)item.Rank]) context.Reply.Bulk(SetItems.MemberOf(item));

        set.RemoveWhere(0, set.Items, count, item => marks[(int)item.Rank]);
        set.Count -= count;
    }

    private static void PopFew(CommandContext context, Collection set, long count)
    {
        long[] ranks = RandomRanks.Choose(context, set.Count, count);
        WriteInTurn(context, set, ranks);
        Array.Sort(ranks); // a removal changes only the ranks behind it
        for (int i = ranks.Length - 1; i >= 0 && !context.Keys.IsRefused; i--) set.RemoveRange(ranks[i], 1);
        set.Count -= ranks.Length;
    }

    private static void WriteInTurn(CommandContext context, Collection set, long[] ranks)
    {
        ItemsByRank items = set.ByRank(ranks);
        for (int i = 0; i < ranks.Length && !context.Keys.IsRefused; i++) context.Reply.Bulk(SetItems.MemberOf(items.At(ranks[i])));
    }

    private static void Move(CommandContext context, in RespArgs args)
    {
        if (!context.TryOpen(args[1], ValueKind.Set, out Collection? source)) return;
        if (!source.Exists || args.Span(1).SequenceEqual(args.Span(2)))
        {
            context.Reply.Number(SetItems.Contains(source, args.Span(3)) ? 1 : 0);
            return;
        }

        if (!context.TryOpen(args[2], ValueKind.Set, out Collection? target)) return;
        bool isMoved = SetItems.Remove(source, args.Span(3));
        context.Reply.Number(isMoved ? 1 : 0);
        if (!isMoved) return;
        long before = target.Count;
        using MoveScope move = context.Stored.BeginMove(); // the member may need more memory in the target's form
        context.Stored.NoteMovedItems();
        SetItems.Add(target, args.Span(3));
        context.Keys.Notify(KeyEvents.Sets, "srem"u8, args[1]);
        if (target.Count > before) context.Keys.Notify(KeyEvents.Sets, "sadd"u8, args[2]);
    }
}
