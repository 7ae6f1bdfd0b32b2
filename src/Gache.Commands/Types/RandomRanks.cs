using System.Collections;

namespace Gache.Commands.Types;

/// <summary>Chooses the elements of SPOP, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER by their ranks, in O(count).</summary>
internal static class RandomRanks
{
    /// <summary>The work of choosing one rank.</summary>
    private const int WorkOfRank = 1_024;

    private const int WorkOfDraw = 32;
    private const int FewRanks = 1_024;

    /// <summary>A choice of one rank among this many, or of more, takes a bit for each element.</summary>
    private const int DenseShare = 32;

    /// <summary>Reads <c>count [option]</c> after the key. If they are wrong, writes the error and returns false.</summary>
    /// <param name="context">Takes the error.</param>
    /// <param name="args">The command, with at least three arguments.</param>
    /// <param name="option">The word that asks for pairs, such as WITHVALUES. It is given if there are four arguments.</param>
    /// <param name="count">The count, as <see cref="Choose"/> takes it.</param>
    public static bool TryReadCount(CommandContext context, in RespArgs args, ReadOnlySpan<byte> option, out long count)
    {
        if (!Numbers.TryParse(args.Span(2), out count)) return context.Fail(CommandErrors.NotANumber);
        if (count == long.MinValue)
            return context.Fail("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");

        if (args.Count == 3) return true;
        if (args.Count > 4 || !args.Is(3, option)) return context.Fail(CommandErrors.Syntax);
        return Math.Abs(count) <= long.MaxValue / 2 || context.Fail("ERR value is out of range");
    }

    /// <summary>Returns random ranks below a total. There are none if the command is refused.</summary>
    /// <param name="context">Has the random numbers, and counts the work.</param>
    /// <param name="total">The number of elements.</param>
    /// <param name="count">
    /// A positive count asks for distinct ranks; if it is the total or more, all come in their order. A negative count asks for exactly
    /// that many, and allows repeats.
    /// </param>
    public static long[] Choose(CommandContext context, long total, long count)
    {
        long number = total == 0 ? 0 : count < 0 ? -Math.Max(count, -int.MaxValue) : Math.Min(count, total);
        context.Keys.Spend(number * WorkOfRank);
        long[] ranks = context.Stored.NewArray<long>(number);
        if (count < 0 || number == 1) for (int i = 0; i < ranks.Length && !context.Keys.IsRefused; i++) ranks[i] = Draw(context, total);
        else if (number == total) for (int i = 0; i < ranks.Length; i++) ranks[i] = i;
        else if (IsDense(total, ranks.Length)) ShuffleMarked(context, Mark(context, total, number), ranks);
        else Shuffle(context.Random, total, ranks);
        return ranks;
    }

    /// <summary>Returns true if <see cref="Mark"/> suits a choice of so many distinct ranks.</summary>
    public static bool IsDense(long total, long count) => count > FewRanks && count >= total / DenseShare && total <= int.MaxValue;

    /// <summary>Returns a bit for each rank. So many random ones are set (Floyd's algorithm), or fewer if the command is refused.</summary>
    public static BitArray Mark(CommandContext context, long total, long count)
    {
        var marks = new BitArray((int)total);
        for (int last = (int)(total - count); last < total && !context.Keys.IsRefused; last++)
        {
            int rank = (int)Draw(context, last + 1L);
            marks[marks[rank] ? last : rank] = true;
        }

        return marks;
    }

    private static long Draw(CommandContext context, long total)
    {
        context.Keys.Spend(WorkOfDraw);
        return context.Random.NextInt64(total);
    }

    private static void ShuffleMarked(CommandContext context, BitArray marks, long[] ranks)
    {
        for (int rank = 0, taken = 0; rank < marks.Length && !context.Keys.IsRefused; rank++)
        {
            if (!marks[rank]) continue;
            long place = Draw(context, taken + 1);
            ranks[taken++] = ranks[place];
            ranks[place] = rank;
        }
    }

    /// <summary>Does the first steps of a Fisher-Yates shuffle of all ranks. Only the places that have changed take memory.</summary>
    private static void Shuffle(Random random, long total, long[] first)
    {
        var moved = new Dictionary<long, long>(first.Length);
        for (int i = 0; i < first.Length; i++)
        {
            long place = random.NextInt64(i, total);
            first[i] = moved.GetValueOrDefault(place, place);
            moved[place] = moved.GetValueOrDefault(i, i);
        }
    }
}
