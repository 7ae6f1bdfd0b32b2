using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Hashes;

/// <summary>The hash of a key, in either form: <see cref="PackedHash"/> or <see cref="HashItems"/>. It is valid until a change.</summary>
internal readonly ref struct Hash
{
    private const int WorkOfCompactField = 256;

    private readonly CommandContext context;
    private readonly ReadOnlyMemory<byte> key;
    private readonly PackedValue packed;
    private readonly Collection? items;

    private Hash(CommandContext context, ReadOnlyMemory<byte> key, PackedValue packed, Collection? items)
    {
        (this.context, this.key, this.items) = (context, key, items);
        this.packed = packed;
    }

    /// <summary>The number of fields. A missing key has none.</summary>
    public long Count => items?.LiveCount ?? packed.Count / 2;

    /// <summary>Finds the hash of a key. If the key holds another type, writes the error and returns false.</summary>
    public static bool TryOpen(CommandContext context, ReadOnlyMemory<byte> key, out Hash hash) =>
        TryFind(context, key, out hash) || context.Fail(CommandErrors.WrongType);

    /// <summary>Finds the hash of a key. Returns false if the key holds another type.</summary>
    public static bool TryFind(CommandContext context, ReadOnlyMemory<byte> key, out Hash hash)
    {
        bool isHash = context.TryFind(key, ValueKind.Hash, out PackedValue packed, out Collection? items);
        hash = new Hash(context, key, packed, items);
        return isHash;
    }

    /// <summary>Finds the value of a field.</summary>
    public bool TryGet(scoped ReadOnlySpan<byte> field, out ReadOnlySpan<byte> value) =>
        items is null ? PackedHash.TryGet(packed, field, out value) : HashItems.TryGet(items, field, out value);

    /// <summary>Returns true if a field exists. It reads no cold item.</summary>
    public bool Contains(scoped ReadOnlySpan<byte> field) =>
        items is { Compact: null } ? HashItems.ExpiryOf(items, field) is not null : TryGet(field, out _);

    /// <summary>Returns the length of a field's value; 0 if there is no such field. It reads no cold item.</summary>
    public int LengthOf(scoped ReadOnlySpan<byte> field) =>
        items is { Compact: null } ? HashItems.LengthOf(items, field) : TryGet(field, out ReadOnlySpan<byte> value) ? value.Length : 0;

    /// <summary>Sets the fields and values that follow a command's key. If one is too large, writes the error and returns false.</summary>
    public bool TrySet(in RespArgs args, out int added, bool keepsExpiry = false)
    {
        added = 0;
        int longest = 0;
        for (int i = 2; i < args.Count; i++) longest = Math.Max(longest, args.Span(i).Length);
        if (!context.Fits(longest)) return false;
        if (longest > CompactFormat.MaxPartBytes && HashConversion.TryPack(context, items, out PackedValue small))
            return new Hash(context, key, small, items: null).TrySet(args, out added);

        Collection? target = items ?? HashConversion.ConvertBefore(context, key, packed, args);
        if (context.Keys.IsRefused) return false;
        if (target is null)
        {
            ByteWriter changed = CommandContext.BeginValue();
            added = PackedHash.WriteWith(context, packed, args, changed);
            return TryStore(changed);
        }

        long before = target.Count;
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i += 2)
        {
            NamedItems.ReadAhead(target, args, first: 2, i, step: 2);
            if (HashItems.Set(target, args.Span(i), args.Span(i + 1), keepsExpiry)) added++;
        }

        if (target.Count < before + added) context.Keys.Notify(KeyEvents.Hashes, "hexpired"u8, key); // it has replaced expired fields
        return true;
    }

    /// <summary>Sets a short field of a compact hash. Returns false, and does nothing, in any other case.</summary>
    public bool TrySetCompact(scoped ReadOnlySpan<byte> field, scoped ReadOnlySpan<byte> value)
    {
        int maxBytes = Math.Min(CompactFormat.MaxPartBytes, context.MaxValueBytes);
        if (items?.Compact is null || Math.Max(field.Length, value.Length) > maxBytes) return false;
        HashItems.Set(items, field, value);
        return true;
    }

    /// <summary>Returns the expiry of a field; null if there is no such field.</summary>
    public Expiry? ExpiryOf(scoped ReadOnlySpan<byte> field)
    {
        if (items is not null) return HashItems.ExpiryOf(items, field);
        context.Keys.Spend(packed.Items.Length);
        return TryGet(field, out _) ? Expiry.Never : null;
    }

    /// <summary>Sets the expiry of the field that an argument names. The field must exist. A time that has passed removes it.</summary>
    public void SetExpiry(in RespArgs args, int index, Expiry expiry)
    {
        if (expiry.RemainingAt(context.Keys.Date) == 0) Remove(args.Only([1, index]));
        else if ((items ?? HashConversion.ConvertStored(context, key, packed)) is { } target)
            HashItems.SetExpiry(target, args.Span(index), expiry);
    }

    /// <summary>Returns random ranks of fields, as <see cref="RandomRanks.Choose"/> does.</summary>
    public long[] ChooseRanks(long count)
    {
        long[] ranks = RandomRanks.Choose(context, Count, count);
        if (items is not null) HashItems.SkipExpired(context, items, ranks);
        return ranks;
    }

    /// <summary>Removes the fields that follow a command's key. Returns how many the hash had.</summary>
    public int Remove(in RespArgs args)
    {
        int removed = 0;
        if (items is not null)
        {
            for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
            {
                NamedItems.ReadAhead(items, args, first: 2, i);
                if (HashItems.Remove(items, args.Span(i))) removed++;
            }

            if (items is { MayExpire: true, Exists: true, LiveCount: 0 }) items.Renew(items.Items, keptBytes: 0); // all others have expired
            return removed;
        }

        ByteWriter changed = CommandContext.BeginValue();
        removed = PackedHash.WriteWithout(context, packed, args, changed);
        if (removed > 0 && removed == Count) context.Keys.Remove(key);
        else if (removed > 0) TryStore(changed);
        return removed;
    }

    /// <summary>Replies with the value of each field that follows a command's key, or with null.</summary>
    public void ReplyValues(in RespArgs args)
    {
        if (items is null) PackedHash.ReplyValues(context, packed, args);
        for (int i = 2; items is not null && i < args.Count && !context.Keys.IsRefused; i++)
        {
            NamedItems.ReadAhead(items, args, first: 2, i);
            if (TryGet(args.Span(i), out ReadOnlySpan<byte> value)) context.Reply.Bulk(value);
            else context.Reply.Null();
        }
    }

    /// <summary>Replies with all fields, in the order in which they were added.</summary>
    public void ReplyAll(HashParts parts)
    {
        if (items?.Compact is { } compact) ReplyAll(compact, parts);
        else if (items is not null) Reply(HashItems.RanksByAge(context, items), parts);
        for (PackedValue rest = packed; !rest.IsAtEnd;) Reply(rest.Next(), rest.Next(), parts);
    }

    /// <summary>Replies with the fields that have these ranks.</summary>
    public void Reply(long[] ranks, HashParts parts)
    {
        int[] positions = PackedHash.PositionsOf(packed);
        ItemsByRank byRank = items?.ByRank(ranks) ?? default;
        for (int i = 0; i < ranks.Length && !context.Keys.IsRefused; i++)
        {
            if (items is null)
            {
                PackedValue rest = packed with { Position = positions[ranks[i]] };
                Reply(rest.Next(), rest.Next(), parts);
            }
            else if (parts == HashParts.Fields)
            {
                context.Reply.Bulk(HashItem.FieldOf(items, byRank.At(ranks[i])));
            }
            else
            {
                var item = new HashItem(items, byRank.At(ranks[i]));
                Reply(parts == HashParts.Values ? default : item.Field, item.Value, parts);
            }
        }
    }

    /// <summary>Does what <see cref="ItemScan.Page"/> does. A packed hash comes in one page.</summary>
    public List<long> Page(ItemScan scan)
    {
        if (items is { } hash) return scan.Page(hash, prefix: default, item => HashItem.FieldOf(hash, item));
        List<long> ranks = [];
        PackedValue rest = packed;
        for (int rank = 0; !rest.IsAtEnd; rank++, rest.Next())
            if (scan.Matches(rest.Next())) ranks.Add(rank);

        scan.BeginReply(next: 0);
        return ranks;
    }

    private void ReplyAll(CompactItems fields, HashParts parts)
    {
        context.Keys.Spend(fields.Count * WorkOfCompactField);
        RespWriter reply = context.Reply;
        for (ListRun pairs = fields.ReadPairs(0, stackalloc byte[DecimalText.MaxBytes]); pairs.HasNext;)
        {
            if (parts == HashParts.Pairs) reply.Array(2);
            if (parts == HashParts.Values) pairs.Skip();
            else reply.Bulk(pairs.Next());
            if (parts == HashParts.Fields) pairs.Skip();
            else reply.Bulk(pairs.Next());
        }
    }

    private void Reply(ReadOnlySpan<byte> field, ReadOnlySpan<byte> value, HashParts parts)
    {
        if (parts == HashParts.Pairs) context.Reply.Array(2);
        if (parts != HashParts.Values) context.Reply.Bulk(field);
        if (parts != HashParts.Fields) context.Reply.Bulk(value);
    }

    /// <summary>Stores the new bytes of a packed hash, as items if it is large. Returns false after it has written an error.</summary>
    private bool TryStore(ByteWriter changed)
    {
        var hash = new PackedValue(changed.Written);
        bool fits = true;
        if (HashConversion.IsDue(context, packed, hash)) HashConversion.Convert(context, key, hash);
        else if (HashConversion.IsBetterCompact(context, hash)) HashConversion.Compact(context, key, hash, isNew: packed.Count == 0);
        else if (fits = changed.Length <= StoreLimits.MaxPackedBytes) context.Keys.PutPacked(key, changed.Written, Expiry.Keep);
        else context.Keys.Spend(2L * changed.Length); // the value was copied all the same
        return fits || context.Fail(new(
            ErrorKind.ValueTooLarge,
            $"ERR this hash is one value, limited to {StoreLimits.MaxPackedBytes} bytes. "
            + "Memory or disk space is too short to convert it to the format for large hashes. Remove some fields first"));
    }
}

/// <summary>The parts of each field that a reply has.</summary>
internal enum HashParts
{
    /// <summary>The field.</summary>
    Fields,

    /// <summary>Its value.</summary>
    Values,

    /// <summary>The field, then its value.</summary>
    Both,

    /// <summary>An array of both.</summary>
    Pairs,
}
