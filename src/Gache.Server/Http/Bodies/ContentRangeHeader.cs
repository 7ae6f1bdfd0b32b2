using System.Globalization;
using Gache.Node.Problems;

namespace Gache.Server.Http.Bodies;

/// <summary>Checks the <c>Content-Range</c> of a write. A part of a value would replace the whole value (RFC 9110, 14.5).</summary>
internal static class ContentRangeHeader
{
    private const string Unit = "bytes";

    private static readonly Declined NoPart = new(
        ProblemTable.HeaderUnsupported,
        "the header Content-Range does not cover the whole value, and an upload cannot be resumed. Send the whole value");

    /// <summary>Returns the refusal of a body that may be only a part of a value, or null.</summary>
    public static Declined? RefusalOfPart(HttpRequest request)
    {
        foreach (string? header in request.Headers.ContentRange)
        {
            // Other units, as in "items 0-9/100", say nothing about the bytes of the body.
            ReadOnlySpan<char> text = header.AsSpan().Trim();
            if (text.StartsWith(Unit, StringComparison.OrdinalIgnoreCase)) text = text[Unit.Length..].TrimStart(" =");
            else if (text.IsEmpty || char.IsAsciiLetter(text[0])) continue;
            if (!IsWhole(text, request.ContentLength)) return NoPart;
        }

        return null;
    }

    /// <summary>
    /// <c>curl -C - -T</c> sends <c>0-99/100</c>. For an empty file that is <c>0--1/0</c>, and for a pipe <c>0--2/-1</c>.
    /// </summary>
    private static bool IsWhole(ReadOnlySpan<char> range, long? bodyBytes)
    {
        int slash = range.IndexOf('/');
        if (slash < 0 || !TryParse(range[(slash + 1)..], out long total) || (bodyBytes is { } bytes && bytes != total)) return false;
        if (range[..slash] is "*") return bodyBytes is not null;

        // Some scripts give the length in place of the last position.
        return range.StartsWith("0-") && TryParse(range[2..slash], out long last) && (last == total - 1 || last == total);
    }

    private static bool TryParse(ReadOnlySpan<char> text, out long number) => long.TryParse(text, CultureInfo.InvariantCulture, out number);
}
