using System.Buffers.Binary;
using System.Text;
using Gache.Commands.Scratch;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.Sets;

/// <summary>Intersections, unions and differences of sets.</summary>
internal static class SetAlgebra
{
    /// <summary>A comparison gives up if more members than these share a checksum, because it would take quadratic time.</summary>
    private const int MaxEqualChecksums = 16;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Listing("SINTER", "returns the intersection of the sets", Intersect),
        Listing("SUNION", "returns the union of the sets", Unite),
        Listing("SDIFF", "returns the members that are in the first set and in no other set", Subtract),
        Storing("SINTERSTORE", "stores the intersection of the sets", Intersect),
        Storing("SUNIONSTORE", "stores the union of the sets", Unite, isUnion: true),
        Storing("SDIFFSTORE", "stores the members that are in the first set and in no other set", Subtract),
        SetCommands.Row("SINTERCARD", "count key… [LIMIT most]", -3,
            "counts the members of the intersection of the sets", Read, CountCommon) with
        {
            Keys = KeyPositions.Counted(1),
        },
    ];

    private static CommandRow Listing(string name, string summary, Func<CommandContext, Collection[], CopiedValues> combine)
    {
        return SetCommands.Row(name, "key…", -2, summary, Read, Run) with { Keys = KeyPositions.All };

        void Run(CommandContext context, in RespArgs args)
        {
            if (Open(context, args, 1, args.Count - 1) is not { } sets) return;
            CopiedValues members = combine(context, sets);
            context.Reply.Set(members.Count);
            SetReplies.Write(context, members);
        }
    }

    private static CommandRow Storing(
        string name, string summary, Func<CommandContext, Collection[], CopiedValues> combine, bool isUnion = false)
    {
        byte[] eventName = Encoding.ASCII.GetBytes(name.ToLowerInvariant());
        return SetCommands.Row(name, "target key…", -3, summary, ReadWrite, Run) with
        {
            Keys = KeyPositions.All,
            AccessByPlace = (Write, Read),
        };

        void Run(CommandContext context, in RespArgs args)
        {
            if (Open(context, args, 2, args.Count - 2) is not { } sets) return;
            OldTarget? old = OldTarget.Find(context.Keys, args[1], ValueKind.Set, sets);
            Collection? own = old is { IsSource: true } ? old.Value.Items : null;
            bool onlyAdds = isUnion && sets.Sum(static set => set.Count) <= 2 * own?.Count; // then the target is not even read
            CopiedValues members = combine(context, onlyAdds ? Array.FindAll(sets, set => set != own) : sets);
            Weighed[] added = SetItems.Sort(context.Stored, members);
            bool isInPlace = old is { } present && (onlyAdds || TryKeepCommon(context, present, members, ref added));

            if ((isInPlace ? old?.Items : context.Keys.Create(args[1], ValueKind.Set, Expiry.Never)) is not { } target) return;
            SetItems.AddAll(context.Stored, target, members, added);
            context.Reply.Number(target.Count);
            if (isInPlace) OldTarget.Finish(context.Keys, args[1]);
            context.Keys.NotifyOfResult(KeyEvents.Sets, eventName, args[1]);
        }
    }

    /// <summary>Removes the members of a target that a result lacks. Returns false, and does nothing, if the two differ too much.</summary>
    /// <param name="context">The running command.</param>
    /// <param name="target">The target.</param>
    /// <param name="result">The members of the result.</param>
    /// <param name="order">Their <see cref="SetItems.Sort"/>. On success, only those are left that the target lacks.</param>
    private static bool TryKeepCommon(CommandContext context, OldTarget target, CopiedValues result, ref Weighed[] order)
    {
        long maxChanges = target.MaxChangesFor(order.Length);
        if (maxChanges < 0) return false;
        bool[] isStored = context.Stored.NewArray<bool>(result.Count);
        var removed = new CopiedValues(context.Stored);
        int next = 0;
        foreach (Item item in target.Items.Read())
        {
            uint checksum = BinaryPrimitives.ReadUInt32BigEndian(item.Key);
            ReadOnlySpan<byte> member = SetItems.MemberOf(item);
            while (next < order.Length && order[next].Weight < checksum) next++;
            int at = next;
            for (; at < order.Length && order[at].Weight == checksum && !member.SequenceEqual(result[order[at].Index]); at++)
                if (at - next == MaxEqualChecksums) return false;

            if (at < order.Length && order[at].Weight == checksum) isStored[order[at].Index] = true;
            else if (removed.Add(member) >= maxChanges) return false;
        }

        long added = order.Length - (target.Items.Count - removed.Count);
        if (context.Keys.IsRefused || added + removed.Count > maxChanges) return false;
        for (int i = 0; i < removed.Count && !context.Keys.IsRefused; i++) SetItems.Remove(target.Items, removed[i]);
        order = added == 0 ? [] : Array.FindAll(order, one => !isStored[one.Index]);
        return true;
    }

    private static void CountCommon(CommandContext context, in RespArgs args)
    {
        long most = 0;
        string? error = !Numbers.TryParse(args.Span(1), out long count) || count < 1 ? "ERR numkeys should be greater than 0"
            : count > args.Count - 2 ? "ERR Number of keys can't be greater than number of args"
            : null;
        for (int i = 2 + (int)count; error is null && i < args.Count; i += 2)
        {
            error = !args.Is(i, "LIMIT"u8) || i + 1 == args.Count ? CommandErrors.Syntax
                : !Numbers.TryParse(args.Span(i + 1), out most) || most < 0 ? "ERR LIMIT can't be negative"
                : null;
        }

        if (error is not null) context.Reply.Error(error);
        else if (Open(context, args, 2, (int)count) is { } sets) context.Reply.Number(FindCommon(sets, most, members: null));
    }

    /// <summary>Opens the sets of some arguments. If a key holds another type, writes the error and returns null.</summary>
    private static Collection[]? Open(CommandContext context, in RespArgs args, int first, int count)
    {
        var sets = new Collection[count];
        for (int i = 0; i < count; i++)
        {
            if (!context.TryOpen(args[first + i], ValueKind.Set, out Collection? set)) return null;
            sets[i] = set;
        }

        return sets;
    }

    private static CopiedValues Intersect(CommandContext context, Collection[] sets)
    {
        var members = new CopiedValues(context.Stored);
        FindCommon(sets, most: 0, members);
        return members;
    }

    /// <summary>Counts the members of the smallest set that the others have. It stops after the most members, unless that is 0.</summary>
    private static long FindCommon(Collection[] sets, long most, CopiedValues? members)
    {
        Array.Sort(sets, static (a, b) => a.Count.CompareTo(b.Count));
        SetItems.ExpectMembersOf(sets[0], sets.AsSpan(1));
        long count = 0;
        foreach (Item item in sets[0].Pass())
        {
            int next = 1;
            while (next < sets.Length && SetItems.Contains(sets[next], item)) next++;
            if (next < sets.Length) continue;
            members?.Add(SetItems.MemberOf(item));
            if (++count == most) break;
        }

        return count;
    }

    private static CopiedValues Unite(CommandContext context, Collection[] sets)
    {
        if (sets is [var first, var second]) return UniteTwo(context, first, second);
        var members = new DistinctValues(context.Stored);
        foreach (Collection set in sets)
            foreach (Item item in set.Pass()) members.Add(SetItems.MemberOf(item));

        return members.Values;
    }

    /// <summary>Needs no hash table, because one search tells whether a member is new.</summary>
    private static CopiedValues UniteTwo(CommandContext context, Collection first, Collection second)
    {
        var members = new CopiedValues(context.Stored);
        foreach (Item item in first.Pass()) members.Add(SetItems.MemberOf(item));
        SetItems.ExpectMembersOf(second, [first]);
        foreach (Item item in second.Pass())
            if (!SetItems.Contains(first, item)) members.Add(SetItems.MemberOf(item));

        return members;
    }

    /// <summary>Reads the sets that are much smaller than the first one, and searches in the others. Each costs the smaller size.</summary>
    private static CopiedValues Subtract(CommandContext context, Collection[] sets)
    {
        Collection first = sets[0];
        Collection[] larger = [.. sets.Skip(1).Where(set => 2 * set.Count >= first.Count)];
        SetItems.ExpectMembersOf(first, larger);
        var removed = new DistinctValues(context.Stored);
        foreach (Collection set in sets.Where(set => 2 * set.Count < first.Count))
            foreach (Item item in set.Pass()) removed.Add(SetItems.WrittenOf(item));

        var members = new CopiedValues(context.Stored);
        foreach (Item item in first.Pass())
        {
            bool isRemoved = removed.Values.Count > 0 && removed.TryFind(SetItems.WrittenOf(item), out _);
            for (int i = 0; i < larger.Length && !isRemoved; i++) isRemoved = SetItems.Contains(larger[i], item);
            if (!isRemoved) members.Add(SetItems.MemberOf(item));
        }

        return members;
    }
}
