using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands.Types;

/// <summary>The new value of a string, which a command changes in place and then stores or drops.</summary>
internal readonly ref struct StringDraft
{
    private readonly CommandContext context;

    private StringDraft(CommandContext context, Span<byte> bytes)
    {
        this.context = context;
        Bytes = bytes;
    }

    /// <summary>The value.</summary>
    public Span<byte> Bytes { get; }

    /// <summary>Copies a value, and adds zeros up to a length. If that is too large, writes the error and returns false.</summary>
    public static bool TryBegin(CommandContext context, ReadOnlySpan<byte> value, long leastBytes, out StringDraft draft)
    {
        if (!TryBeginUndefined(context, Math.Max(value.Length, leastBytes), out draft)) return false;
        value.CopyTo(draft.Bytes);
        draft.Bytes[value.Length..].Clear();
        return true;
    }

    /// <summary>Does the same for a caller that sets every byte.</summary>
    public static bool TryBeginUndefined(CommandContext context, long length, out StringDraft draft)
    {
        draft = default;
        if (!context.FitsString(length)) return false;
        context.Keys.Spend(length);
        if (length > StoreLimits.HugeValueBytes && !context.Stored.MayAllocate(length)) return false;
        draft = new StringDraft(context, context.BeginString((int)length));
        return true;
    }

    /// <summary>Stores the value. If it would become a hash or a list, writes the error and returns false.</summary>
    public bool TryStore(ReadOnlyMemory<byte> key, Expiry expiry)
    {
        if (Bytes.Length > context.MaxValueBytes) return StoredString.CreateItems(context, key, Bytes, expiry) is not null;
        if (context.WouldChangeType(Bytes))
            return context.Fail(
                new(ErrorKind.Unsupported,
                    "ERR the new value would have the form that gache uses internally for a hash or a list; nothing was changed"));

        context.Keys.Revise(key, Bytes, expiry);
        return true;
    }
}
