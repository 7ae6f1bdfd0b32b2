using Gache.Store;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.SortedSets.SortedSetCommands;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Commands that count, return, copy or remove a range of a sorted set.</summary>
internal static class MemberRangeCommands
{
    private const string Limit = "[LIMIT offset count]";
    private const string Choice = $"start stop [BYSCORE \\| BYLEX] [REV] {Limit}";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("ZCOUNT", "key min max", 4, "counts the members between two scores", Read, Counting(RangeKind.Scores), Fast),
        Row("ZLEXCOUNT", "key min max", 4, "counts the members in a lexicographic range", Read, Counting(RangeKind.Names), Fast),
        Row("ZRANGE", $"key {Choice} [WITHSCORES]", -4,
            "returns a range of members by rank, score or lexicographic order", Read, Listing(default)),
        Row("ZRANGESTORE", $"target source {Choice}", -5, "stores a range of members in the target key", ReadWrite, Store) with
        {
            Keys = KeyPositions.Two, AccessByPlace = (Write, Read),
        },
        Older("ZREVRANGE", "key start stop [WITHSCORES]", RangeKind.Ranks, isBackwards: true, "REV"),
        Older("ZRANGEBYSCORE", $"key min max [WITHSCORES] {Limit}", RangeKind.Scores, isBackwards: false, "BYSCORE"),
        Older("ZREVRANGEBYSCORE", $"key max min [WITHSCORES] {Limit}", RangeKind.Scores, isBackwards: true, "BYSCORE REV"),
        Older("ZRANGEBYLEX", $"key min max {Limit}", RangeKind.Names, isBackwards: false, "BYLEX"),
        Older("ZREVRANGEBYLEX", $"key max min {Limit}", RangeKind.Names, isBackwards: true, "BYLEX REV"),
        Row("ZREMRANGEBYRANK", "key start stop", 4, "removes the members between two ranks", ReadWrite, Removing(RangeKind.Ranks), Removes),
        Row("ZREMRANGEBYSCORE", "key min max", 4, "removes the members between two scores", ReadWrite, Removing(RangeKind.Scores), Removes),
        Row("ZREMRANGEBYLEX", "key min max", 4,
            "removes the members in a lexicographic range", ReadWrite, Removing(RangeKind.Names), Removes),
    ];

    private static CommandRow Older(string name, string syntax, RangeKind kind, bool isBackwards, string options) =>
        Row(name, syntax, -4, $"works like `ZRANGE` with `{options}`", Read, Listing(new Query { Kind = kind, IsBackwards = isBackwards }));

    private static CommandFunction Counting(RangeKind kind) => (context, in args) =>
    {
        if (MemberRange.Find(context, args[1], kind, args.Span(2), args.Span(3)) is { } range) context.Reply.Number(range.Count);
    };

    private static CommandFunction Removing(RangeKind kind) => (context, in args) =>
    {
        if (MemberRange.Find(context, args[1], kind, args.Span(2), args.Span(3)) is not { } range) return;
        context.Stored.NoteTrim(range.Count);
        RangeRemoval.Remove(context, args[1], range);
        ReadOnlySpan<byte> name =
            kind == RangeKind.Ranks ? "zremrangebyrank"u8 : kind == RangeKind.Scores ? "zremrangebyscore"u8 : "zremrangebylex"u8;
        if (range.Count > 0) context.Keys.Notify(KeyEvents.SortedSets, name, args[1]);
        context.Reply.Number(range.Count);
    };

    private static CommandFunction Listing(Query given) => (context, in args) =>
    {
        Query query = given;
        if (query.Find(context, args, keyAt: 1) is not { } range) return;
        MemberForm form = MemberReplies.FormOf(context, query.WithScores);
        MemberReplies.Begin(context, range.Count, form);
        MemberReplies.Write(context, range, query.IsBackwards, form);
    };

    private static void Store(CommandContext context, in RespArgs args)
    {
        if (default(Query).Find(context, args, keyAt: 2) is not { } range) return;
        MemberRange middle = range.WithoutHashedEnds(out List<(byte[] Name, double Score)>? ends);
        OldTarget? old = ends is null ? OldTarget.Find(context.Keys, args[1], ValueKind.SortedSet, [range.Set.Items]) : null;
        if (old is { IsSource: true } own && own.MaxChangesFor(range.Count) >= 0)
        {
            long end = range.First + range.Count;
            RangeRemoval.Remove(context, args[1], new MemberRange(range.Set, end, range.Set.Count - end));
            if (context.Keys.IsRefused || !SortedSetItems.TryOpen(context, args[1], out SortedSetItems rest)) return;
            RangeRemoval.Remove(context, args[1], new MemberRange(rest, 0, range.First));
            OldTarget.Finish(context.Keys, args[1]);
        }
        else if (old is { } present && TryChangeInPlace(context.Keys, present, range)) OldTarget.Finish(context.Keys, args[1]);
        else if (SortedSetItems.TryCreate(context, args[1], range.Count, out SortedSetItems target))
        {
            var writer = new SortedSetWriter(context.Keys, target);
            writer.Add(middle);
            foreach ((byte[] name, double score) in ends ?? []) writer.Add(name, score);
            writer.Finish();
        }

        context.Keys.NotifyOfResult(KeyEvents.SortedSets, "zrangestore"u8, args[1]);
        context.Reply.Number(range.Count);
    }

    /// <summary>Makes a set equal to a range of another. Returns false, and does nothing, if the two differ too much.</summary>
    private static bool TryChangeInPlace(DatabaseKeys keys, OldTarget target, MemberRange range)
    {
        var changes = new SortedSetChanges(keys, target, range.Count);
        for (ScoredMembers members = range.Read(isBackwards: false); changes.AreFew && members.MoveNext();)
        {
            ScoredMember member = members.Current;
            changes.Compare(member.Name, member.Score);
        }

        return changes.TryApply();
    }

    /// <summary>The options of ZRANGE. An older command begins with a kind, and its options cannot change kind or direction.</summary>
    private struct Query
    {
        private long offset;
        private long? most;

        public RangeKind? Kind { get; set; }

        public bool IsBackwards { get; set; }

        public bool WithScores { get; private set; }

        /// <summary>Reads the arguments from the source's key on. If one is wrong, writes the error and returns null.</summary>
        public MemberRange? Find(CommandContext context, in RespArgs args, int keyAt)
        {
            if (ReadOptions(args, keyAt + 3, mayHaveScores: keyAt == 1) is { } error)
            {
                context.Fail(error);
                return null;
            }

            RangeKind kind = Kind ?? RangeKind.Ranks;
            (int minAt, int maxAt) = IsBackwards && kind != RangeKind.Ranks ? (keyAt + 2, keyAt + 1) : (keyAt + 1, keyAt + 2);
            MemberRange? range = MemberRange.Find(context, args[keyAt], kind, args.Span(minAt), args.Span(maxAt));
            return kind != RangeKind.Ranks ? range?.Limit(offset, most ?? -1, IsBackwards) : IsBackwards ? range?.Mirrored() : range;
        }

        private string? ReadOptions(in RespArgs args, int first, bool mayHaveScores)
        {
            bool isFixed = Kind is not null;
            for (int i = first; i < args.Count; i++)
            {
                if (mayHaveScores && args.Is(i, "WITHSCORES"u8)) WithScores = true;
                else if (args.Is(i, "LIMIT"u8) && i + 2 < args.Count)
                {
                    if (!Numbers.TryParse(args.Span(++i), out offset) || !Numbers.TryParse(args.Span(++i), out long count))
                        return CommandErrors.NotANumber;

                    most = count;
                }
                else if (!isFixed && !IsBackwards && args.Is(i, "REV"u8)) IsBackwards = true;
                else if (Kind is null && args.Is(i, "BYSCORE"u8)) Kind = RangeKind.Scores;
                else if (Kind is null && args.Is(i, "BYLEX"u8)) Kind = RangeKind.Names;
                else return CommandErrors.Syntax;
            }

            return Kind switch
            {
                null or RangeKind.Ranks when most is not (null or -1) =>
                    $"{CommandErrors.Syntax}, LIMIT is only supported in combination with either BYSCORE or BYLEX",
                RangeKind.Names when WithScores => $"{CommandErrors.Syntax}, WITHSCORES not supported in combination with BYLEX",
                _ => null,
            };
        }
    }
}
