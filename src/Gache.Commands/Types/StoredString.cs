using System.Runtime.CompilerServices;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types;

/// <summary>The string of a key, in either form: one value, or a head with items. The default is a missing key.</summary>
/// <remarks>It can be read until a key changes or another one is found. A string with items also shows its own changes.</remarks>
internal ref struct StoredString
{
    /// <summary>A longer string gets items when a command changes a part of it.</summary>
    public const int MaxSmallBytes = 16 * 1024;

    private static readonly byte[] Zeros = new byte[MaxSmallBytes];

    private readonly CommandContext context;
    private readonly ReadOnlyMemory<byte> key;
    private readonly StoredBytes value;
    private Collection? items;

    private StoredString(CommandContext context, ReadOnlyMemory<byte> key, scoped in StoredKey found)
    {
        (this.context, this.key, Exists) = (context, key, found.Exists);
        value = found.Bytes;
        if (found.Head is { HasItems: true }) items = context.Keys.Open(key, ValueKind.String);
    }

    /// <summary>True if the key existed when it was found.</summary>
    public bool Exists { get; }

    /// <summary>The number of bytes.</summary>
    public readonly int Length => items is null ? value.Length : (int)items.Count;

    /// <summary>Finds a string. Returns false if the key holds another type; the string then is a missing one.</summary>
    public static bool TryFind(CommandContext context, ReadOnlyMemory<byte> key, out StoredString text)
    {
        StoredKey found = context.Keys.Find(key);
        bool isString = context.KindOf(found) == ValueKind.String;
        if (!isString) found = default;
        text = new StoredString(context, key, found);
        return isString;
    }

    /// <summary>Replaces a key by a string with items. Returns null if the command is refused.</summary>
    public static Collection? CreateItems(CommandContext context, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> bytes, Expiry expiry)
    {
        Collection? created = context.Keys.Create(key, ValueKind.String, expiry);
        if (created is not null) WriteItems(context, created, 0, bytes);
        return created;
    }

    /// <summary>Lists the bytes from a start up to, but without, an end, and counts the work.</summary>
    public readonly StringPieces Pieces(int start, int end, bool passes = false)
    {
        if (items is not null) return new StringPieces(items, start, end, passes);
        context.Keys.Spend(end - start);
        return new StringPieces(value.Span, start, end);
    }

    /// <summary>Returns the first bytes, or all. Those of items are copied; they are empty if the command is refused.</summary>
    public readonly ReadOnlySpan<byte> Read(int maxBytes = int.MaxValue)
    {
        int length = Math.Min(maxBytes, Length);
        if (items is null) return value.Span[..length];
        context.Keys.Spend(length);
        if (length > MaxSmallBytes && !context.Stored.MayAllocate(length)) return default;
        byte[] bytes = new byte[length];
        foreach (StringPiece piece in Pieces(0, length)) piece.Bytes.CopyTo(bytes.AsSpan(piece.Start));
        return bytes;
    }

    /// <summary>Returns true if the key exists and has these bytes, and counts the work.</summary>
    public readonly bool Holds(ReadOnlySpan<byte> expected)
    {
        context.Keys.Spend(expected.Length);
        return Exists && Length == expected.Length && Read().SequenceEqual(expected);
    }

    /// <summary>Fills a short buffer from an offset on. The bytes behind the string are zeros.</summary>
    public readonly void CopyTo(int offset, scoped Span<byte> buffer)
    {
        buffer.Clear();
        int end = Math.Min(offset + buffer.Length, Length);
        if (items is null)
        {
            if (offset < end) value.Span[offset..end].CopyTo(buffer);
            return;
        }

        Span<byte> name = stackalloc byte[StringItem.KeyBytes];
        for (int at = offset, length; at < end; at += length)
        {
            length = Math.Min(end - at, StringItem.Bytes - (at % StringItem.Bytes));
            if (items.TryGet(StringItem.KeyOf(at, name), out ReadOnlySpan<byte> item))
                item.Slice(at % StringItem.Bytes, length).CopyTo(buffer[(at - offset)..]);
        }
    }

    /// <summary>Writes the bytes from a start up to, but without, an end as the reply.</summary>
    public readonly void Reply(int start, int end)
    {
        if (items is null) context.Reply.Bulk(value.Span[start..end]);
        else ReplyItems(start, end);
    }

    /// <remarks>Each call clears the large locals of this method, so ordinary values must not come here.</remarks>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly void ReplyItems(int start, int end)
    {
        context.Keys.Spend(end - start);
        context.Reply.BeginBulk(end - start);
        int at = start;
        foreach (StringPiece piece in Pieces(start, end))
        {
            ReplyZeros(piece.Start - at);
            context.Reply.Raw(piece.Bytes);
            at = piece.End;
        }

        ReplyZeros(end - at);
        context.Reply.Raw("\r\n"u8);
    }

    /// <summary>Returns true if the string has items after a change that ends at an offset.</summary>
    public readonly bool TakesItems(long end) =>
        items is not null || Math.Max(end, Length) > Math.Min(MaxSmallBytes, context.MaxValueBytes);

    /// <summary>Overwrites a part. The string grows with zeros if it must. If the result is refused, writes the error.</summary>
    public bool TryWrite(long offset, scoped ReadOnlySpan<byte> part)
    {
        long end = Math.Min(offset, int.MaxValue) + part.Length;
        if (!context.FitsString(Math.Max(end, Length))) return false;
        bool takesItems = TakesItems(end);
        if (!takesItems && context.Keys.TryPatch(key, (int)offset, part)) return true;
        if (items is null)
        {
            if (!StringDraft.TryBegin(context, value.Span, takesItems ? 0 : end, out StringDraft draft)) return false;
            if (!takesItems)
            {
                part.CopyTo(draft.Bytes[(int)offset..]);
                return draft.TryStore(key, Expiry.Keep);
            }

            if ((items = CreateItems(context, key, draft.Bytes, Expiry.Keep)) is null) return false;
        }

        WriteItems(context, items, (int)offset, part);
        return true;
    }

    /// <remarks>The last item is always stored: a head needs one, and a write of the same bytes must still count as a change.</remarks>
    private static void WriteItems(CommandContext context, Collection items, int offset, scoped ReadOnlySpan<byte> part)
    {
        Span<byte> name = stackalloc byte[StringItem.KeyBytes];
        Span<byte> item = stackalloc byte[StringItem.Bytes];
        int at = offset, end = offset + part.Length;
        do
        {
            int within = at % StringItem.Bytes;
            ReadOnlySpan<byte> piece = part.Slice(at - offset, Math.Min(end - at, StringItem.Bytes - within));
            StringItem.KeyOf(at, name);
            if (at - within < items.Count && items.TryGet(name, out ReadOnlySpan<byte> old)) old.CopyTo(item);
            else item.Clear();

            at += piece.Length;
            if (at < end && item[within..].SequenceEqual(piece)) continue;
            piece.CopyTo(item[within..]);
            items.Put(name, item);
        }
        while (at < end && !context.Keys.IsRefused);
        items.Count = Math.Max(items.Count, end);
    }

    private readonly void ReplyZeros(int count)
    {
        for (; count > 0 && !context.Keys.IsRefused; count -= Zeros.Length)
            context.Reply.Raw(Zeros.AsSpan(0, Math.Min(count, Zeros.Length)));
    }
}
