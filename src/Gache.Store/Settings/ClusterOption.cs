using System.Globalization;
using Gache.Store.Eviction;

namespace Gache.Store.Settings;

/// <summary>An option that belongs to the cluster: a node that was not given it takes the cluster's value.</summary>
/// <param name="Id">The setting that holds the cluster's value.</param>
/// <param name="Name">The option on the command line.</param>
/// <param name="Write">Returns the option's value as the setting's text. That text is a format.</param>
/// <param name="Read">Returns values with the option taken from such a text. A text that it does not know gives the default.</param>
public sealed record ClusterOption(
    SettingId Id, string Name, Func<SettingValues, string> Write, Func<SettingValues, string, SettingValues> Read)
{
    /// <summary>Ends the text of a value that the operator has given, and that was the default up to feature level 10.</summary>
    /// <remarks>Without this ending the text stands for the cluster's default, because that level stores it for a removed option.</remarks>
    public const string ExplicitEnding = " (explicit)";

    /// <summary>The option <c>--redis-mode</c>.</summary>
    public static ClusterOption Mode { get; } = new(
        SettingId.ModeOption, "--redis-mode",
        static values => WriteSwitch(values.IsStandalone, "standalone", "cluster"),
        static (values, text) => values with { IsStandalone = ReadSwitch(text, "standalone") });

    /// <summary>The option <c>--routing</c>.</summary>
    public static ClusterOption Routing { get; } = new(
        SettingId.RoutingOption, "--routing",
        static values => values.Routing switch
        {
            RoutingMode.Redirect => "redirect",
            RoutingMode.Proxy => "proxy",
            RoutingMode.Auto => "auto" + ExplicitEnding,
            _ => "auto",
        },
        static (values, text) => values with
        {
            Routing = text switch
            {
                "redirect" => RoutingMode.Redirect,
                "proxy" => RoutingMode.Proxy,
                "auto" + ExplicitEnding => RoutingMode.Auto,
                _ => null,
            },
        });

    /// <summary>The option <c>--evict</c>.</summary>
    public static ClusterOption Evict { get; } = new(
        SettingId.EvictOption, "--evict",
        static values => values.Evict?.ToString() ?? "none",
        static (values, text) => values with { Evict = CacheKeys.Parse(text.Split(','), out _) });

    /// <summary>The option <c>--overflow</c>.</summary>
    public static ClusterOption Overflow { get; } = new(
        SettingId.OverflowOption, "--overflow",
        static values => values.Overflow?.ToString() ?? "none",
        static (values, text) => values with { Overflow = CacheKeys.Parse(text.Split(','), out _) });

    /// <summary>The option <c>--max-data</c>.</summary>
    public static ClusterOption MaxData { get; } = new(
        SettingId.MaxDataOption, "--max-data",
        static values => values.MaxDataBytes?.ToString(CultureInfo.InvariantCulture) ?? "none",
        static (values, text) => values with
        {
            MaxDataBytes = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long bytes) ? bytes : null,
        });

    /// <summary>The option <c>--redis-flush</c>.</summary>
    public static ClusterOption Flush { get; } = new(
        SettingId.FlushOption, "--redis-flush",
        static values => WriteSwitch(values.AllowsFlush, "on", "off"),
        static (values, text) => values with { AllowsFlush = ReadSwitch(text, "on") });

    /// <summary>The option <c>--redis-notify</c>.</summary>
    public static ClusterOption Notify { get; } = new(
        SettingId.NotifyOption, "--redis-notify",
        static values => ((long)values.Events).ToString(CultureInfo.InvariantCulture),
        static (values, text) => values with
        {
            Events = ushort.TryParse(text, CultureInfo.InvariantCulture, out ushort events) ? (KeyEvents)events : KeyEvents.None,
        });

    /// <summary>The option <c>--redis-reads</c>.</summary>
    public static ClusterOption Reads { get; } = new(
        SettingId.ReadsOption, "--redis-reads",
        static values => values.Reads switch { RedisReads.FollowerLease => "follower-lease", RedisReads.Lease => "lease", _ => "quorum" },
        static (values, text) => values with
        {
            Reads = text switch { "follower-lease" => RedisReads.FollowerLease, "lease" => RedisReads.Lease, _ => RedisReads.Quorum },
        })
    {
        Newer = new NewerValue(SettingId.NewerReadsOption, "follower-lease", Fallback: "lease"),
    };

    /// <summary>The option <c>--count-downtime</c>.</summary>
    public static ClusterOption Downtime { get; } = new(
        SettingId.DowntimeOption, "--count-downtime",
        static values => WriteSwitch(values.CountsDowntime, "on", "off"),
        static (values, text) => values with { CountsDowntime = ReadSwitch(text, "on") });

    /// <summary>All such options.</summary>
    public static IReadOnlyList<ClusterOption> All { get; } = [Mode, Routing, Evict, Flush, Notify, Reads, Downtime, Overflow, MaxData];

    /// <summary>The options whose default depends on the cluster. Only they tell an explicit value from the default.</summary>
    public static IReadOnlyList<ClusterOption> WithClusterDefault { get; } = [Mode, Routing, Flush, Downtime];

    /// <summary>The text of an option that nobody has given.</summary>
    public string Default => Write(new SettingValues());

    /// <summary>The value that released versions do not know; null if there is none.</summary>
    private NewerValue? Newer { get; init; }

    /// <summary>Returns true if a setting holds the value of any option.</summary>
    public static bool IsOption(SettingId id) => All.Any(option => option.IsStoredIn(id));

    /// <summary>Returns the cluster's list of <c>--overflow</c>: the one that a client has set, or else the option.</summary>
    public static CacheKeys? OverflowIn(ClusterSettings cluster) => Take(new(), [Overflow], cluster).With(cluster).Overflow;

    /// <summary>Returns the values with some options taken from the cluster.</summary>
    public static SettingValues Take(SettingValues own, IEnumerable<ClusterOption> options, ClusterSettings cluster) =>
        options.Aggregate(own, (values, option) => option.Read(values, option.ValueIn(cluster)));

    /// <summary>Returns true if the option's text has the <see cref="ExplicitEnding"/>.</summary>
    public bool IsExplicitIn(SettingValues values) => WithClusterDefault.Contains(this) && Write(values) == Default + ExplicitEnding;

    /// <summary>Returns the cluster's value.</summary>
    public string ValueIn(ClusterSettings cluster) => FindIn(cluster) ?? Default;

    /// <summary>Returns the cluster's value; null if it has none.</summary>
    public string? FindIn(ClusterSettings cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        string? text = cluster.TextOf(Id);
        return Newer is { } newer && text == newer.Fallback && cluster.VersionOf(newer.Id) == cluster.VersionOf(Id) ? newer.Text : text;
    }

    /// <summary>Returns true if a setting holds a value of this option.</summary>
    public bool IsStoredIn(SettingId id) => id == Id || id == Newer?.Id;

    /// <summary>Returns a copy of the settings with a new value of this option.</summary>
    /// <param name="cluster">The settings.</param>
    /// <param name="text">The value, as <see cref="Write"/> returns it.</param>
    /// <param name="date">The present, in milliseconds since 1970.</param>
    public ClusterSettings SetIn(ClusterSettings cluster, string text, ulong date)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        if (Newer is not { } newer || text != newer.Text) return cluster.WithText(Id, text, date);
        ulong version = Math.Max(date, Math.Max(cluster.VersionOf(Id), cluster.VersionOf(newer.Id)) + 1);
        return cluster.WithText(Id, newer.Fallback, version).WithText(newer.Id, text, version);
    }

    private static string WriteSwitch(bool? value, string on, string off) =>
        value switch { true => on, false => off + ExplicitEnding, null => off };

    private static bool? ReadSwitch(string text, string on) =>
        text == on ? true : text.EndsWith(ExplicitEnding, StringComparison.Ordinal) ? false : null;

    /// <summary>A value with a setting of its own, because a released version would take its text for the default.</summary>
    /// <remarks>It counts while both settings have the same version. So any later value ends it, also one from a released node.</remarks>
    private sealed record NewerValue(SettingId Id, string Text, string Fallback);
}
