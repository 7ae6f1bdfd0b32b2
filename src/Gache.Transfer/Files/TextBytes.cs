using System.Text;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>Turns a file as people save it into UTF-8: converts UTF-16 and UTF-32.</summary>
internal static class TextBytes
{
    /// <summary>Returns the text of a file in UTF-8. A byte order mark stays.</summary>
    /// <exception cref="TransferException">The file is of a kind that cannot be imported.</exception>
    public static Stream Open(FileStart file)
    {
        (byte[] head, Stream whole) = file;
        if (AdviceFor(head) is { } advice) throw new TransferException(advice);
        Encoding? encoding = head switch
        {
            [0xFF, 0xFE, 0, 0, ..] or [not 0, 0, 0, 0, ..] => new UTF32Encoding(bigEndian: false, false, throwOnInvalidCharacters: true),
            [0, 0, 0xFE, 0xFF, ..] or [0, 0, 0, not 0, ..] => new UTF32Encoding(bigEndian: true, false, throwOnInvalidCharacters: true),
            [0xFF, 0xFE, ..] or [not 0, 0, ..] => new UnicodeEncoding(bigEndian: false, false, throwOnInvalidBytes: true),
            [0xFE, 0xFF, ..] or [0, not 0, ..] => new UnicodeEncoding(bigEndian: true, false, throwOnInvalidBytes: true),
            _ => null,
        };
        return encoding is null ? whole : Encoding.CreateTranscodingStream(whole, encoding, Encoding.UTF8);
    }

    private static string? AdviceFor(ReadOnlySpan<byte> head) => head switch
    {
        [(byte)'P', (byte)'K', 3, 4, ..] or [0x28, 0xB5, 0x2F, 0xFD, ..] or [0xFD, (byte)'7', (byte)'z', ..]
            or [(byte)'B', (byte)'Z', (byte)'h', ..] =>
            "the input is compressed in a format other than gzip: unpack it first",
        [0, 0, 0, 0, ..] =>
            "the input is not text. If it is an etcd snapshot, restore it to etcd, and export the keys with: "
            + "etcdctl get '' --prefix -w json",
        _ => null,
    };
}
