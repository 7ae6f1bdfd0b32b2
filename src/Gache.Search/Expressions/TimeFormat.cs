using System.Buffers;
using System.Globalization;
using System.Text;
using Gache.Search.Text;

namespace Gache.Search.Expressions;

/// <summary>Writes and reads times in UTC, with the formats of C's strftime and strptime in English.</summary>
internal static class TimeFormat
{
    private const int MaxBytes = 1023;
    private const int SecondsPerDay = 24 * 60 * 60;

    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;
    private static readonly SearchValues<byte> Blanks = SearchValues.Create(Characters.Blanks);

    public static long SecondsOf(DateTime time) => (time - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerSecond;

    /// <summary>Returns the time of a Unix timestamp, or null outside the years 1 to 9999.</summary>
    public static DateTime? TimeOf(double seconds) => seconds >= SecondsOf(DateTime.MinValue) && seconds <= SecondsOf(DateTime.MaxValue)
        ? DateTime.UnixEpoch.AddTicks((long)seconds * TimeSpan.TicksPerSecond)
        : null;

    /// <summary>Returns the text, or null if it is empty or too long.</summary>
    public static byte[]? Write(DateTime time, ReadOnlySpan<byte> format)
    {
        var text = new StringBuilder();
        for (int at = 0; at < format.Length && text.Length <= MaxBytes; at++)
        {
            int start = at;
            char? letter = NextLetter(format, ref at);
            string? field = letter is null ? null : FieldOf(time, letter.Value, isPadded: format[start + 1] != '-');
            text.Append(field ?? Encoding.Latin1.GetString(format[start..(at + 1)]));
        }

        return text.Length is > 0 and <= MaxBytes ? Encoding.Latin1.GetBytes(text.ToString()) : null;
    }

    /// <summary>Returns the Unix timestamp, or null if the text does not fit. As in RediSearch, it ignores zones and extra text.</summary>
    public static long? Read(ReadOnlySpan<byte> text, ReadOnlySpan<byte> format)
    {
        var fields = new Fields(text);
        return format.Length <= MaxBytes && fields.TryRead(format) ? fields.Seconds : null;
    }

    /// <summary>Returns the letter of a conversion such as "%-d", and moves to it. Returns null at a plain byte.</summary>
    private static char? NextLetter(ReadOnlySpan<byte> format, ref int at)
    {
        if (format[at] != '%' || at == format.Length - 1) return null;
        at += format[(at + 1)..] is [(byte)'-' or (byte)'E' or (byte)'O', _, ..] ? 2 : 1;
        return (char)format[at];
    }

    private static ReadOnlySpan<byte> ExpansionOf(char letter) => letter switch
    {
        'c' => "%a %b %e %T %Y"u8,
        'D' or 'x' => "%m/%d/%y"u8,
        'F' => "%Y-%m-%d"u8,
        'r' => "%I:%M:%S %p"u8,
        'R' => "%H:%M"u8,
        'T' or 'X' => "%H:%M:%S"u8,
        'n' => "\n"u8,
        't' => "\t"u8,
        _ => default,
    };

    private static string? FieldOf(DateTime time, char letter, bool isPadded)
    {
        int weekday = (int)time.DayOfWeek, daysSinceMonday = (weekday + 6) % 7, hourOf12 = ((time.Hour + 11) % 12) + 1;
        return letter switch
        {
            'a' => Names.GetAbbreviatedDayName(time.DayOfWeek),
            'A' => Names.GetDayName(time.DayOfWeek),
            'b' or 'h' => Names.GetAbbreviatedMonthName(time.Month),
            'B' => Names.GetMonthName(time.Month),
            'C' => Digits(time.Year / 100),
            'd' => Digits(time.Day),
            'e' => Digits(time.Day, pad: ' '),
            'g' => Digits(ISOWeek.GetYear(time) % 100),
            'G' => Digits(ISOWeek.GetYear(time), 1),
            'H' => Digits(time.Hour),
            'I' => Digits(hourOf12),
            'j' => Digits(time.DayOfYear, 3),
            'k' => Digits(time.Hour, pad: ' '),
            'l' => Digits(hourOf12, pad: ' '),
            'm' => Digits(time.Month),
            'M' => Digits(time.Minute),
            'p' => time.Hour < 12 ? "AM" : "PM",
            'P' => time.Hour < 12 ? "am" : "pm",
            's' => Digits(SecondsOf(time), 1),
            'S' => Digits(time.Second),
            'u' => Digits(daysSinceMonday + 1, 1),
            'U' => Digits((time.DayOfYear + 6 - weekday) / 7),
            'V' => Digits(ISOWeek.GetWeekOfYear(time)),
            'w' => Digits(weekday, 1),
            'W' => Digits((time.DayOfYear + 6 - daysSinceMonday) / 7),
            'y' => Digits(time.Year % 100),
            'Y' => Digits(time.Year, 1),
            'z' => "+0000",
            'Z' => "GMT",
            '%' => "%",
            _ => Write(time, ExpansionOf(letter)) is { } expanded ? Encoding.Latin1.GetString(expanded) : null,
        };

        string Digits(long number, int width = 2, char pad = '0') =>
            number.ToString(CultureInfo.InvariantCulture).PadLeft(isPadded ? width : 0, pad);
    }

    /// <summary>The fields that were read so far. As in C, the others are those of the day before the year 1900.</summary>
    private ref struct Fields(ReadOnlySpan<byte> text)
    {
        private ReadOnlySpan<byte> rest = text;
        private long year = 1900, month = 1, day, hour, minute, second, timestamp = -1;
        private bool isHourOf12, isAfterNoon;

        public readonly long Seconds => timestamp >= 0
            ? timestamp
            : SecondsOf(new DateTime((int)year, (int)month, 1, 0, 0, 0, DateTimeKind.Utc)) + ((day - 1) * SecondsPerDay)
                + ((isHourOf12 ? (hour % 12) + (isAfterNoon ? 12 : 0) : hour) * 3600) + (minute * 60) + second;

        public bool TryRead(ReadOnlySpan<byte> format)
        {
            for (int at = 0; at < format.Length; at++)
            {
                if (Characters.Blanks.Contains(format[at])) rest = rest.TrimStart(Characters.Blanks);
                else if (!(NextLetter(format, ref at) is char letter ? TryField(letter) : TryByte(format[at]))) return false;
            }

            return true;
        }

        private bool TryField(char letter)
        {
            isHourOf12 = letter is 'I' or 'l' || (isHourOf12 && letter is not ('H' or 'k'));
            switch (letter)
            {
                case 'y' when TryNumber(0, 99, out year):
                    year += year < 69 ? 2000 : 1900;
                    return true;
                case 'p' when TryName([Names.AMDesignator, Names.PMDesignator], out long half):
                    isAfterNoon = half == 2;
                    return true;
                case 'z' or 'Z':
                    rest = rest.TrimStart(Characters.Blanks);
                    rest = rest.IndexOfAny(Blanks) is >= 0 and int end ? rest[end..] : default;
                    return true;
            }

            return letter switch
            {
                'a' or 'A' => TryName(Names.DayNames, out _) || TryName(Names.AbbreviatedDayNames, out _),
                'b' or 'B' or 'h' => TryName(Names.MonthNames, out month) || TryName(Names.AbbreviatedMonthNames, out month),
                'd' or 'e' => TryNumber(1, 31, out day),
                'j' => TryNumber(1, 366, out day),
                'H' or 'k' => TryNumber(0, 23, out hour),
                'I' or 'l' => TryNumber(1, 12, out hour),
                'm' => TryNumber(1, 12, out month),
                'M' => TryNumber(0, 59, out minute),
                'S' => TryNumber(0, 61, out second),
                's' => TryNumber(0, SecondsOf(DateTime.MaxValue), out timestamp),
                'Y' => TryNumber(1, 9999, out year),
                '%' => TryByte((byte)'%'),
                _ => !ExpansionOf(letter).IsEmpty && TryRead(ExpansionOf(letter)),
            };
        }

        private bool TryByte(byte expected)
        {
            if (!rest.StartsWith(expected)) return false;
            rest = rest[1..];
            return true;
        }

        /// <summary>Reads at most as many digits as the maximum has, so that fields need no separator.</summary>
        private bool TryNumber(long min, long max, out long number)
        {
            rest = rest.TrimStart(Characters.Blanks);
            int length = 0;
            for (long left = max; left > 0 && length < rest.Length && char.IsAsciiDigit((char)rest[length]); left /= 10) length++;
            bool isNumber = Numbers.TryParseCount(rest[..length], out number);
            rest = rest[length..];
            return isNumber && number >= min && number <= max;
        }

        /// <summary>Reads one of some names. The first has the number 1.</summary>
        private bool TryName(string[] names, out long number)
        {
            for (number = 1; number <= names.Length; number++)
            {
                string name = names[number - 1];
                if (name.Length == 0 || name.Length > rest.Length || !Ascii.EqualsIgnoreCase(rest[..name.Length], name)) continue;
                rest = rest[name.Length..];
                return true;
            }

            return false;
        }
    }
}
