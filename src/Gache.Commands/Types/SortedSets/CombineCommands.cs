using Gache.Store;
using Gache.Store.Items;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Commands that combine several sorted sets, and sets, whose members count with a score of 1.</summary>
internal static class CombineCommands
{
    private const string Keys = "count key…";
    private const string Weighted = $"{Keys} [WEIGHTS weight…] [AGGREGATE SUM \\| MIN \\| MAX \\| COUNT]";

    private enum Output
    {
        Reply,
        Target,
        Count,
    }

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("ZUNION", $"{Weighted} [WITHSCORES]", "returns the union of the sorted sets", Combining.Union, Output.Reply),
        Row("ZUNIONSTORE", $"target {Weighted}", "stores the union of the sorted sets", Combining.Union, Output.Target),
        Row("ZINTER", $"{Weighted} [WITHSCORES]", "returns the intersection of the sorted sets", Combining.Intersection, Output.Reply),
        Row("ZINTERSTORE", $"target {Weighted}", "stores the intersection of the sorted sets", Combining.Intersection, Output.Target),
        Row("ZINTERCARD", $"{Keys} [LIMIT n]", "counts the members of the intersection", Combining.Intersection, Output.Count),
        Row("ZDIFF", $"{Keys} [WITHSCORES]",
            "returns the members that are in the first sorted set and in no other", Combining.Difference, Output.Reply),
        Row("ZDIFFSTORE", $"target {Keys}", "stores the difference of the sorted sets", Combining.Difference, Output.Target),
    ];

    private static CommandRow Row(string name, string syntax, string summary, Combining operation, Output output)
    {
        void Combine(CommandContext context, in RespArgs args) => Run(context, args, operation, output);
        CommandRow row = SortedSetCommands.Row(name, syntax, -3, summary, Read, Combine);
        return output == Output.Target
            ? row with { Arity = -4, Keys = KeyPositions.OneAndCounted(2), Access = ReadWrite, AccessByPlace = (Write, Read) }
            : row with { Keys = KeyPositions.Counted(1) };
    }

    private static void Run(CommandContext context, in RespArgs args, Combining operation, Output output)
    {
        int countAt = output == Output.Target ? 2 : 1;
        if (!TryOpenSources(context, args, countAt, out List<Source> sources)) return;
        var options = new Options(operation, output, sources);
        if (options.Read(context, args, first: countAt + 1 + sources.Count) is { } error)
        {
            context.Fail(error);
            return;
        }

        var combination = new Combination(context.Keys, sources, options.Aggregate);
        if (output == Output.Count)
        {
            context.Reply.Number(combination.CountIntersection(options.Limit));
            return;
        }

        if (output == Output.Reply)
        {
            CombinedMembers members = combination.Compute(operation);
            MemberForm form = MemberReplies.FormOf(context, options.WithScores);
            MemberReplies.Begin(context, members.Count, form);
            for (int i = 0; i < members.Count && !context.Keys.IsRefused; i++)
                MemberReplies.Write(context, members.NameAt(i), members.ScoreAt(i), form);

            return;
        }

        OldTarget? old = OldTarget.Find(context.Keys, args[1], ValueKind.SortedSet, sources.Select(static source => source.Items));
        context.Reply.Number(Store(context, args[1], old, combination, operation));
        ReadOnlySpan<byte> name =
            operation == Combining.Union ? "zunionstore"u8 : operation == Combining.Difference ? "zdiffstore"u8 : "zinterstore"u8;
        context.Keys.NotifyOfResult(KeyEvents.SortedSets, name, args[1]);
    }

    /// <summary>Stores the result, in place if it is like the <paramref name="old"/> one. Returns the number of members.</summary>
    private static long Store(
        CommandContext context, ReadOnlyMemory<byte> key, OldTarget? old, Combination combination, Combining operation)
    {
        if (old is { IsSource: true } own && operation == Combining.Union && combination.TryUniteInto(new(context.Keys, own.Items)))
        {
            OldTarget.Finish(context.Keys, key);
            return own.Items.Count;
        }

        CombinedMembers members = combination.Compute(operation);
        if (old is { } present && TryChangeInPlace(context.Keys, present, members)) OldTarget.Finish(context.Keys, key);
        else if (SortedSetItems.TryCreate(context, key, members.Count, out SortedSetItems target))
        {
            var writer = new SortedSetWriter(context.Keys, target);
            for (int i = 0; i < members.Count && !context.Keys.IsRefused; i++) writer.Add(members.NameAt(i), members.ScoreAt(i));
            writer.Finish();
        }

        return members.Count;
    }

    /// <summary>Makes a set equal to a result. Returns false, and does nothing, if the two differ too much.</summary>
    private static bool TryChangeInPlace(DatabaseKeys keys, OldTarget target, CombinedMembers result)
    {
        var changes = new SortedSetChanges(keys, target, result.Count);
        for (int i = 0; i < result.Count && changes.AreFew; i++) changes.Compare(result.NameAt(i), result.ScoreAt(i));
        return changes.TryApply();
    }

    /// <summary>Opens the keys that follow their number. If that or a type is wrong, writes the error and returns false.</summary>
    private static bool TryOpenSources(CommandContext context, in RespArgs args, int countAt, out List<Source> sources)
    {
        sources = [];
        if (!Numbers.TryParse(args.Span(countAt), out long count)) return context.Fail(CommandErrors.NotANumber);
        if (count < 1) return context.Fail($"ERR at least 1 input key is needed for '{args.Text(0).ToLowerInvariant()}' command");
        if (count >= args.Count - countAt) return context.Fail(CommandErrors.Syntax);
        for (int i = countAt + 1; i <= countAt + count; i++)
        {
            Collection? items = context.Keys.Open(args[i], ValueKind.SortedSet) ?? context.Keys.Open(args[i], ValueKind.Set);
            if (items is null) return context.Fail(CommandErrors.WrongType);
            sources.Add(new Source(items, Weight: 1));
        }

        return true;
    }

    /// <summary>The arguments after the keys. The weights go into the sources.</summary>
    private sealed class Options(Combining operation, Output output, List<Source> sources)
    {
        public Aggregate Aggregate { get; private set; }

        public bool WithScores { get; private set; }

        public long Limit { get; private set; } = long.MaxValue;

        /// <summary>Returns the error, or null.</summary>
        public string? Read(CommandContext context, in RespArgs args, int first)
        {
            bool isWeighted = operation != Combining.Difference && output != Output.Count;
            for (int i = first; i < args.Count; i++)
            {
                int following = args.Count - i - 1;
                if (isWeighted && following >= sources.Count && args.Is(i, "WEIGHTS"u8))
                {
                    for (int source = 0; source < sources.Count; source++)
                    {
                        if (!Scores.TryParse(context.Keys, args.Span(++i), out double weight)) return "ERR weight value is not a float";
                        sources[source] = sources[source] with { Weight = weight };
                    }
                }
                else if (isWeighted && following > 0 && args.Is(i, "AGGREGATE"u8))
                {
                    if (args.Is(++i, "SUM"u8)) Aggregate = Aggregate.Sum;
                    else if (args.Is(i, "MIN"u8)) Aggregate = Aggregate.Min;
                    else if (args.Is(i, "MAX"u8)) Aggregate = Aggregate.Max;
                    else if (args.Is(i, "COUNT"u8)) Aggregate = Aggregate.Count;
                    else return CommandErrors.Syntax;
                }
                else if (output == Output.Reply && args.Is(i, "WITHSCORES"u8)) WithScores = true;
                else if (output != Output.Count || following == 0 || !args.Is(i, "LIMIT"u8)) return CommandErrors.Syntax;
                else if (!Numbers.TryParse(args.Span(++i), out long limit) || limit < 0) return "ERR LIMIT can't be negative";
                else Limit = limit == 0 ? long.MaxValue : limit;
            }

            return null;
        }
    }
}
