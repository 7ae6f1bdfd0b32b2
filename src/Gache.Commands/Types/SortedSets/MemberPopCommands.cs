using Gache.Store;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.SortedSets.SortedSetCommands;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Commands that remove and return the members with the lowest or highest scores.</summary>
internal static class MemberPopCommands
{
    private const string Several = "count key… MIN \\| MAX [COUNT n]";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("ZPOPMIN", "key [count]", -2, "removes and returns the members with the lowest scores", ReadWrite, Pop, Fast | Removes),
        Row("ZPOPMAX", "key [count]", -2, "removes and returns the members with the highest scores", ReadWrite, Pop, Fast | Removes),
        Row("ZMPOP", Several, -4, "pops members from the first non-empty sorted set", ReadWrite, PopSeveral, Removes)
            with { Keys = KeyPositions.Counted(1) },
        Waiting("BZPOPMIN", "pops the member with the lowest score; waits if the sets are empty"),
        Waiting("BZPOPMAX", "pops the member with the highest score; waits if the sets are empty"),
        Row("BZMPOP", $"seconds {Several}", -5, "works like `ZMPOP`, but waits for a member", ReadWrite, PopSeveral, Removes) with
        {
            Keys = KeyPositions.Counted(2),
            Blocking = Blocking.Popping(ValueKind.SortedSet, timeoutAt: 1),
        },
    ];

    private static CommandRow Waiting(string name, string summary) => Row(name, "key… seconds", -3, summary, ReadWrite, TryPop) with
    {
        Keys = new KeyPositions(1, -2, 1),
        Traits = Fast | Removes,
        Blocking = Blocking.Popping(ValueKind.SortedSet, timeoutAt: -1),
    };

    private static void Pop(CommandContext context, in RespArgs args)
    {
        long count = 1;
        if (args.Count > 3) context.Fail(CommandErrors.Syntax);
        else if (args.Count == 3 && (!Numbers.TryParse(args.Span(2), out count) || count < 0))
            context.Fail(CommandErrors.NegativeCount);
        else if (SortedSetItems.TryOpen(context, args[1], out SortedSetItems set))
        {
            MemberForm form = args.Count == 3 ? MemberReplies.FormOf(context, withScores: true) : MemberForm.Flat;
            count = Math.Min(count, set.Count);
            MemberReplies.Begin(context, count, form);
            Take(context, args[1], set, count, isHighest: args.Is(0, "ZPOPMAX"u8), form);
        }
    }

    private static void TryPop(CommandContext context, in RespArgs args)
    {
        if (Blocking.ReadSeconds(args.Span(args.Count - 1), out _) is { } error) context.Fail(error);
        else if (FindMembers(context, args, new(1, args.Count - 1), out SortedSetItems set) is { } keyAt)
        {
            context.Reply.Array(3);
            context.Reply.Bulk(args.Span(keyAt));
            Take(context, args[keyAt], set, 1, isHighest: args.Is(0, "BZPOPMAX"u8), MemberForm.Flat);
        }
    }

    private static void PopSeveral(CommandContext context, in RespArgs args)
    {
        if (MultiPop.Read(context, args, countAt: args.Is(0, "BZMPOP"u8) ? 2 : 1, "MIN"u8, "MAX"u8) is not { } pop) return;
        if (FindMembers(context, args, pop.Keys, out SortedSetItems set) is not { } keyAt) return;
        long count = Math.Min(pop.Most, set.Count);
        context.Reply.Array(2);
        context.Reply.Bulk(args.Span(keyAt));
        MemberReplies.Begin(context, count, MemberForm.Pairs);
        Take(context, args[keyAt], set, count, pop.IsFromLast, MemberForm.Pairs);
    }

    /// <summary>Returns the index of the first key that has members. If there is none, writes the whole reply and returns null.</summary>
    private static int? FindMembers(CommandContext context, in RespArgs args, KeyIndexes keys, out SortedSetItems set)
    {
        set = default;
        foreach (int i in keys)
        {
            if (!SortedSetItems.TryOpen(context, args[i], out set)) return null;
            if (set.Count > 0) return i;
        }

        context.Reply.NullArray();
        return null;
    }

    private static void Take(
        CommandContext context, ReadOnlyMemory<byte> key, SortedSetItems set, long count, bool isHighest, MemberForm form)
    {
        var range = new MemberRange(set, isHighest ? set.Count - count : 0, count);
        MemberReplies.Write(context, range, isHighest, form);
        RangeRemoval.Remove(context, key, range);
        if (count > 0) context.Keys.Notify(KeyEvents.SortedSets, isHighest ? "zpopmax"u8 : "zpopmin"u8, key);
    }
}
