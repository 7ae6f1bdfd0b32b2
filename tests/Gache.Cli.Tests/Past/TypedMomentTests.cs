using System.Globalization;
using Gache.Cli.Past;
using Gache.Primitives;
using Gache.Replication.Past;
using Xunit;

namespace Gache.Cli.Tests.Past;

/// <summary>It is 15:00 on 31 January 2027, one hour east of Greenwich.</summary>
public sealed class TypedMomentTests
{
    private static readonly EasternClock Clock = new();

    [Theory]
    [InlineData("14:02", "31 13:02:00")]
    [InlineData(" '14:02:30'\r\n", "31 13:02:30")]
    [InlineData("2:02 pm", "31 13:02:00")]
    [InlineData("13:02 utc", "31 13:02:00")]
    [InlineData("18:32+05:30", "31 13:02:00")]
    [InlineData("Yesterday 23:50", "30 22:50:00")]
    [InlineData("2027-01-30 9:05", "30 08:05:00")]
    [InlineData("2027-01-30t09:05:07.123456789z", "30 09:05:07")]
    [InlineData("2027-01-30 09:05:07 -0800", "30 17:05:07")]
    [InlineData("10m", "31 13:50:00")]
    [InlineData("1H30M", "31 12:30:00")]
    [InlineData("10 minutes ago", "31 13:50:00")]
    [InlineData("1801400400", "31 13:00:00")]
    [InlineData("1801400400.123456", "31 13:00:00")]
    [InlineData("Sat Jan  2 14:02:03 UTC 2027", "02 14:02:03")]
    [InlineData("Sat Jan  2 02:02:03 PM CET 2027", "02 13:02:03")]
    [InlineData("Sat 02 Jan 2027 02:02:03 PM +03", "02 11:02:03")]
    [InlineData("Sat  2 Jan 14:02:03 GMT 2027", "02 14:02:03")]
    [InlineData("Sat, 02 Jan 2027 14:02:03 +0800, 123456:7", "02 06:02:03")]
    [InlineData("Sat Jan 2 14:02:03 2027 -0100", "02 15:02:03")]
    [InlineData("2027-01-02T14:02:03,123456789+00:00", "02 14:02:03")]
    [InlineData("14:02:03,12345678:9", "31 13:02:03")]
    [InlineData("jan 02 14:02:03.123456", "02 13:02:03")]
    [InlineData("Dec 31 14:02:03", "31 13:02:03")]
    [InlineData("Sat 2027-01-02 14:02:03 WINTER", "02 13:02:03")]
    [InlineData("2027年 01月 02日 星期六 14:02:03 WINTER", "02 13:02:03")]
    [InlineData("1月 02 14:02:03", "02 13:02:03")]
    [InlineData("Sun Oct 25 02:30:00 SUMMER 2026", "25 00:30:00")]
    [InlineData("Sun Oct 25 02:30:00 WINTER 2026", "25 01:30:00")]
    public void A_time_is_read_as_people_type_it(string text, string utc) =>
        Assert.Equal(utc, TypedMoment.Parse(text, Clock).Time?.UtcDateTime.ToString("dd HH:mm:ss", CultureInfo.InvariantCulture));

    [Theory]
    [InlineData("", "give a time")]
    [InlineData("1402", "needs a unit")]
    [InlineData("15:01", "in the future")]
    [InlineData("25:00", "25:00 is not a valid time")]
    [InlineData("2027-02-30 10:00", "is not a valid date")]
    [InlineData("01/02/2027 10:00", "give a time")]
    [InlineData("10:00 IST", "not a known time zone")]
    [InlineData("10:00,11:00", "only one time")]
    [InlineData("2026-10-25 02:30", "add an offset")]
    [InlineData("10:00 SUMMER", "did not use SUMMER")]
    [InlineData("Fri Jan 2 10:00", "is a Saturday")]
    [InlineData("Feb 01 10:00", "in the future")]
    [InlineData("10:00 2026", "give a time")]
    [InlineData("Fri 10:00", "give a time")]
    public void A_doubtful_time_is_refused_with_the_cause(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<FormatException>(() => TypedMoment.Parse(text, Clock)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("CST-8", 8.0, 8.0)]
    [InlineData("UTC+3", -3.0, -3.0)]
    [InlineData("<+0530>-5:30", 5.5, 5.5)]
    [InlineData("CET-1CEST,M3.5.0,M10.5.0/3", 1.0, 2.0)]
    [InlineData("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", 11.0, 10.5)]
    [InlineData(":Etc/UTC", 0.0, 0.0)]
    [InlineData("Asia/Nowhere", null, null)]
    [InlineData("CET-1CEST", null, null)]
    [InlineData("CST-80", null, null)]
    public void A_zone_without_a_file_is_never_taken_for_UTC(string variable, double? january, double? july)
    {
        TimeZoneInfo? zone = LocalZone.Read(variable, TimeZoneInfo.Utc);
        DateTimeOffset now = Clock.GetUtcNow();
        Assert.Equal((january, july), (zone?.GetUtcOffset(now).TotalHours, zone?.GetUtcOffset(now.AddMonths(6)).TotalHours));
    }

    [Fact]
    public void A_place_counts_for_its_shard_only()
    {
        var shard = new ShardId(UInt128.MaxValue);
        var typed = TypedMoment.Parse($"{PastMoment.NamePlace(shard, 42).ToUpperInvariant()}, 10m", Clock);
        Assert.Equal(new PastMoment(42, IsIndex: true), typed.PlaceOf(shard));
        Assert.Null(typed.PlaceOf(new ShardId(1)));
        Assert.Equal("2027-01-31 14:50:00 +01:00, which is 10 min 0 s ago", TypedMoment.Describe(typed.Time!.Value, Clock));
    }

    private sealed class EasternClock : TimeProvider
    {
        public override TimeZoneInfo LocalTimeZone { get; } =
            TimeZoneInfo.CreateCustomTimeZone("east", TimeSpan.FromHours(1), null, "WINTER", "SUMMER", [SummerTime()]);

        public override DateTimeOffset GetUtcNow() => new(2027, 1, 31, 14, 0, 0, TimeSpan.Zero);

        private static TimeZoneInfo.AdjustmentRule SummerTime() => TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
            DateTime.MinValue, DateTime.MaxValue.Date, TimeSpan.FromHours(1),
            LastSunday(month: 3, hour: 2), LastSunday(month: 10, hour: 3));

        private static TimeZoneInfo.TransitionTime LastSunday(int month, int hour) =>
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(DateTime.MinValue.AddHours(hour), month, 5, DayOfWeek.Sunday);
    }
}
