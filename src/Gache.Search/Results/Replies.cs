using System.Text;

namespace Gache.Search.Results;

/// <summary>Short forms for writing replies.</summary>
internal static class Replies
{
    /// <summary>Writes the key of a map, and returns the writer for its value.</summary>
    public static IReplyWriter Key(this IReplyWriter writer, ReadOnlySpan<byte> key)
    {
        writer.Status(key);
        return writer;
    }

    /// <summary>Writes a user's name as a simple string, as RediSearch does, unless it has a line break.</summary>
    public static void Name(this IReplyWriter writer, ReadOnlySpan<byte> name)
    {
        if (name.ContainsAny("\r\n"u8)) writer.Bulk(name);
        else writer.Status(name);
    }

    /// <summary>Writes a keyword of FT.CREATE in upper case.</summary>
    public static void Keyword(this IReplyWriter writer, string keyword) =>
        writer.Status(Encoding.ASCII.GetBytes(keyword.ToUpperInvariant()));
}
