using Gache.Store.Scans;
using Gache.Store.Settings;

namespace Gache.Replication.Space;

/// <summary>Names the applications that are near their memory quota.</summary>
internal static class QuotaAlarm
{
    private const int LowPercent = 90;
    private const int MaxNames = 10;

    /// <summary>Returns the alarm, or null. A cache is always full, so it counts only at a leader that finds no key to evict.</summary>
    public static Alarm? Of(StepState state, IReadOnlyDictionary<int, ApplicationSize> sizes)
    {
        if (!state.Store.Applications.HasQuotas) return null;
        string[] names = [.. state.Store.Applications.All.Where(IsLow).Select(static one => one.Name).Order(StringComparer.Ordinal)];
        if (names.Length == 0) return null;
        string shown = string.Join(", ", names.Take(MaxNames)) + (names.Length > MaxNames ? " and more" : "");
        return new Alarm(
            AlarmCode.QuotaLow,
            $"these applications use over {LowPercent} % of their memory quota: {shown}. From 100 % on, their largest keys cannot grow. "
            + "Delete their keys, or raise the quota with gache app set NAME --memory SIZE");

        bool IsLow(ApplicationOptions one) => one.MaxBytes > 0 && sizes.GetValueOrDefault(one.Id)?.Bytes > one.MaxBytes / 100 * LowPercent
            && (one.Evict is null || state.Evictor?.MakesSpaceFor(one.Id) is false);
    }
}
