using Gache.Commands.Scratch;
using Gache.Commands.Types.Lists;
using Gache.Commands.Types.Sets;
using Gache.Commands.Types.SortedSets;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.Sorting;

/// <summary>SORT and SORT_RO. They copy the elements, and count that work first (P10).</summary>
internal static class SortCommands
{
    private const string Syntax = "key [BY pattern] [LIMIT offset count] [GET pattern]… [ASC \\| DESC] [ALPHA]";

    /// <summary>The work of holding an element, a weight or a value of the result (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfCopy = 1_024;

    private const int WorkOfValue = 64;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("SORT", $"{Syntax} [STORE target]",
            "sorts a list, a set or a sorted set, and returns or stores the result", mayStore: true) with
        {
            Keys = KeyPositions.One with { Find = KeysOf }, Access = ReadWrite, AccessByPlace = (Read, Write),
            AccessOf = static args => KeysOf(args).Count > 1 ? ReadWrite : Read,
        },
        Row("SORT_RO", Syntax, "works like `SORT` without `STORE`", mayStore: false),
    ];

    private static CommandRow Row(string name, string syntax, string summary, bool mayStore) =>
        KeyCommands.Row(name, syntax, -2, summary, Read, (context, in args) => Execute(context, args, mayStore), Dangerous) with
        {
            ReachOf = args => new SortOptions(args, mayStore).ReadsOtherKeys ? Reach.Shard : Reach.NamedKeys,
        };

    private static KeyIndexes KeysOf(RespArgs args) =>
        new SortOptions(args, mayStore: true).TargetAt is > 0 and int at ? new(at, at + 1, Before: 1) : new(1, 2);

    private static void Execute(CommandContext context, in RespArgs args, bool mayStore)
    {
        context.Keys.Spend(((long)args.Count * WorkOfCopy) + args.Length);
        var options = new SortOptions(args, mayStore);
        CollectionSize size = default;
        bool isRight = options.Error is { } error ? context.Fail(error) : TryMeasure(context, args[1], out size);
        if (!isRight) return;

        // A set has no order. As in Redis, its members get one if they are stored or if a script gets them.
        bool needsOrder = size.Kind == ValueKind.Set && (options.TargetAt > 0 || context.Script is not null);
        long skipped = Math.Min(options.Skipped, size.Count), count = Math.Min(options.Most, size.Count - skipped);
        bool sorts = !options.KeepsOrder || needsOrder;
        CopiedValues elements = sorts
            ? Copy(context, args[1], size, 0, size.Count, isBackwards: false)
            : Copy(context, args[1], size, skipped, count, options.IsDescending);
        Weighed[]? order = null;
        if ((sorts && !TrySort(context, elements, options, out order)) || context.Keys.IsRefused) return;

        var page = new Page(elements, order, (int)skipped, (int)count);
        if (options.TargetAt > 0) Store(context, args[options.TargetAt], page, options.Gets);
        else Reply(context, page, options.Gets);
    }

    /// <summary>Finds the type and the size of the source. A missing key is an empty list.</summary>
    private static bool TryMeasure(CommandContext context, ReadOnlyMemory<byte> key, out CollectionSize size)
    {
        size = context.Keys.Find(key) is { Exists: true } found ? context.SizeOf(found) : new(ValueKind.List, 0);
        return size.Kind is ValueKind.List or ValueKind.Set or ValueKind.SortedSet || context.Fail(CommandErrors.WrongType);
    }

    /// <summary>Copies elements in their own order. Some may be missing if the command is refused.</summary>
    private static CopiedValues Copy(
        CommandContext context, ReadOnlyMemory<byte> key, CollectionSize size, long skipped, long count, bool isBackwards)
    {
        var elements = new CopiedValues(context.Stored);
        context.Keys.Spend(count * WorkOfCopy);
        if (size.Kind == ValueKind.List && StoredList.TryOpen(context, key, out StoredList list))
        {
            foreach (ReadOnlySpan<byte> one in list.Read(isBackwards ? ListEnd.Right : ListEnd.Left, skipped, count))
                elements.Add(one);
        }
        else if (size.Kind == ValueKind.SortedSet && SortedSetItems.TryOpen(context, key, out SortedSetItems sorted))
        {
            var range = new MemberRange(sorted, isBackwards ? size.Count - skipped - count : skipped, count);
            foreach (ScoredMember one in range.Read(isBackwards)) elements.Add(one.Name);
        }
        else if (size.Kind == ValueKind.Set && context.TryOpen(key, ValueKind.Set, out Collection? set))
        {
            foreach (Item one in set.Read(skipped, count)) elements.Add(SetItems.MemberOf(one));
        }

        return elements;
    }

    /// <summary>Finds the order of the elements. Returns false after it has written the error for a wrong number.</summary>
    private static bool TrySort(CommandContext context, CopiedValues elements, SortOptions options, out Weighed[] order)
    {
        (SortPattern? by, bool isAlphabetic) = options.KeepsOrder ? (null, true) : (options.By, options.IsAlphabetic);
        CopiedValues texts = by is not null && isAlphabetic ? new(context.Stored) : elements;
        order = context.Stored.NewArray<Weighed>(elements.Count);
        bool areNumbers = true;
        for (int i = 0; i < order.Length && !context.Keys.IsRefused; i++)
        {
            ReadOnlySpan<byte> text = elements[i];
            bool exists = by is null || by.TryFind(context, elements[i], out text);
            double number = 0;
            if (exists && !isAlphabetic) areNumbers &= TryReadNumber(context, text, out number);
            if (texts != elements) texts.Add(exists ? text : default);
            ulong weight = !isAlphabetic ? Scores.ToOrdered(number) : exists ? WeightOf(text) : 0;
            order[i] = new Weighed(options.IsDescending ? ~weight : weight, i);
        }

        if (!areNumbers) return context.Fail("ERR One or more scores can't be converted into double");
        order = MergeSort.Sort(context.Stored, order, (a, b) => options.IsDescending ? texts.Compare(b, a) : texts.Compare(a, b));
        for (int i = 1; context.IsReplay && texts != elements && i < order.Length && !context.Keys.IsRefused; i++)
            context.HasChosenAmongEquals |= texts.Compare(order[i - 1].Index, order[i].Index) == 0;

        return true;
    }

    /// <summary>Returns a text's beginning as a number. It is never 0, because a missing text comes before an empty one.</summary>
    private static ulong WeightOf(ReadOnlySpan<byte> text) => (1UL << 56) | (MergeSort.WeightOf(text) >> 8);

    /// <summary>Reads a number as Redis's SORT does: spaces may precede it, a zero byte ends it, and an empty text is zero.</summary>
    private static bool TryReadNumber(CommandContext context, ReadOnlySpan<byte> text, out double number)
    {
        number = 0;
        context.Keys.Spend(2L * text.Length);
        if (text.IndexOf((byte)0) is >= 0 and int end) text = text[..end];
        return text.IsEmpty || (Scores.TryParse(context.Keys, text.TrimStart(" \t\n\v\f\r"u8), out number) && !double.IsSubnormal(number));
    }

    private static void Reply(CommandContext context, Page elements, List<SortPattern> gets)
    {
        context.Reply.Array(CountValues(context, elements, gets));
        for (int i = 0; i < elements.Count && !context.Keys.IsRefused; i++)
        {
            if (gets.Count == 0) context.Reply.Bulk(elements[i]);
            foreach (SortPattern get in gets)
            {
                if (get.TryFind(context, elements[i], out ReadOnlySpan<byte> value)) context.Reply.Bulk(value);
                else context.Reply.Null();
                context.Keys.Spend(WorkOfValue + value.Length);
                if (context.Keys.IsRefused) return;
            }
        }
    }

    private static void Store(CommandContext context, ReadOnlyMemory<byte> target, Page elements, List<SortPattern> gets)
    {
        int count = CountValues(context, elements, gets);
        var values = new CopiedValues(context.Stored);
        for (int i = 0; gets.Count > 0 && i < count && !context.Keys.IsRefused; i++)
            values.Add(gets[i % gets.Count].TryFind(context, elements[i / gets.Count], out ReadOnlySpan<byte> value) ? value : default);

        if (context.Keys.IsRefused) return;
        if (!StoredList.TryReplace(context, target, count, i => gets.Count == 0 ? elements[i] : values[i])) return;
        context.Keys.NotifyOfResult(KeyEvents.Lists, "sortstore"u8, target);
        context.Reply.Number(count);
    }

    /// <summary>Returns the number of values in the result. Too many refuse the command at once.</summary>
    private static int CountValues(CommandContext context, Page elements, List<SortPattern> gets)
    {
        long found = (long)elements.Count * gets.Count;
        context.Keys.Spend(found * WorkOfCopy);
        if (found > int.MaxValue) context.Stored.Refuse(CommandEnd.TooMuchMemory);
        return context.Keys.IsRefused ? 0 : Math.Max(elements.Count, (int)found);
    }

    /// <summary>The elements that LIMIT chooses. Without an order, only these were copied.</summary>
    private readonly struct Page(CopiedValues elements, Weighed[]? order, int skipped, int count)
    {
        public int Count => count;

        public ReadOnlySpan<byte> this[int index] => elements[order?[skipped + index].Index ?? index];
    }
}
