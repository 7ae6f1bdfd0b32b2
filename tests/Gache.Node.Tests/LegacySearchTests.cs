using Gache.Node.Settings;
using Gache.Replication;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Node.Tests;

/// <summary>Checks the replies of a node without a shard, which learns levels and settings separately.</summary>
public sealed class LegacySearchTests
{
    [Theory]
    [InlineData(FeatureLevels.First, false)]
    [InlineData(FeatureLevels.Eighth, true)]
    [InlineData(FeatureLevels.Ninth, false)]
    public void An_upgrade_changes_nothing_while_the_setting_is_on_its_way(uint level, bool isLegacy)
    {
        var live = new LiveSettings(new SettingValues());
        var search = new LegacySearch(live, static () => null, () => level);
        search.Tick();
        level = FeatureLevels.Latest;
        for (int i = 0; i < LegacySearch.GraceTicks; i++)
        {
            Assert.Equal(isLegacy, search.IsOn);
            search.Tick();
        }

        Assert.False(search.IsOn);
        live.Merge(ClusterSettings.OfLegacySearch);
        Assert.True(search.IsOn);
    }
}
