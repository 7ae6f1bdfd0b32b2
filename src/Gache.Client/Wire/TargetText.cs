using System.Globalization;
using System.Text;

namespace Gache.Client.Wire;

/// <summary>Builds the path and the query of a request. A parameter whose value is null is left out.</summary>
internal sealed class TargetText(string path)
{
    private const string Hex = "0123456789ABCDEF";

    private readonly StringBuilder text = new(path);
    private bool hasQuery;

    /// <summary>Begins the target of a key.</summary>
    public static TargetText OfKey(GacheBytes key) => new TargetText("/key/").Append(key.Span, keepsSlashes: true);

    /// <summary>Returns a time as the API takes it. It rounds up, so that nothing expires early.</summary>
    public static string? Milliseconds(TimeSpan? time) =>
        time is { } given ? string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(given.TotalMilliseconds):0}ms") : null;

    public TargetText With(string name, GacheBytes value)
    {
        text.Append(hasQuery ? '&' : '?').Append(name).Append('=');
        hasQuery = true;
        return Append(value.Span, keepsSlashes: false);
    }

    public TargetText WithText(string name, string? value) => value is null ? this : With(name, value);

    public TargetText WithNumber(string name, long? value) => WithText(name, value?.ToString(CultureInfo.InvariantCulture));

    public override string ToString() => text.ToString();

    private TargetText Append(ReadOnlySpan<byte> bytes, bool keepsSlashes)
    {
        char before = '/';
        foreach (char one in bytes)
        {
            // Proxies merge two slashes into one.
            bool isPlain = char.IsAsciiLetterOrDigit(one) || one is '-' or '_' or '.' || (one == '/' && keepsSlashes && before != '/');
            if (isPlain) text.Append(one);
            else text.Append('%').Append(Hex[one >> 4]).Append(Hex[one & 15]);
            before = one;
        }

        return this;
    }
}
