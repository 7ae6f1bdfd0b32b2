using Gache.Cluster.Moves;
using Gache.Primitives;
using Xunit;

namespace Gache.Cluster.Tests.Slots;

/// <summary>Checks that a stalled move raises an alarm.</summary>
public sealed class MoveTroublesTests
{
    private static readonly ShardId Target = new(2);

    [Fact]
    public void A_stuck_move_is_reported_at_once_and_until_it_goes_on()
    {
        var troubles = new MoveTroubles(100);
        for (long tick = 1; tick <= 2_000; tick++)
        {
            troubles.Begin();
            troubles.Add(Target, 3, 1, tick, "the target shard has no known live leader");
            troubles.End();
            Assert.Equal(tick >= 100, troubles.Alarms.Count == 1);
        }

        Assert.Equal(Target.ToString(), Assert.Single(troubles.Alarms).Subject);
        Assert.Equal(
            $"3 slots that are moving to shard {Target} have made no progress for 100 s, and no shard serves 1 of them: "
                + "the target shard has no known live leader",
            troubles.Alarms[0].Text);
        troubles.Begin();
        troubles.End();
        Assert.Empty(troubles.Alarms);
    }
}
