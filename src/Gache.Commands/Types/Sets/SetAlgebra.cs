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
            Collection? own = OwnSource.Find(context.Keys, args[1], ValueKind.Set, sets);
            bool onlyAdds = isUnion && sets.Sum(static set => set.Count) <= 2 * own?.Count; // then the target is not even read
            CopiedValues members = combine(context, onlyAdds ? Array.FindAll(sets, set => set != own) : sets);
            CopiedValues? removed = own is null ? null : onlyAdds ? new(context.Stored) : FindFewRemovals(context, own, members);

            if ((removed is null ? context.Keys.Create(args[1], ValueKind.Set, Expiry.Never) : own) is not { } target) return;
            SetItems.AddAll(context.Stored, target, members);
            for (int i = 0; i < removed?.Count && !context.Keys.IsRefused; i++) SetItems.Remove(target, removed[i]);
            context.Reply.Number(target.Count);
            if (removed is not null) OwnSource.Finish(context.Keys, args[1]);
            context.Keys.NotifyOfResult(KeyEvents.Sets, eventName, args[1]);
        }
    }

    /// <summary>Returns the members of a set that a result lacks; null if the two differ too much for a change in place.</summary>
    private static CopiedValues? FindFewRemovals(CommandContext context, Collection set, CopiedValues result)
    {
        if (!OwnSource.AreFew(Math.Abs(result.Count - set.Count), result.Count)) return null;
        (DistinctValues kept, CopiedValues removed) = (new(context.Stored), new(context.Stored));
        for (int i = 0; i < result.Count && !context.Keys.IsRefused; i++) kept.Add(result[i]);
        foreach (Item item in set.Read())
        {
            ReadOnlySpan<byte> member = SetItems.MemberOf(item);
            if (!kept.TryFind(member, out _)) removed.Add(member);
        }

        long added = result.Count - (set.Count - removed.Count);
        return OwnSource.AreFew(added + removed.Count, result.Count) ? removed : null;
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
        long count = 0;
        foreach (Item item in sets[0].Read())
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
        var members = new DistinctValues(context.Stored);
        foreach (Collection set in sets)
            foreach (Item item in set.Read()) members.Add(SetItems.MemberOf(item));

        return members.Values;
    }

    /// <summary>Reads the sets that are smaller than the first one, and searches in the others. Each costs the smaller size.</summary>
    private static CopiedValues Subtract(CommandContext context, Collection[] sets)
    {
        Collection first = sets[0];
        Collection[] larger = [.. sets.Skip(1).Where(set => set.Count >= first.Count)];
        var removed = new DistinctValues(context.Stored);
        foreach (Collection set in sets.Where(set => set.Count < first.Count))
            foreach (Item item in set.Read()) removed.Add(SetItems.WrittenOf(item));

        var members = new CopiedValues(context.Stored);
        foreach (Item item in first.Read())
        {
            bool isRemoved = removed.TryFind(SetItems.WrittenOf(item), out _);
            for (int i = 0; i < larger.Length && !isRemoved; i++) isRemoved = SetItems.Contains(larger[i], item);
            if (!isRemoved) members.Add(SetItems.MemberOf(item));
        }

        return members;
    }
}
