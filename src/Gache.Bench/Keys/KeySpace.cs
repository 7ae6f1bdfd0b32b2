using System.Buffers.Text;
using System.Text;

namespace Gache.Bench.Keys;

/// <summary>Computes the bytes of keys and values from a key's number. Stores none of them.</summary>
/// <remarks>A value is its key's URL, as in the original program's benchmark. A longer value repeats the URL, so every part of it shows which key it belongs to.</remarks>
/// <param name="address">The HOST:PORT that appears in the values.</param>
/// <param name="prefix">The text before the number. Only unreserved URL characters.</param>
/// <param name="valueBytes">The size of a value in bytes, or null for the size of the URL.</param>
internal sealed class KeySpace(string address, string prefix, int? valueBytes)
{
    /// <summary>So many bytes of a value are enough for <see cref="IsOfBenchmark"/>.</summary>
    public const int StartBytes = 1_024;

    private readonly byte[] prefix = Encoding.ASCII.GetBytes(prefix);
    private readonly byte[] url = Encoding.ASCII.GetBytes($"http://{address}/key/{prefix}");

    /// <summary>The maximum size of a key in bytes.</summary>
    public int MaxKeyBytes { get; } = prefix.Length + int.MaxValue.ToString(System.Globalization.CultureInfo.InvariantCulture).Length;

    /// <summary>The maximum size of a URL in bytes.</summary>
    public int MaxUrlBytes => url.Length + MaxKeyBytes;

    /// <summary>The maximum size of a value in bytes.</summary>
    public int MaxValueBytes => valueBytes ?? MaxUrlBytes;

    /// <summary>Writes a key.</summary>
    /// <returns>The length in bytes.</returns>
    public int WriteKey(Span<byte> into, int number)
    {
        prefix.CopyTo(into);
        Utf8Formatter.TryFormat(number, into[prefix.Length..], out int digits);
        return prefix.Length + digits;
    }

    /// <summary>Writes the URL of a key. Values consist of it.</summary>
    /// <returns>The length in bytes.</returns>
    public int WriteUrl(Span<byte> into, int number)
    {
        url.CopyTo(into);
        Utf8Formatter.TryFormat(number, into[url.Length..], out int digits);
        return url.Length + digits;
    }

    /// <summary>Returns the length of a key's value in bytes.</summary>
    public int ValueLength(int number) => valueBytes ?? url.Length + Digits(number);

    /// <summary>Writes the value of a key.</summary>
    /// <returns>The length in bytes.</returns>
    public int WriteValue(Span<byte> into, int number)
    {
        Span<byte> one = stackalloc byte[MaxUrlBytes];
        one = one[..WriteUrl(one, number)];
        int length = ValueLength(number);
        Repeat(one, into[..length]);
        return length;
    }

    /// <summary>Returns true if a benchmark may have written a value that begins like this, also with another address or size.</summary>
    public bool IsOfBenchmark(int number, ReadOnlySpan<byte> start)
    {
        if (start.IsEmpty) return valueBytes == 0;
        Span<byte> own = stackalloc byte[MaxUrlBytes];
        own = own[..WriteUrl(own, number)];
        if (own.StartsWith(start)) return true;
        ReadOnlySpan<byte> scheme = "http://"u8, path = own[(scheme.Length + own[scheme.Length..].IndexOf((byte)'/'))..];
        int host = start.StartsWith(scheme) ? start[scheme.Length..].IndexOf((byte)'/') : -1;
        if (host < 0 || !start[(scheme.Length + host)..].StartsWith(path)) return false;
        return start.StartsWith(start[(scheme.Length + host + path.Length)..]); // the URL is repeated
    }

    /// <summary>Fills a span with copies of a pattern. The last copy may be cut.</summary>
    public static void Repeat(ReadOnlySpan<byte> pattern, Span<byte> into)
    {
        if (into.Length <= pattern.Length)
        {
            pattern[..into.Length].CopyTo(into);
            return;
        }

        pattern.CopyTo(into);
        for (int done = pattern.Length; done < into.Length; done *= 2) // copies only whole patterns, and doubles their number each time
            into[..Math.Min(done, into.Length - done)].CopyTo(into[done..]);
    }

    private static int Digits(int number)
    {
        int digits = 1;
        for (; number >= 10; number /= 10) digits++;
        return digits;
    }
}
