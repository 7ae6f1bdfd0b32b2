using System.Runtime.InteropServices;
using System.Runtime.CompilerServices;
using Gache.Store;
using Gache.Store.Items;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Commands on single members of sorted sets.</summary>
internal static class SortedSetCommands
{
    [Flags]
    private enum AddOptions
    {
        None = 0,
        OnlyNew = 1,
        OnlyExisting = 2,
        OnlyGreater = 4,
        OnlyLess = 8,
        CountsChanged = 16,
        Increments = 32,
    }

    /// <summary>The rows of all commands on sorted sets.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("ZADD", "key [NX \\| XX] [GT \\| LT] [CH] [INCR] score member…", -4, "adds members or sets their scores", ReadWrite, Add) with
        {
            Traits = Fast,
            HasCondition = static args => args.HasFrom(2, "NX"u8),
        },
        Row("ZINCRBY", "key number member", 4, "adds to the score of a member", ReadWrite, Add, Fast),
        Row("ZREM", "key member…", -3, "removes members", ReadWrite, Remove, Fast | Removes),
        Row("ZSCORE", "key member", 3, "returns the score of a member", Read, GetScores, Fast),
        Row("ZMSCORE", "key member…", -3, "returns the scores of members", Read, GetScores, Fast),
        Row("ZCARD", "key", 2, "counts the members", Read, Count, Fast),
        Row("ZRANK", "key member [WITHSCORE]", -3, "returns a member's rank, counted from the lowest score", Read, Rank, Fast),
        Row("ZREVRANK", "key member [WITHSCORE]", -3, "returns a member's rank, counted from the highest score", Read, Rank, Fast),
        Row("ZRANDMEMBER", "key [count [WITHSCORES]]", -2, "returns random members", Read, Choose),
        Row("ZSCAN", ItemScan.Syntax, -3, "lists members with their scores, page by page", Read, Scan),
        .. MemberRangeCommands.All, .. MemberPopCommands.All, .. CombineCommands.All,
    ];

    /// <summary>Returns the row of a command that has one key.</summary>
    public static CommandRow Row(
        string name, string syntax, int arity, string summary, KeyAccess access, CommandFunction run, CommandTraits traits = default) =>
        new(name, CommandGroup.SortedSets, syntax, arity, summary) { Keys = KeyPositions.One, Access = access, Run = run, Traits = traits };

    /// <summary>Executes <c>ZADD</c> or <c>ZINCRBY</c>.</summary>
    [SkipLocalsInit]
    public static void Add(CommandContext context, in RespArgs args)
    {
        if (!TryReadOptions(context, args, out AddOptions options, out int first)) return;
        int pairs = (args.Count - first) / 2;
        Span<double> scores = pairs <= 16 ? stackalloc double[16] : new double[pairs];
        for (int i = 0; i < pairs; i++)
        {
            bool isScore = Scores.TryParse(context.Keys, args.Span(first + (2 * i)), out scores[i]) || context.Fail(Scores.NotAScore);
            if (!isScore || !context.Fits(args.Span(first + (2 * i) + 1).Length)) return;
        }

        if (!SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) return;
        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        long counted = 0;
        bool hasChanged = false;
        double? score = null;
        for (int i = 0; i < pairs && !context.Keys.IsRefused; i++)
        {
            NamedItems.ReadAhead(set.Items, args, first + 1, first + (2 * i) + 1, step: 2);
            MemberPlace member = set.Find(args.Span(first + (2 * i) + 1), buffer);
            score = NewScore(member.Score, scores[i], options);
            if (score is null or double.NaN || score == member.Score) continue;
            set.Put(member, score.Value);
            hasChanged = true;
            if (member.Score is null || options.HasFlag(AddOptions.CountsChanged)) counted++;
        }

        if (hasChanged) context.Keys.Notify(KeyEvents.SortedSets, options.HasFlag(AddOptions.Increments) ? "zincr"u8 : "zadd"u8, args[1]);
        if (score is double.NaN) context.Fail("ERR resulting score is not a number (NaN)");
        else if (options.HasFlag(AddOptions.Increments)) MemberReplies.WriteScore(context, score);
        else context.Reply.Number(counted);
    }

    /// <summary>Reads the options before the first score. If the command is wrong, writes the error and returns false.</summary>
    private static bool TryReadOptions(CommandContext context, in RespArgs args, out AddOptions options, out int first)
    {
        options = args.Is(0, "ZINCRBY"u8) ? AddOptions.Increments : AddOptions.None;
        for (first = 2; OptionAt(args, first) is not AddOptions.None and var option; first++) options |= option;
        int left = args.Count - first;
        if (left == 0 || left % 2 != 0) return context.Fail(CommandErrors.Syntax);
        if (options.HasFlag(AddOptions.OnlyNew | AddOptions.OnlyExisting))
            return context.Fail("ERR XX and NX options at the same time are not compatible");

        if (int.PopCount((int)(options & (AddOptions.OnlyNew | AddOptions.OnlyGreater | AddOptions.OnlyLess))) > 1)
            return context.Fail("ERR GT, LT, and/or NX options at the same time are not compatible");

        return left == 2 || !options.HasFlag(AddOptions.Increments)
            || context.Fail("ERR INCR option supports a single increment-element pair");
    }

    private static AddOptions OptionAt(in RespArgs args, int index) =>
        index == args.Count || args.Span(index) is not [> (byte)'9', ..] ? AddOptions.None
        : args.Is(index, "NX"u8) ? AddOptions.OnlyNew
        : args.Is(index, "XX"u8) ? AddOptions.OnlyExisting
        : args.Is(index, "GT"u8) ? AddOptions.OnlyGreater
        : args.Is(index, "LT"u8) ? AddOptions.OnlyLess
        : args.Is(index, "CH"u8) ? AddOptions.CountsChanged
        : args.Is(index, "INCR"u8) ? AddOptions.Increments
        : AddOptions.None;

    /// <summary>Returns the score that a member gets; null if the options leave it out. A sum of opposite infinities is NaN.</summary>
    private static double? NewScore(double? present, double given, AddOptions options)
    {
        if (present is not { } old) return options.HasFlag(AddOptions.OnlyExisting) ? null : given;
        double score = options.HasFlag(AddOptions.Increments) ? old + given : given;
        bool isLeftOut = options.HasFlag(AddOptions.OnlyNew)
            || (options.HasFlag(AddOptions.OnlyGreater) && score <= old)
            || (options.HasFlag(AddOptions.OnlyLess) && score >= old);
        return isLeftOut ? null : score;
    }

    private static void Remove(CommandContext context, in RespArgs args)
    {
        if (!SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) return;
        long removed = 0;
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            NamedItems.ReadAhead(set.Items, args, first: 2, i);
            removed += set.Remove(args.Span(i)) ? 1 : 0;
        }

        if (removed > 0) context.Keys.Notify(KeyEvents.SortedSets, "zrem"u8, args[1]);
        context.Reply.Number(removed);
    }

    private static void GetScores(CommandContext context, in RespArgs args)
    {
        if (!SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) return;
        if (args.Is(0, "ZMSCORE"u8)) context.Reply.Array(args.Count - 2);
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            NamedItems.ReadAhead(set.Items, args, first: 2, i);
            MemberReplies.WriteScore(context, set.ScoreOf(args.Span(i)));
        }
    }

    private static void Count(CommandContext context, in RespArgs args)
    {
        if (SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) context.Reply.Number(set.Count);
    }

    [SkipLocalsInit]
    private static void Rank(CommandContext context, in RespArgs args)
    {
        bool withScore = args.Count > 3;
        if (args.Count > 4) context.Fail(CommandErrors.WrongCount(args.Text(0)));
        else if (withScore && !args.Is(3, "WITHSCORE"u8)) context.Fail(CommandErrors.Syntax);
        else if (SortedSetItems.TryOpen(context, args[1], out SortedSetItems set))
        {
            MemberPlace member = set.Find(args.Span(2), stackalloc byte[SortedSetItems.KeyBytes]);
            if (member.Score is null)
            {
                if (withScore) context.Reply.NullArray();
                else context.Reply.Null();
                return;
            }

            long rank = set.RankOf(member);
            if (withScore) context.Reply.Array(2);
            context.Reply.Number(args.Is(0, "ZRANK"u8) ? rank : set.Count - 1 - rank);
            if (withScore) MemberReplies.WriteScore(context, member.Score);
        }
    }

    private static void Choose(CommandContext context, in RespArgs args)
    {
        long count = 1;
        if (args.Count > 2 && !RandomRanks.TryReadCount(context, args, "WITHSCORES"u8, out count)) return;
        if (!SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) return;
        MemberForm form = MemberReplies.FormOf(context, withScores: args.Count > 3);
        long[] ranks = RandomRanks.Choose(context, set.Count, count);
        if (args.Count > 2) MemberReplies.Begin(context, ranks.Length, form);
        else if (set.Count == 0) context.Reply.Null();
        ItemsByRank items = set.Items.ByRank(ranks);
        for (int i = 0; i < ranks.Length && !context.Keys.IsRefused; i++)
        {
            var member = new ScoredMember(items.At(ranks[i]));
            MemberReplies.Write(context, member.Name, member.Score, form);
        }
    }

    private static void Scan(CommandContext context, in RespArgs args)
    {
        if (ItemScan.Begin(context, args) is not { } scan || !SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) return;
        if (!scan.TryReadOptions(keyExists: set.Count > 0)) return;
        if (set.Count <= ItemScan.OnePageElements)
        {
            ScanInOrder(context, scan, set);
            return;
        }

        List<long> ranks = scan.Page(set.Items, SortedSetItems.MemberPrefix, set.NameOf);
        MemberReplies.Begin(context, ranks.Count, MemberForm.Flat);
        ItemsByRank items = set.Items.ByRank(CollectionsMarshal.AsSpan(ranks));
        for (int i = 0; i < ranks.Count && !context.Keys.IsRefused; i++)
        {
            Item item = items.At(ranks[i]);
            WriteScanned(context, set.NameOf(item), SortedSetItems.ScoreIn(item.Value));
        }
    }

    /// <summary>Lists a small set in the order of its scores, as Redis does.</summary>
    private static void ScanInOrder(CommandContext context, ItemScan scan, SortedSetItems set)
    {
        List<(byte[] Name, double Score)> found = [];
        foreach (ScoredMember member in set.Read())
        {
            context.Keys.Spend(8L * member.Rest.Length); // bounds the memory
            if (member.Name is var name && scan.Matches(name)) found.Add((name.ToArray(), member.Score));
        }

        scan.BeginReply(next: 0);
        MemberReplies.Begin(context, found.Count, MemberForm.Flat);
        foreach ((byte[] name, double score) in found) WriteScanned(context, name, score);
    }

    /// <summary>Writes a member for a scan, whose scores are text in both versions of the protocol.</summary>
    private static void WriteScanned(CommandContext context, ReadOnlySpan<byte> name, double score)
    {
        MemberReplies.Write(context, name, score, MemberForm.Names);
        Span<byte> text = stackalloc byte[Numbers.MaxRealBytes];
        context.Reply.Bulk(text[..Numbers.Format(score, text)]);
    }
}
