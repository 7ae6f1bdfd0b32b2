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
    public void A_time_is_read_as_people_type_it(string text, string utc) =>
        Assert.Equal(utc, TypedMoment.Parse(text, Clock).Time?.UtcDateTime.ToString("dd HH:mm:ss", CultureInfo.InvariantCulture));

    [Theory]
    [InlineData("", "give a time")]
    [InlineData("1402", "needs its unit")]
    [InlineData("15:01", "in the future")]
    [InlineData("25:00", "no time 25:00")]
    [InlineData("2027-02-30 10:00", "no day")]
    [InlineData("01/02/2027 10:00", "give a time")]
    [InlineData("10:00 IST", "no known zone")]
    [InlineData("10:00,11:00", "only one time")]
    [InlineData("2026-10-25 02:30", "add an offset")]
    public void A_doubtful_time_is_refused_with_the_cause(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<FormatException>(() => TypedMoment.Parse(text, Clock)).Message, StringComparison.Ordinal);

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
            TimeZoneInfo.CreateCustomTimeZone("east", TimeSpan.FromHours(1), null, null, null, [SummerTime()]);

        public override DateTimeOffset GetUtcNow() => new(2027, 1, 31, 14, 0, 0, TimeSpan.Zero);

        private static TimeZoneInfo.AdjustmentRule SummerTime() => TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
            DateTime.MinValue, DateTime.MaxValue.Date, TimeSpan.FromHours(1),
            LastSunday(month: 3, hour: 2), LastSunday(month: 10, hour: 3));

        private static TimeZoneInfo.TransitionTime LastSunday(int month, int hour) =>
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(DateTime.MinValue.AddHours(hour), month, 5, DayOfWeek.Sunday);
    }
}
