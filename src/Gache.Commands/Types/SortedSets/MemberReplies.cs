using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>The ways in which a reply lists members.</summary>
internal enum MemberForm
{
    /// <summary>Only the names.</summary>
    Names,

    /// <summary>Names and scores in turn.</summary>
    Flat,

    /// <summary>An array of two for each member.</summary>
    Pairs,
}

/// <summary>Writes members and scores as replies.</summary>
internal static class MemberReplies
{
    /// <summary>The work of printing a score (see <see cref="Store.Effects.Keyspace.Spend"/>).</summary>
    private const int WorkOfScore = 384;

    private const int WorkOfCompactName = 192;

    /// <summary>Returns the form that the client's version of the protocol has.</summary>
    public static MemberForm FormOf(CommandContext context, bool withScores) =>
        !withScores ? MemberForm.Names : context.Reply.IsVersion3 ? MemberForm.Pairs : MemberForm.Flat;

    /// <summary>Begins an array of members. If they are too many for that, the command is refused before it has written them all.</summary>
    public static void Begin(CommandContext context, long members, MemberForm form) =>
        context.Reply.Array((int)Math.Min(int.MaxValue, form == MemberForm.Flat ? 2 * members : members));

    /// <summary>Writes one member.</summary>
    public static void Write(CommandContext context, ReadOnlySpan<byte> name, double score, MemberForm form)
    {
        if (form == MemberForm.Pairs) context.Reply.Array(2);
        context.Keys.Spend(name.Length + (form == MemberForm.Names ? 0 : WorkOfScore));
        context.Reply.Bulk(name);
        if (form != MemberForm.Names) context.Reply.Real(score);
    }

    /// <summary>Writes the members of a range, without the beginning of their array.</summary>
    public static void Write(CommandContext context, MemberRange range, bool isBackwards, MemberForm form)
    {
        if (range.Count > 0 && range.Set.Items.Compact is { } compact)
        {
            int from = (int)(isBackwards ? range.First + range.Count : range.First);
            Write(context, compact.ReadPairs(from, stackalloc byte[DecimalText.MaxBytes]), range.Count, isBackwards, form);
            return;
        }

        for (ScoredMembers members = range.Read(isBackwards); members.MoveNext();)
        {
            ScoredMember member = members.Current;
            Write(context, member.Name, member.Score, form);
        }
    }

    /// <summary>Writes a score, or a null.</summary>
    public static void WriteScore(CommandContext context, double? score)
    {
        context.Keys.Spend(WorkOfScore);
        if (score is { } number) context.Reply.Real(number);
        else context.Reply.Null();
    }

    private static void Write(CommandContext context, ListRun pairs, long count, bool isBackwards, MemberForm form)
    {
        context.Keys.Spend(count * (WorkOfCompactName + (form == MemberForm.Names ? 0 : WorkOfScore)));
        RespWriter reply = context.Reply;
        for (; count > 0; count--)
        {
            if (form == MemberForm.Pairs) reply.Array(2);
            double score = isBackwards ? Scores.Unpack(pairs.Previous()) : 0;
            reply.Bulk(isBackwards ? pairs.Previous() : pairs.Next());
            if (form != MemberForm.Names) reply.Real(isBackwards ? score : Scores.Unpack(pairs.Next()));
            else if (!isBackwards) pairs.Skip();
        }
    }
}
