using System.Globalization;
using System.Text;
using Gache.Primitives;
using Gache.Replication.Transport;
using Gache.Store;
using Gache.Store.Settings;

namespace Gache.Lifecycle;

/// <summary>Writes and compares the options that must be equal, in the form in which nodes tell them to each other.</summary>
internal static class OptionTexts
{
    private const string TakenName = "taken";
    private const string ChecksumEnding = " (checksum)";

    /// <summary>Returns the options that belong to the cluster.</summary>
    public static SharedOptions Of(SettingValues values) => SharedOptions.Of(ClusterOption.All.SelectMany(one => PairsOf(one, values)));

    /// <summary>Adds the names of the taken options. Members tell their options only once, so taken values may be old.</summary>
    public static SharedOptions WithTaken(SharedOptions given, IReadOnlyList<ClusterOption> taken) =>
        taken.Count == 0 ? given : SharedOptions.Of([.. given.Pairs(), (TakenName, string.Join(',', taken.Select(one => one.Name)))]);

    /// <summary>Returns true if a member takes an option from the cluster.</summary>
    public static bool IsTaken(ClusterOption option, SharedOptions told) =>
        told.ValueOf(TakenName)?.Split(',').Contains(option.Name) is true;

    /// <summary>Returns the options with which a member runs: the cluster's values stand in for those that it takes.</summary>
    public static SharedOptions Resolve(SharedOptions told, ClusterSettings cluster)
    {
        ClusterOption[] taken = [.. ClusterOption.All.Where(option => IsTaken(option, told))];
        SettingValues values = ClusterOption.Take(new SettingValues(), taken, cluster);
        return SharedOptions.Of(told.Pairs()
            .Where(pair => pair.Name != TakenName)
            .Where(pair => cluster.Kept is not null || !pair.Name.EndsWith(ClusterOption.ExplicitEnding, StringComparison.Ordinal))
            .SelectMany(pair => Array.Find(taken, option => option.Name == pair.Name) is { } option ? PairsOf(option, values) : [pair]));
    }

    /// <summary>Returns a node's options with the defaults of its cluster filled in. Such a default equals the explicit value.</summary>
    /// <remarks>Such a cluster has feature level 11, so the list of <c>--overflow</c> does not count.</remarks>
    public static SharedOptions InForce(SharedOptions told, KeptDefaults? kept)
    {
        if (kept is null) return told;
        SettingValues values = ClusterOption.WithClusterDefault.Aggregate(new SettingValues { Kept = kept }, (all, option) =>
            option.Read(all, told.ValueOf(option.Name) + (IsExplicit(option, told) ? ClusterOption.ExplicitEnding : "")));
        SharedOptions filled = Of(values with
        {
            IsStandalone = values.ShowsOneServer,
            Routing = values.RoutingInForce,
            AllowsFlush = values.MayFlush,
        });
        return SharedOptions.Of(told.Pairs().Where(static pair => pair.Name != ClusterOption.Overflow.Name + ChecksumEnding).Select(pair =>
            pair.Name == ClusterOption.Overflow.Name ? (pair.Name, pair.Value == ClusterOption.Overflow.Default ? "off" : "on")
            : pair.Name == ClusterOption.Downtime.Name && values.CountsDowntime is null ? (pair.Name, "not set")
            : ClusterOption.WithClusterDefault.Any(option => option.Name == pair.Name) ? (pair.Name, filled.ValueOf(pair.Name)!)
            : pair));
    }

    /// <summary>Returns true if both nodes tell an option, and have exactly the same value.</summary>
    public static bool AgreeOn(ClusterOption option, SharedOptions one, SharedOptions other) =>
        one.ValueOf(option.Name) is { } value && value == other.ValueOf(option.Name)
        && one.ValueOf(option.Name + ChecksumEnding) == other.ValueOf(option.Name + ChecksumEnding)
        && IsExplicit(option, one) == IsExplicit(option, other);

    /// <summary>Describes each option that has another value at a peer. An option that only one side knows does not differ.</summary>
    /// <param name="own">The options of this node.</param>
    /// <param name="peer">The options of the peer.</param>
    /// <param name="only">The options to compare; none for all.</param>
    public static string Differences(SharedOptions own, SharedOptions peer, params ClusterOption[] only) => string.Join(
        "; ",
        from here in own.Pairs()
        join there in peer.Pairs() on here.Name equals there.Name
        where here.Value != there.Value && here.Name != TakenName
        where only.Length == 0 || only.Any(option => here.Name.StartsWith(option.Name, StringComparison.Ordinal))
        where here.Name != ClusterOption.Routing.Name || here.Value == "redirect" || there.Value == "redirect" // only it answers MOVED
        select $"{here.Name} is {there.Value} at that node and {here.Value} at this node");

    /// <summary>Returns an option as people read it. A value that will be cut also gets a checksum.</summary>
    /// <remarks>An explicit default gets a second pair, which a node of feature level 10 ignores.</remarks>
    public static IEnumerable<(string Name, string Value)> PairsOf(ClusterOption option, SettingValues values)
    {
        bool isExplicit = option.IsExplicitIn(values);
        string text = option.Id switch
        {
            SettingId.EvictOption when values.Evict is null => "not set",
            SettingId.NotifyOption => values.Events.AreOn() ? KeyEventLetters.Of(values.Events) : "off",
            _ => isExplicit ? option.Default : option.Write(values),
        };
        yield return (option.Name, text);
        if (isExplicit) yield return (option.Name + ClusterOption.ExplicitEnding, "yes");
        if (text.Length <= SharedOptions.MaxValueLength) yield break;
        uint checksum = Crc32C.Compute(Encoding.UTF8.GetBytes(text));
        yield return (option.Name + ChecksumEnding, checksum.ToString("x8", CultureInfo.InvariantCulture));
    }

    private static bool IsExplicit(ClusterOption option, SharedOptions told) =>
        told.ValueOf(option.Name + ClusterOption.ExplicitEnding) is not null;
}
