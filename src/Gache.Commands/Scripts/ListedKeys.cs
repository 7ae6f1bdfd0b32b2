using System.Globalization;
using System.Text;
using Gache.Commands.Scratch;
using Gache.Commands.Types;
using Gache.Store;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Commands.Scripts;

/// <summary>Lists keys for a script. It leaves out those that the caller may not read (P13).</summary>
/// <remarks>A list that would reach another shard is refused, because a part of the keys would look like all of them.</remarks>
internal static class ListedKeys
{
    private const int DefaultCount = 10;

    /// <summary>Executes KEYS.</summary>
    public static void Keys(CommandContext context, in RespArgs args) => Write(context, Find(context, args.Span(1)));

    /// <summary>Executes DBSIZE.</summary>
    public static void Count(CommandContext context, in RespArgs args) => context.Reply.Number(
        context.Allows(KeyAccess.Read, [], isPrefix: true) ? context.Stored.CountKeys(context.Keys.Database) : Find(context, "*"u8).Count);

    /// <summary>Executes RANDOMKEY.</summary>
    public static void Any(CommandContext context, in RespArgs args)
    {
        var found = new CopiedValues(context.Stored);
        uint random = (uint)context.Script!.NextSeed(context.Keys.Date);
        int slot = (int)(random >> 8) % Slot.Count;
        do slot = AddSlots(context, "*"u8, slot, 1, found);
        while (found.Count == 0 && slot != 0);
        if (found.Count == 0) found = Find(context, "*"u8);
        if (found.Count == 0) context.Reply.Null();
        else context.Reply.Bulk(found[(int)(random % found.Count)]);
    }

    /// <summary>Executes SCAN. A page has whole slots, and the cursor is the next slot. So it is valid at every node.</summary>
    public static void Scan(CommandContext context, in RespArgs args)
    {
        ReadOnlySpan<byte> pattern = "*"u8, type = default;
        long count = DefaultCount;
        string? error = Numbers.TryParse(args.Span(1), out long cursor) && cursor is >= 0 and < Slot.Count ? null : "ERR invalid cursor";
        for (int i = 2; i < args.Count && error is null; i += 2)
        {
            if (i + 1 == args.Count) error = CommandErrors.Syntax;
            else if (args.Is(i, "MATCH"u8)) pattern = args.Span(i + 1);
            else if (args.Is(i, "TYPE"u8)) type = args.Span(i + 1);
            else if (!args.Is(i, "COUNT"u8)) error = CommandErrors.Syntax;
            else if (!Numbers.TryParse(args.Span(i + 1), out count)) error = CommandErrors.NotANumber;
            else if (count < 1) error = CommandErrors.Syntax;
        }

        if (error is not null)
        {
            context.Fail(error);
            return;
        }

        var found = new CopiedValues(context.Stored);
        int next = AddSlots(context, pattern, (int)cursor, count, found, type);
        context.Reply.Array(2);
        context.Reply.Bulk(next.ToString(CultureInfo.InvariantCulture));
        Write(context, found);
    }

    private static CopiedValues Find(CommandContext context, ReadOnlySpan<byte> pattern)
    {
        var found = new CopiedValues(context.Stored);
        AddSlots(context, pattern, 0, long.MaxValue, found);
        return found;
    }

    /// <summary>Adds the matching keys of whole slots, until it has looked at <paramref name="count"/> keys.</summary>
    /// <returns>The next slot, or 0 at the end.</returns>
    private static int AddSlots(
        CommandContext context, ReadOnlySpan<byte> pattern, int slot, long count, CopiedValues found,
        ReadOnlySpan<byte> type = default)
    {
        context.Keys.Spend(16L * pattern.Length);
        byte[] beginning = Glob.BeginningOf(pattern[..Math.Min(pattern.Length, StoreLimits.MaxKeyBytes)]);
        if (context.Allows(KeyAccess.Read, beginning, isPrefix: true))
            return AddSlots(context, beginning, pattern, slot, count, found, type);

        // A cursor, or the work, must not tell of other keys. So only the caller's own prefixes are read, each as a whole.
        if (slot != 0) return 0;
        foreach ((byte[] own, bool isOneKey) in context.Rights.ReadableUnder(beginning))
        {
            if (!isOneKey) AddSlots(context, own, pattern, 0, long.MaxValue, found, type);
            else if (IsWanted(context, own, pattern, type)) found.Add(own);
        }

        return 0;
    }

    private static int AddSlots(
        CommandContext context, byte[] beginning, ReadOnlySpan<byte> pattern, int slot, long count, CopiedValues found,
        ReadOnlySpan<byte> type)
    {
        int database = context.Keys.Database;
        byte[] prefix = [.. Databases.PrefixOf(database), .. beginning];
        int? only = Slot.OfPrefix(prefix);
        int last = only ?? Slot.Count - 1, end = last;
        var from = new ScanPosition(Math.Max(slot, only ?? 0), default);
        while (true)
        {
            int wanted = count > 0 ? (int)Math.Min(count, ScanQuery.MaxKeysOfPage) : ScanQuery.MaxKeysOfPage;
            var query = new ScanQuery(prefix, from, end, wanted, ScanQuery.MaxBytesOfPage, WithValues: false);
            context.Stored.FreeReadData();
            if (context.Stored.Scan(query) is not { } page) return 0;
            foreach (ScannedKey key in page.Keys)
            {
                ReadOnlyMemory<byte> name = key.Key[^Databases.NameOf(key.Key.Span).Length..];
                if (IsWanted(context, name, pattern, type)) found.Add(name.Span);
            }

            if (page.End == ScanEnd.Complete) return end == last ? 0 : end + 1;
            from = page.Next;
            if ((count -= page.Keys.Count) <= 0) end = from.Slot;
        }
    }

    private static bool IsWanted(CommandContext context, ReadOnlyMemory<byte> name, ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> type) =>
        context.Allows(KeyAccess.Read, name.Span) && Glob.IsMatch(pattern, name.Span, context.Stored)
        && context.Keys.Find(name) is { Exists: true } key
        && (type.IsEmpty || Ascii.EqualsIgnoreCase(type, KeyCommands.TypeOf(context, key)));

    private static void Write(CommandContext context, CopiedValues names)
    {
        context.Reply.Array(names.Count);
        for (int i = 0; i < names.Count; i++) context.Reply.Bulk(names[i]);
    }
}
