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
        ScanPosition at = default;
        foreach (int first in (int[])[(int)(random >> 8) % Slot.Count, 0]) // the slots from the random one on may be empty
        {
            if (found.Count == 0) at = new ScanPosition(first, default);
            while (found.Count == 0 && !at.IsEnd) at = AddSlots(context, "*"u8, new Walk(at, Count: 1), found);
        }

        if (!at.After.IsEmpty)
        {
            var further = new CopiedValues(context.Stored);
            AddSlots(context, "*"u8, new Walk(at with { After = default }, Count: 1, Seed: random), further);
            if (further.Count > 0) found = further;
        }

        if (found.Count == 0) context.Reply.Null();
        else context.Reply.Bulk(found[(int)(random % found.Count)]);
    }

    /// <summary>Executes SCAN. A page has whole slots, and the cursor is the next slot. So it is valid at every node.</summary>
    /// <remarks>A page may end inside a large slot. A replica that does not remember that cursor begins the slot again.</remarks>
    public static void Scan(CommandContext context, in RespArgs args)
    {
        ReadOnlySpan<byte> pattern = "*"u8, type = default;
        long count = DefaultCount;
        ScanPosition? from = !Numbers.TryParse(args.Span(1), out long cursor) || cursor < 0 ? null
            : cursor < Slot.Count ? new ScanPosition((int)cursor, default)
            : context.Stored.ScriptCursors?.Find(context.Scope, (ulong)cursor, out _);
        string? error = from is null ? "ERR invalid cursor" : null;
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
        ScanPosition at = AddSlots(context, pattern, new Walk(from!.Value, count), found, type);
        ulong next = at.After.IsEmpty ? (ulong)at.Slot % Slot.Count : context.Stored.ScriptCursors!.Add(at);
        context.Reply.Array(2);
        context.Reply.Bulk(next.ToString(CultureInfo.InvariantCulture));
        Write(context, found);
    }

    private static CopiedValues Find(CommandContext context, ReadOnlySpan<byte> pattern)
    {
        var found = new CopiedValues(context.Stored);
        AddSlots(context, pattern, Walk.All, found);
        return found;
    }

    /// <summary>Adds the matching keys of whole slots, or of one further page in a large one.</summary>
    /// <returns>The position to continue from.</returns>
    private static ScanPosition AddSlots(
        CommandContext context, ReadOnlySpan<byte> pattern, Walk walk, CopiedValues found, ReadOnlySpan<byte> type = default)
    {
        context.Keys.Spend(16L * pattern.Length);
        byte[] beginning = Glob.BeginningOf(pattern[..Math.Min(pattern.Length, StoreLimits.MaxKeyBytes)]);
        if (context.Allows(KeyAccess.Read, beginning, isPrefix: true))
            return AddSlots(context, beginning, pattern, walk, found, type);

        // A cursor, or the work, must not tell of other keys. So only the caller's own prefixes are read, each as a whole.
        if (walk.From.Slot != 0) return ScanPosition.End;
        foreach ((byte[] own, bool isOneKey) in context.Rights.ReadableUnder(beginning))
        {
            if (!isOneKey) AddSlots(context, own, pattern, Walk.All, found, type);
            else if (IsWanted(context, own, pattern, type)) found.Add(own);
        }

        return ScanPosition.End;
    }

    private static ScanPosition AddSlots(
        CommandContext context, byte[] beginning, ReadOnlySpan<byte> pattern, Walk walk, CopiedValues found, ReadOnlySpan<byte> type)
    {
        int database = context.Keys.Database;
        byte[] prefix = [.. Databases.PrefixOf(database), .. beginning];
        int? only = Slot.OfPrefix(prefix);
        int last = only ?? Slot.Count - 1, end = last;
        (ScanPosition from, long count) = (walk.From.Slot < only ? new ScanPosition(last, default) : walk.From, walk.Count);
        while (true)
        {
            int wanted = count > 0 ? (int)Math.Min(count, ScanQuery.MaxKeysOfPage) : ScanQuery.MaxKeysOfPage;
            var query = new ScanQuery(prefix, from, end, wanted, ScanQuery.MaxBytesOfPage, WithValues: false) { Seed = walk.Seed };
            context.Stored.FreeReadData();
            if (context.Stored.Scan(query) is not { } page) return ScanPosition.End;
            foreach (ScannedKey key in page.Keys)
            {
                ReadOnlyMemory<byte> name = key.Key[^Databases.NameOf(key.Key.Span).Length..];
                if (IsWanted(context, name, pattern, type)) found.Add(name.Span);
            }

            if (page.End == ScanEnd.Complete) return end == last ? ScanPosition.End : new ScanPosition(end + 1, default);
            from = page.Next;
            if (count <= 0 && HasCursor(context, from)) return from;
            if ((count -= page.Keys.Count) <= 0) end = from.Slot;
        }
    }

    /// <summary>Returns true if a position inside a slot has a cursor, which cannot be taken for the number of a slot.</summary>
    private static bool HasCursor(CommandContext context, ScanPosition at) =>
        context.Stored.ScriptCursors is not null && !at.After.IsEmpty && ScanCursors.NumberOf(at.After.Span) >= Slot.Count;

    private static bool IsWanted(CommandContext context, ReadOnlyMemory<byte> name, ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> type) =>
        context.Allows(KeyAccess.Read, name.Span) && Glob.IsMatch(pattern, name.Span, context.Stored)
        && context.Keys.Find(name) is { Exists: true } key
        && (type.IsEmpty || Ascii.EqualsIgnoreCase(type, KeyCommands.TypeOf(context, key)));

    private static void Write(CommandContext context, CopiedValues names)
    {
        context.Reply.Array(names.Count);
        for (int i = 0; i < names.Count; i++) context.Reply.Bulk(names[i]);
    }

    /// <summary>Says where a listing begins, how many keys it should look at, and its <see cref="ScanQuery.Seed"/>.</summary>
    private readonly record struct Walk(ScanPosition From, long Count, uint Seed = 0)
    {
        public static Walk All => new(ScanPosition.Start, long.MaxValue);
    }
}
