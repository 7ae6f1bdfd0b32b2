using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.Sets;

/// <summary>Intersections, unions and differences of sets. They compare the keys of items, so no long member is hashed again.</summary>
internal static class SetAlgebra
{
    /// <summary>The work of remembering one member, and of each byte of its key. They also bound that memory.</summary>
    private const int WorkOfKept = 1_024, WorkOfKeptByte = 16;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Listing("SINTER", "returns the members that all sets have", Intersect),
        Listing("SUNION", "returns the members that any set has", Unite),
        Listing("SDIFF", "returns the members that only the first set has", Subtract),
        Storing("SINTERSTORE", "stores the members that all sets have", Intersect),
        Storing("SUNIONSTORE", "stores the members that any set has", Unite),
        Storing("SDIFFSTORE", "stores the members that only the first set has", Subtract),
        SetCommands.Row("SINTERCARD", "count key… [LIMIT most]", -3, "counts the members that all sets have", Read, CountCommon) with
        {
            Keys = KeyPositions.Counted(1),
        },
    ];

    private static CommandRow Listing(string name, string summary, Func<CommandContext, Collection[], List<SetMember>> combine)
    {
        return SetCommands.Row(name, "key…", -2, summary, Read, Run) with { Keys = KeyPositions.All };

        void Run(CommandContext context, in RespArgs args)
        {
            if (Open(context, args, 1, args.Count - 1) is not { } sets) return;
            List<SetMember> members = combine(context, sets);
            context.Reply.Set(members.Count);
            SetReplies.Write(context, members);
        }
    }

    private static CommandRow Storing(string name, string summary, Func<CommandContext, Collection[], List<SetMember>> combine)
    {
        return SetCommands.Row(name, "target key…", -3, summary, ReadWrite, Run) with
        {
            Keys = KeyPositions.All,
            AccessByPlace = (Write, Read),
        };

        void Run(CommandContext context, in RespArgs args)
        {
            if (Open(context, args, 2, args.Count - 2) is not { } sets) return;
            List<SetMember> members = combine(context, sets);

            // The target may be one of the sets. That one still reads its old items.
            if (context.Keys.Create(args[1], ValueKind.Set, Expiry.Never) is not { } target) return;
            for (int i = 0; i < members.Count && !context.Keys.IsRefused; i++)
            {
                Item item = members[i].Item;
                if (target.Put(item.Key, item.Value)) target.Count++;
            }

            context.Reply.Number(target.Count);
        }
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
        else if (Open(context, args, 2, (int)count) is { } sets) context.Reply.Number(Intersect(context, sets, most).Count);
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

    private static List<SetMember> Intersect(CommandContext context, Collection[] sets) => Intersect(context, sets, most: 0);

    /// <summary>Looks for each member of the smallest set in the others. It stops after the most members, unless that is 0.</summary>
    private static List<SetMember> Intersect(CommandContext context, Collection[] sets, long most)
    {
        Array.Sort(sets, static (a, b) => a.Count.CompareTo(b.Count));
        List<SetMember> members = [];
        foreach (Item item in sets[0].Read())
        {
            int next = 1;
            while (next < sets.Length && sets[next].TryGet(item.Key, out _)) next++;
            if (next < sets.Length) continue;
            context.Keys.Spend(WorkOfKept);
            members.Add(new SetMember(sets[0], item.Rank));
            if (members.Count == most) break;
        }

        return members;
    }

    private static List<SetMember> Unite(CommandContext context, Collection[] sets)
    {
        context.Keys.Spend(sets.Sum(static set => set.Count) * WorkOfKept);
        var seen = new HashSet<byte[]>(ByteKeys.Instance);
        List<SetMember> members = [];
        foreach (Collection set in sets)
        {
            foreach (Item item in set.Read())
                if (TryKeep(context, seen, item)) members.Add(new SetMember(set, item.Rank));
        }

        return members;
    }

    /// <summary>Reads the sets that are smaller than the first one, and searches in the others. Each costs the smaller size.</summary>
    private static List<SetMember> Subtract(CommandContext context, Collection[] sets)
    {
        Collection first = sets[0];
        Collection[] smaller = [.. sets.Skip(1).Where(set => set.Count < first.Count)];
        Collection[] larger = [.. sets.Skip(1).Where(set => set.Count >= first.Count)];
        context.Keys.Spend((first.Count + smaller.Sum(static set => set.Count)) * WorkOfKept);
        var removed = new HashSet<byte[]>(ByteKeys.Instance);
        foreach (Collection set in smaller)
            foreach (Item item in set.Read()) TryKeep(context, removed, item);

        List<SetMember> members = [];
        foreach (Item item in first.Read())
        {
            bool isRemoved = removed.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(item.Key);
            for (int i = 0; i < larger.Length && !isRemoved; i++) isRemoved = larger[i].TryGet(item.Key, out _);
            if (!isRemoved) members.Add(new SetMember(first, item.Rank));
        }

        return members;
    }

    /// <summary>Remembers the key of an item. Returns false if it is known.</summary>
    private static bool TryKeep(CommandContext context, HashSet<byte[]> keys, Item item)
    {
        context.Keys.Spend(item.Key.Length * WorkOfKeptByte);
        return keys.GetAlternateLookup<ReadOnlySpan<byte>>().Add(item.Key);
    }
}
