using System.Globalization;
using System.Text;
using Gache.Primitives;
using Gache.Replication;

namespace Gache.Node.Alarms.Compat;

/// <summary>Reads alarms from the <c>/readyz</c> of a released version, which tells them only as text.</summary>
internal static class ReleasedAlarms
{
    /// <summary>The name of the code if the text does not show it.</summary>
    public const string Unknown = "unknown";

    private const string Prefix = "warning: ";

    /// <summary>Returns the name of the code and the text for each line that reports a problem.</summary>
    public static List<(string Code, string Text)> Read(ReadOnlySpan<byte> page) =>
    [
        .. Encoding.UTF8.GetString(page).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(static line => line != "ready")
            .Select(static line => line.StartsWith(Prefix, StringComparison.Ordinal) ? line[Prefix.Length..] : line)
            .Select(static text => (Code: CodeOf(text), Text: text))
            .DistinctBy(static alarm => alarm.Code?.Name() ?? alarm.Text) // these versions warn of memory twice
            .Select(static alarm => (
                alarm.Code?.Name() ?? Unknown,
                alarm.Code is AlarmCode.MemoryLow or AlarmCode.MemoryFull ? WithSizes(alarm.Text) : alarm.Text)),
    ];

    private static AlarmCode? CodeOf(string text)
    {
        if (Begins("the store uses ") || Begins("memory: ")) return AlarmCode.MemoryLow;
        if (Begins("the store has reached ")) return AlarmCode.MemoryFull;
        if (Begins("an import is unfinished")) return AlarmCode.ImportUnfinished;
        if (!Begins("the shard keeps ")) return null;
        return text.Contains(". Such writes", StringComparison.Ordinal) ? AlarmCode.IdempotencyFull : AlarmCode.IdempotencyLow;

        bool Begins(string start) => text.StartsWith(start, StringComparison.Ordinal);
    }

    /// <summary>Rewrites the sizes in a text about memory. Its only other number is the percentage.</summary>
    private static string WithSizes(string text) => string.Join(' ', text.Replace(" bytes", "", StringComparison.Ordinal).Split(' ').Select(
        static word => word.TrimEnd('.', ',', ';') is { Length: > 2 } digits && digits.All(char.IsAsciiDigit)
            ? ByteSize.Describe(double.Parse(digits, CultureInfo.InvariantCulture)) + word[digits.Length..]
            : word));
}
