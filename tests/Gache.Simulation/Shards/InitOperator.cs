using Gache.Lifecycle.Bootstrap;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Shards;

/// <summary>Runs <c>gache cluster init</c>, and checks that with <c>--bootstrap manual</c> no empty database serves without it.</summary>
internal sealed class InitOperator(World world, SeededRandom random)
{
    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MostDelay = TimeSpan.FromSeconds(4);

    /// <summary>An automatic bootstrap would be over long before this time.</summary>
    private static readonly TimeSpan Watch = TimeSpan.FromSeconds(8);

    private string? whyNoCluster = "nobody has run an init";

    /// <summary>Runs the first init some time after the machines have started.</summary>
    public void Begin() => world.Scheduler.After(random.Between(TimeSpan.Zero, MostDelay), () =>
    {
        whyNoCluster = null;
        RepeatInit();
    });

    /// <summary>Called when a machine has loaded the data of a member.</summary>
    public void SeeOpened(Machine machine)
    {
        if (whyNoCluster is not null) world.Fail(new("an empty database serves without an init", $"{machine.Name}: {whyNoCluster}"));
    }

    /// <summary>Called when a machine has got a restored folder. Its shard is the only one that may open.</summary>
    public void NoteRestore() => whyNoCluster = null;

    /// <summary>Gives all machines empty disks. In half of the worlds an init is given up, because one machine comes late.</summary>
    /// <returns>How long the world must go on.</returns>
    public TimeSpan ReimageAll()
    {
        whyNoCluster = "all disks were lost, and no init is running";
        world.Count("re-imaged clusters");
        foreach (Machine machine in world.Machines)
        {
            machine.LosePower();
            machine.Wipe();
            machine.HasFirstList = false; // an old list may not need the late machine
        }

        Machine? late = world.Shards[0].Machines is [_, var second, _, ..] && random.Chance(0.5) ? second : null;
        foreach (Machine machine in world.Machines.Where(machine => machine != late)) machine.Start();
        if (late is null) return Watch;

        late.IsGone = true; // an earlier fault may still be about to restart it, and the init would then rightly succeed
        world.Scheduler.After(AskEvery, Init);
        TimeSpan expired = BootstrapGate.Validity + MostDelay;
        world.Scheduler.After(expired, () =>
        {
            late.IsGone = false;
            late.Start();
        });
        return expired + Watch;
    }

    private void RepeatInit()
    {
        if (world.Shards[0].IsFounded) return;
        Init();
        world.Scheduler.After(AskEvery, RepeatInit);
    }

    private void Init()
    {
        if (world.Shards[0].Machines[0] is { IsUp: true, Run: { Shard: { } shard } node }) node.Run(() => shard.Init());
    }
}
