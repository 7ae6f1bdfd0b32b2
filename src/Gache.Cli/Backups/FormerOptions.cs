using Gache.Lifecycle;
using Gache.Primitives;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Cli.Backups;

/// <summary>Names the options of a lost cluster that a restore does not apply.</summary>
internal static class FormerOptions
{
    /// <summary>Returns lines for the operator; none if the cluster had only defaults.</summary>
    public static IEnumerable<string> Describe(ClusterSettings settings)
    {
        SettingValues values = ClusterOption.Take(new SettingValues(), ClusterOption.All, settings).With(settings);
        if (values.MaxDataBytes == 0) values = values with { MaxDataBytes = null, Overflow = CacheKeys.All }; // only the disks bound it
        List<string> options = [];
        if (settings.ValueOf(SettingId.MaxStoreBytes) is > 0 and var bytes)
            options.Add(FormattableString.Invariant($"--max-memory {bytes}"));
        foreach (ClusterOption option in ClusterOption.All.Where(option => option.Write(values) != option.Default))
        {
            string value = OptionTexts.PairsOf(option, values).First().Value;
            bool isSwitch = option == ClusterOption.Flush || option == ClusterOption.Downtime || option == ClusterOption.Overflow;
            options.Add(!isSwitch ? $"{option.Name} {Quote(value)}" : option.IsExplicitIn(values) ? $"{option.Name}=false" : option.Name);
        }

        if (options is []) yield break;
        yield return values.Evict is null
            ? "The old cluster had these options:"
            : "The old cluster had these options. Before you add --evict, check that the restored keys fit in memory:";
        yield return Printable.Line($"  {string.Join(' ', options)}");
    }

    private static string Quote(string value) => value.All(static one => char.IsAsciiLetterOrDigit(one) || one is ':' or ',' or '-')
        ? value
        : $"'{value.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
