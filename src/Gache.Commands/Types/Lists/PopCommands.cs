using Gache.Store;
using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.Lists.ListCommands;
using static Gache.Commands.Types.Lists.ListEnd;

namespace Gache.Commands.Types.Lists;

/// <summary>Commands that take elements from an end of a list. The function of a <see cref="Blocking"/> one is one try.</summary>
internal static class PopCommands
{
    private const string ManySyntax = "count key… LEFT \\| RIGHT [COUNT n]";
    private const string MoveSyntax = "source target LEFT \\| RIGHT LEFT \\| RIGHT";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Popping("LPOP", "removes and returns elements at the left end", Left),
        Popping("RPOP", "removes and returns elements at the right end", Right),
        PoppingMany("LMPOP", ManySyntax, "pops elements from the first non-empty list", countAt: 1),
        Moving("LMOVE", MoveSyntax, 5, "pops an element from one list, and pushes it to another list"),
        Moving("RPOPLPUSH", "source target", 3, "works like `LMOVE` with `RIGHT LEFT`"),
        Waiting("BLPOP", "waits until one of the lists has an element, and pops at the left end", Left),
        Waiting("BRPOP", "waits until one of the lists has an element, and pops at the right end", Right),
        PoppingMany("BLMPOP", $"seconds {ManySyntax}", "works like `LMPOP`, but waits for an element", countAt: 2),
        Moving("BLMOVE", $"{MoveSyntax} seconds", 6, "works like `LMOVE`, but waits for an element"),
        Moving("BRPOPLPUSH", "source target seconds", 4, "works like `RPOPLPUSH`, but waits for an element"),
    ];

    private static CommandRow Popping(string name, string summary, ListEnd end) =>
        Row(name, "key [count]", -2, summary, ReadWrite, (context, in args) => Pop(context, args, name, end), Fast | Removes);

    private static CommandRow Waiting(string name, string summary, ListEnd end) =>
        Row(name, "key… seconds", -3, summary, ReadWrite, (context, in args) => PopFirst(context, args, end), Removes) with
        {
            Keys = new(1, -2, 1),
            Blocking = Blocking.Popping(ValueKind.List, timeoutAt: -1),
        };

    /// <summary>Returns a row. If the number of keys is not the first argument, the timeout is.</summary>
    private static CommandRow PoppingMany(string name, string syntax, string summary, int countAt) =>
        Row(name, syntax, -(countAt + 3), summary, ReadWrite, (context, in args) => PopMany(context, args, countAt), Removes) with
        {
            Keys = KeyPositions.Counted(countAt),
            Blocking = countAt > 1 ? Blocking.Popping(ValueKind.List, timeoutAt: 1) : null,
        };

    private static CommandRow Moving(string name, string syntax, int arity, string summary) =>
        Row(name, syntax, arity, summary, ReadWrite, Move) with
        {
            Keys = KeyPositions.Two,
            AccessByPlace = (ReadWrite, Write),
            Blocking = MoveWaits(arity) ? Blocking.Popping(ValueKind.List, timeoutAt: -1, isForFirstKey: true) : null,
        };

    /// <summary>Returns true if a move has a timeout. Its other arguments come in pairs.</summary>
    private static bool MoveWaits(int arity) => arity % 2 == 0;

    private static bool HasTimeout(CommandContext context, ReadOnlySpan<byte> text) => context.Passes(Blocking.ReadSeconds(text, out _));

    private static bool TryReadEnd(CommandContext context, in RespArgs args, int index, out ListEnd end)
    {
        end = args.Is(index, "LEFT"u8) ? Left : Right;
        return end == Left || args.Is(index, "RIGHT"u8) || context.Fail(CommandErrors.Syntax);
    }

    /// <summary>Pops from a list that has elements. The reply is an array if the command gives a count.</summary>
    private static void Take(CommandContext context, ReadOnlyMemory<byte> key, in StoredList list, ListEnd end, long? most)
    {
        long count = Math.Min(most ?? 1, list.Count);
        if (most is null) context.Reply.Bulk(list.At(end == Left ? 0 : list.Count - 1));
        else list.Reply(end, 0, count);
        if (count == 0) return;
        context.Stored.NotePop();
        list.Remove(end, count);
        context.Keys.Notify(KeyEvents.Lists, end == Left ? "lpop"u8 : "rpop"u8, key);
    }

    /// <summary>Pops from the first list that has elements. The reply names its key.</summary>
    private static void TakeFromFirst(CommandContext context, in RespArgs args, KeyIndexes keys, ListEnd end, long? most)
    {
        foreach (int i in keys)
        {
            if (keys.Count > 1 && !context.Keys.Find(args[i]).Exists) continue; // most queues are empty, and to open one allocates
            if (!StoredList.TryOpen(context, args[i], out StoredList list)) return;
            if (list.Count == 0) continue;
            context.Reply.Array(2);
            context.Reply.Bulk(args.Span(i));
            Take(context, args[i], list, end, most);
            return;
        }

        context.Reply.NullArray();
    }

    private static void Pop(CommandContext context, in RespArgs args, string name, ListEnd end)
    {
        long count = 0;
        bool hasCount = args.Count > 2;
        bool isRight = args.Count > 3 ? context.Fail(CommandErrors.WrongCount(name))
            : !hasCount || TryRead(context, args.Span(2), 0, CommandErrors.NegativeCount, out count);
        if (!isRight || !StoredList.TryOpen(context, args[1], out StoredList list)) return;
        if (list.Count > 0) Take(context, args[1], list, end, hasCount ? count : null);
        else if (hasCount) context.Reply.NullArray();
        else context.Reply.Null();
    }

    private static void PopFirst(CommandContext context, in RespArgs args, ListEnd end)
    {
        context.Stored.NotePop();
        if (HasTimeout(context, args.Span(args.Count - 1))) TakeFromFirst(context, args, new(1, args.Count - 1), end, most: null);
    }

    private static void PopMany(CommandContext context, in RespArgs args, int countAt)
    {
        if (countAt > 1) context.Stored.NotePop(); // it blocks
        if (MultiPop.Read(context, args, countAt, "LEFT"u8, "RIGHT"u8) is { } pop)
            TakeFromFirst(context, args, pop.Keys, pop.IsFromLast ? Right : Left, pop.Most);
    }

    private static void Move(CommandContext context, in RespArgs args)
    {
        (ListEnd from, ListEnd to) = (Right, Left);
        if (args.Count > 4 && !(TryReadEnd(context, args, 3, out from) && TryReadEnd(context, args, 4, out to))) return;
        if (MoveWaits(args.Count) && !HasTimeout(context, args.Span(args.Count - 1))) return;
        if (!StoredList.TryOpen(context, args[1], out StoredList source)) return;
        if (source.Count > 0 || MoveWaits(args.Count)) context.Stored.NotePop();
        if (source.Count == 0)
        {
            context.Reply.Null();
            return;
        }

        byte[] element = source.At(from == Left ? 0 : source.Count - 1).ToArray();
        using MoveScope move = context.Stored.BeginMove();
        bool isSame = args.Span(1).SequenceEqual(args.Span(2));
        if (!isSame) context.Stored.NoteMovedItems();
        if (isSame && from != to) source.Rotate(to, element);
        else if (!isSame && !TryTransfer(context, args, from, to, element)) return;
        context.Keys.Notify(KeyEvents.Lists, to == Left ? "lpush"u8 : "rpush"u8, args[2]);
        context.Keys.Notify(KeyEvents.Lists, from == Left ? "lpop"u8 : "rpop"u8, args[1]);
        context.Reply.Bulk(element);
    }

    /// <summary>Pushes first, so that the source keeps the element if the target does not take it.</summary>
    private static bool TryTransfer(CommandContext context, in RespArgs args, ListEnd from, ListEnd to, byte[] element)
    {
        if (!StoredList.TryOpen(context, args[2], out StoredList target) || !target.TryPush(to, new Elements(element))) return false;
        if (StoredList.TryOpen(context, args[1], out StoredList source)) source.Remove(from, 1);
        return true;
    }
}
