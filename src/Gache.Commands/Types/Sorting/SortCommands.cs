using System.Numerics;
using Gache.Commands.Types.Lists;
using Gache.Commands.Types.Sets;
using Gache.Commands.Types.SortedSets;
using Gache.Store;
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

    /// <summary>The work for each byte of these. It bounds their memory, too.</summary>
    private const int WorkOfByte = 12;

    private const int WorkOfComparison = 96;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("SORT", $"{Syntax} [STORE target]", "returns or stores a list, a set or a sorted set in order", mayStore: true) with
        {
            Keys = KeyPositions.One with { Find = KeysOf }, Access = ReadWrite, AccessByPlace = (Read, Write),
            AccessOf = static args => KeysOf(args).Count > 1 ? ReadWrite : Read,
        },
        Row("SORT_RO", Syntax, "is `SORT` without `STORE`", mayStore: false),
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
        List<byte[]>? elements = options.KeepsOrder && !needsOrder ? Copy(context, args[1], size, skipped, count, options.IsDescending)
            : Sort(context, Copy(context, args[1], size, 0, size.Count, isBackwards: false), options)?.GetRange((int)skipped, (int)count);
        if (elements is null) return;
        if (options.TargetAt > 0) Store(context, args[options.TargetAt], elements, options.Gets);
        else Reply(context, elements, options.Gets);
    }

    /// <summary>Finds the type and the size of the source. A missing key is an empty list.</summary>
    private static bool TryMeasure(CommandContext context, ReadOnlyMemory<byte> key, out CollectionSize size)
    {
        size = context.Keys.Find(key) is { Exists: true } found ? context.SizeOf(found) : new(ValueKind.List, 0);
        return size.Kind is ValueKind.List or ValueKind.Set or ValueKind.SortedSet || context.Fail(CommandErrors.WrongType);
    }

    /// <summary>Copies elements in their own order. Some may be missing if the command is refused.</summary>
    private static List<byte[]> Copy(
        CommandContext context, ReadOnlyMemory<byte> key, CollectionSize size, long skipped, long count, bool isBackwards)
    {
        List<byte[]> elements = [];
        context.Keys.Spend(count * WorkOfCopy);
        if (size.Kind == ValueKind.List && StoredList.TryOpen(context, key, out StoredList list))
        {
            foreach (ReadOnlySpan<byte> one in list.Read(isBackwards ? ListEnd.Right : ListEnd.Left, skipped, count))
                elements.Add(CopyOf(context, one));
        }
        else if (size.Kind == ValueKind.SortedSet && SortedSetItems.TryOpen(context, key, out SortedSetItems sorted))
        {
            foreach (ScoredMember one in sorted.Read(isBackwards ? size.Count - 1 - skipped : skipped, count, isBackwards))
                elements.Add(CopyOf(context, one.Name));
        }
        else if (size.Kind == ValueKind.Set && context.TryOpen(key, ValueKind.Set, out Collection? set))
        {
            foreach (Item one in set.Read(skipped, count)) elements.Add(CopyOf(context, SetItems.MemberOf(one)));
        }

        return elements;
    }

    private static byte[] CopyOf(CommandContext context, ReadOnlySpan<byte> bytes)
    {
        context.Keys.Spend((long)WorkOfByte * bytes.Length);
        return context.Keys.IsRefused ? [] : bytes.ToArray();
    }

    /// <summary>Returns the elements in order; null if the command is refused, or if the error for a wrong number is written.</summary>
    private static List<byte[]>? Sort(CommandContext context, List<byte[]> elements, SortOptions options)
    {
        (SortPattern? by, bool isAlphabetic) = options.KeepsOrder ? (null, true) : (options.By, options.IsAlphabetic);
        var weighed = new Weighed[elements.Count];
        (long comparedBytes, bool areNumbers) = (0, true);
        for (int i = 0; i < weighed.Length && !context.Keys.IsRefused; i++)
        {
            ReadOnlySpan<byte> weight = elements[i];
            bool hasWeight = by is null || by.TryFind(context, elements[i], out weight);
            double number = isAlphabetic && hasWeight ? 1 : 0; // a missing text comes before an empty one
            if (hasWeight && !isAlphabetic) areNumbers &= TryReadNumber(context, weight, out number);
            byte[] text = by is null || !isAlphabetic ? elements[i] : hasWeight ? CopyOf(context, weight) : [];
            weighed[i] = new Weighed(number, text, i);
            comparedBytes += text.Length;
        }

        context.Keys.Spend((((long)WorkOfComparison * weighed.Length) + (comparedBytes / 2)) * BitOperations.Log2((uint)weighed.Length));
        if (context.Keys.IsRefused || !(areNumbers || context.Fail("ERR One or more scores can't be converted into double"))) return null;
        int direction = options.IsDescending ? -1 : 1;
        weighed.AsSpan().Sort((a, b) => a.CompareWeights(b) is not 0 and int order ? direction * order : a.Index - b.Index);
        return [.. weighed.Select(one => elements[one.Index])];
    }

    /// <summary>Reads a number as Redis's SORT does: spaces may precede it, a zero byte ends it, and an empty text is zero.</summary>
    private static bool TryReadNumber(CommandContext context, ReadOnlySpan<byte> text, out double number)
    {
        number = 0;
        context.Keys.Spend(2L * text.Length);
        if (text.IndexOf((byte)0) is >= 0 and int end) text = text[..end];
        return text.IsEmpty || (Scores.TryParse(context.Keys, text.TrimStart(" \t\n\v\f\r"u8), out number) && !double.IsSubnormal(number));
    }

    private static void Reply(CommandContext context, List<byte[]> elements, List<SortPattern> gets)
    {
        context.Reply.Array(CountValues(context, elements, gets));
        for (int i = 0; i < elements.Count && !context.Keys.IsRefused; i++)
        {
            if (gets.Count == 0) context.Reply.Bulk(elements[i]);
            foreach (SortPattern get in gets)
            {
                if (get.TryFind(context, elements[i], out ReadOnlySpan<byte> value)) context.Reply.Bulk(value);
                else context.Reply.Null();
                context.Keys.Spend(value.Length);
                if (context.Keys.IsRefused) return;
            }
        }
    }

    private static void Store(CommandContext context, ReadOnlyMemory<byte> target, List<byte[]> elements, List<SortPattern> gets)
    {
        int count = CountValues(context, elements, gets);
        List<byte[]> values = gets.Count == 0 ? elements : [];
        for (int i = values.Count; i < count && !context.Keys.IsRefused; i++)
        {
            bool exists = gets[i % gets.Count].TryFind(context, elements[i / gets.Count], out ReadOnlySpan<byte> value);
            values.Add(exists ? CopyOf(context, value) : []);
        }

        if (StoredList.TryReplace(context, target, values)) context.Reply.Number(count);
    }

    /// <summary>Returns the number of values in the result. Too many refuse the command at once.</summary>
    private static int CountValues(CommandContext context, List<byte[]> elements, List<SortPattern> gets)
    {
        long found = (long)elements.Count * gets.Count;
        context.Keys.Spend(found * WorkOfCopy);
        return context.Keys.IsRefused ? 0 : Math.Max(elements.Count, (int)found);
    }

    /// <summary>The weight of an element. The numbers are compared first, and then the texts.</summary>
    private readonly record struct Weighed(double Number, byte[] Text, int Index)
    {
        public int CompareWeights(Weighed other) =>
            Number != other.Number ? Number.CompareTo(other.Number) : Math.Sign(Text.AsSpan().SequenceCompareTo(other.Text));
    }
}
