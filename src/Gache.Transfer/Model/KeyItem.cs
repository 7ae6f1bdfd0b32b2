using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Gache.Transfer.Model;

/// <summary>Says what the values of an item are. The items of a stream come in the order of these kinds.</summary>
internal enum KeyItemKind
{
    /// <summary>The value of a string, an element of a list or a member of a set; a field and its value; a member and its score.</summary>
    Plain,

    /// <summary>The id of a stream's entry, then its fields and their values.</summary>
    Entry,

    /// <summary>A stream's last id, the number of entries ever added, and the largest deleted id. The last two may be empty.</summary>
    Counters,

    /// <summary>A group's name, its last delivered id, and the number of entries that it has read, which may be empty.</summary>
    Group,

    /// <summary>A group's name, and the name of one of its consumers.</summary>
    Consumer,

    /// <summary>A group's name, an entry's id, its consumer, the last delivery in milliseconds since 1970, and the deliveries.</summary>
    Pending,
}

/// <summary>The smallest piece of a key. Numbers and ids are text, as in Redis's protocol.</summary>
internal readonly record struct KeyItem(KeyItemKind Kind, params byte[][] Values)
{
    /// <summary>The cost of a value beside its bytes. It limits the number of values in a part.</summary>
    private const int BytesPerValue = 32;

    /// <summary>The expiry of a hash's field in milliseconds since 1970; null if it has none.</summary>
    public long? ExpiresAt { get; init; }

    /// <summary>About the memory that the item takes, in bytes.</summary>
    public long Bytes
    {
        get
        {
            long bytes = 0;
            foreach (byte[] value in Values) bytes += value.Length + BytesPerValue;
            return bytes;
        }
    }

    /// <summary>Returns a member of a sorted set. Equal scores get equal text, however the source has written them.</summary>
    /// <exception cref="BadKeyException">The score is no number.</exception>
    public static KeyItem Scored(byte[] member, string score)
    {
        if (score.TrimStart('+') is "inf" or "-inf")
            return new KeyItem(KeyItemKind.Plain, member, Encoding.ASCII.GetBytes(score.TrimStart('+')));
        if (!double.TryParse(score, NumberStyles.Float, CultureInfo.InvariantCulture, out double number) || !double.IsFinite(number))
            throw new BadKeyException("a score is not a number. Examples of valid scores: 1.5, \"inf\", \"-inf\"");
        return Scored(member, number);
    }

    /// <summary>Returns a member of a sorted set. The score must not be NaN.</summary>
    public static KeyItem Scored(byte[] member, double score)
    {
        if (score == (int)score) return new KeyItem(KeyItemKind.Plain, member, Digits((int)score));
        string text = double.IsFinite(score) ? score.ToString(CultureInfo.InvariantCulture) : score > 0 ? "inf" : "-inf";
        return new KeyItem(KeyItemKind.Plain, member, Encoding.ASCII.GetBytes(text));
    }

    /// <summary>Returns a number as text.</summary>
    public static byte[] Digits(long number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
}

/// <summary>Reads and writes the ids of stream entries, such as <c>1700000000000-0</c>.</summary>
internal static class EntryId
{
    /// <summary>Returns an id as one number, which has the order of the entries.</summary>
    /// <exception cref="BadKeyException">The text is no id.</exception>
    public static UInt128 Parse(ReadOnlySpan<byte> text) => text.IndexOf((byte)'-') is > 0 and int dash
        && ulong.TryParse(text[..dash], NumberStyles.None, CultureInfo.InvariantCulture, out ulong time)
        && ulong.TryParse(text[(dash + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out ulong sequence)
            ? new UInt128(time, sequence)
            : throw new BadKeyException("a stream id is not valid. Example of a valid id: \"1700000000000-0\"");

    /// <summary>Returns the text of an id.</summary>
    public static byte[] Format(UInt128 id)
    {
        Span<byte> text = stackalloc byte[41];
        Utf8Formatter.TryFormat((ulong)(id >> 64), text, out int dash);
        text[dash] = (byte)'-';
        Utf8Formatter.TryFormat((ulong)id, text[(dash + 1)..], out int rest);
        return text[..(dash + 1 + rest)].ToArray();
    }
}
