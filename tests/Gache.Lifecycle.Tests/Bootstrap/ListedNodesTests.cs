using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Gache.Replication.Transport;
using Gache.Simulation.Files;
using Xunit;

namespace Gache.Lifecycle.Tests.Bootstrap;

/// <summary>P8: nodes with the same list found a single shard, whatever happens to them.</summary>
public sealed class ListedNodesTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task Three_with_one_list_found_one_shard()
    {
        await using var world = new ListedWorld(3, 1);
        foreach (int node in world.All) world.Start(node, world.List);

        world.Until("all belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));

        Assert.Single(world.Shards);
        Assert.False(new DataFolder(world.Disk(1), "/data").IsEmpty);
    }

    [Fact]
    public async Task While_one_node_is_silent_none_founds_and_all_report_the_silent_one()
    {
        await using var world = new ListedWorld(3, 1);
        world.Start(1, world.List);
        world.Start(2, world.List);

        world.Pass(Long);

        Assert.Empty(world.Shards);
        foreach (int node in (int[])[1, 2]) world.UntilSays(node, "n3:8000: nobody answers");
        world.UntilSays(2, "waiting for n1:8000 (the first address in --raft-join)");

        world.Start(3, world.List);
        world.Until("all belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
        Assert.Single(world.Shards);
    }

    /// <summary>P8: the folder counts, even if the option is missing.</summary>
    [Fact]
    public async Task A_first_node_that_waited_founds_nothing_when_it_is_started_without_its_list()
    {
        await using var world = new ListedWorld(3, 1);
        world.Start(1, world.List);
        world.Pass(Long);
        await world.CrashAsync(1);
        world.Start(1);

        world.Pass(Long);

        Assert.Empty(world.Shards);
    }

    [Fact]
    public async Task A_wiped_first_node_joins_the_others_and_waits_while_they_are_silent()
    {
        await using var world = new ListedWorld(3, 1);
        foreach (int node in world.All) world.Start(node, world.List);
        world.Until("all belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
        ShardId shard = world.ShardOf(2);
        await world.CrashAsync(1);
        await world.CrashAsync(2);
        world.Wipe(1);
        world.Cut.Add((1, 3));

        world.Start(1, world.List);
        world.Pass(Long);
        Assert.Equal([shard], world.Shards);
        Assert.True(world.ShardOf(1).IsNone);

        world.Start(2, world.List);
        world.Until("it joined", () => world.ShardOf(1) == shard);
    }

    [Fact]
    public async Task A_member_that_looks_for_a_wiped_first_node_keeps_it_from_founding()
    {
        await using var world = new ListedWorld(3, 1);
        new DataFolder(world.Disk(3), "/data").WriteIdentity(new FolderIdentity(new NodeId(33), new ShardId(7), new ClusterId(3)));
        world.Start(1, "n1:8000", "n2:8000");
        world.Start(2, "n1:8000", "n2:8000");
        world.Node(1).Judge(new PeerIdentity(new NodeId(33), new ShardId(7), new ClusterId(3), 5, "n3:7000", "n3:8000"), new NodeId(44));

        world.Pass(Long);

        Assert.True(world.ShardOf(1).IsNone && world.ShardOf(2).IsNone);
        world.UntilSays(1, "of shard 00000000000000000000000000000007 expects another member at this address");
        world.UntilSays(1, "n3:8000: nobody answers");
    }

    /// <summary>A member that lost its data answers that its folder is not empty, because its shard may still exist elsewhere.</summary>
    [Fact]
    public async Task A_folder_with_data_that_was_set_aside_does_not_consent()
    {
        await using var world = new ListedWorld(2, 1);
        var folder = new DataFolder(world.Disk(2), "/data");
        folder.WriteIdentity(new FolderIdentity(new NodeId(33), new ShardId(7), new ClusterId(3)));
        folder.BeginAnew(new FolderJoining(new NodeId(34), ["n1:8000"]));

        foreach (int node in world.All) world.Start(node, world.List);
        world.Pass(Long);

        Assert.Empty(world.Shards);
        world.UntilSays(1, "n2:8000: that node does not report an empty data directory");
    }

    /// <summary>
    /// The shared name resolves to different addresses at each node, and at the second one only to its own. The first node founds the shard
    /// because it is listed by its own name, and no other node does.
    /// </summary>
    [Fact]
    public async Task A_name_that_leads_each_node_elsewhere_makes_no_second_founder()
    {
        await using var world = new ListedWorld(4, 1);
        string[] list = ["n1:8000", "all:8000"];
        string[][] given = [["n1:8000", "n2:8000"], ["n2:8000"], ["n3:8000", "n4:8000"], ["n3:8000", "n4:8000"]];
        world.Names = (from, name) => name == "all:8000" ? given[from - 1] : [name];
        foreach (int node in world.All) world.Start(node, list);

        world.Until("all belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));

        Assert.Single(world.Shards);
    }

    [Fact]
    public async Task A_name_alone_founds_nothing()
    {
        await using var world = new ListedWorld(3, 1);
        world.Names = (_, name) => name == "all:8000" ? world.List : [name];
        foreach (int node in world.All) world.Start(node, "all:8000");

        world.Pass(Long);

        Assert.Empty(world.Shards);
        world.UntilSays(1, "it advertises the address n2:8000 (--advertise), not all:8000");
    }

    /// <summary>The members are n2, n3 and n4. n2 and n3 have lost their folders. n4 lives and looks for them, and not for n1.</summary>
    [Fact]
    public async Task A_node_that_a_member_looks_for_consents_to_no_founding()
    {
        await using var world = new ListedWorld(4, 1);
        string[] list = [.. world.List.Take(3)];
        world.Cut.UnionWith([(1, 4), (2, 4), (3, 4)]);
        foreach (int node in (int[])[1, 2, 3]) world.Start(node, list);
        var member = new PeerIdentity(new NodeId(44), new ShardId(7), new ClusterId(3), 5, "n4:7000", "n4:8000");
        foreach (int node in (int[])[2, 3]) world.Node(node).Judge(member, new NodeId((ulong)node));

        world.Pass(Long);

        Assert.Empty(world.Shards);
        Assert.False(world.Node(2).Report().IsEmpty);
        world.UntilSays(1, "n2:8000: that node does not report an empty data directory: member 0000000000000000000000000000002c of shard");
    }

    [Fact]
    public async Task A_node_that_hears_of_a_folder_with_data_consents_to_no_founding()
    {
        await using var world = new ListedWorld(3, 1);
        var lost = new DataFolder(world.Disk(3), "/data");
        lost.WriteIdentity(new FolderIdentity(new NodeId(33), new ShardId(7), new ClusterId(3)));
        lost.BeginAnew(new FolderJoining(new NodeId(34), ["n1:8000"]));
        world.Start(1, "n1:8000", "n2:8000");
        world.Start(2, "n1:8000", "n2:8000", "n3:8000");
        world.Start(3, "n1:8000");

        world.Pass(Long);

        Assert.Empty(world.Shards);
        world.UntilSays(1, "n2:8000: that node's data directory is empty, but the node at n3:8000 may already have data");

        await world.CrashAsync(3); // which clears what was only heard
        world.Until("both belong to a shard", () => !world.ShardOf(1).IsNone && world.ShardOf(2) == world.ShardOf(1));
    }

    [Fact]
    public async Task A_node_that_has_just_started_listens_for_members_before_it_consents()
    {
        await using var world = new ListedWorld(2, 1);
        world.Start(1, world.List);
        world.Pass(Long);
        world.Start(2, world.List);

        world.UntilSays(1, "n2:8000: that node's data directory is empty, but the node is still waiting in case an existing shard");
        Assert.Empty(world.Shards);

        world.Node(2).Judge(new PeerIdentity(new NodeId(44), new ShardId(7), new ClusterId(3), 5, "n4:7000", ""), new NodeId(22));
        world.Pass(Long);
        Assert.Empty(world.Shards);
    }

    /// <summary>
    /// n1 founds a shard with the consent of both others, which cannot reach it. A second n1 with an empty folder asks the same two.
    /// </summary>
    [Fact]
    public async Task A_second_founder_gets_no_consent_that_the_first_one_has()
    {
        await using var world = new ListedWorld(3, 1);
        world.Cut.UnionWith([(2, 1), (3, 1)]);
        foreach (int node in world.All) world.Start(node, world.List);
        world.Until("n1 founded", () => !world.ShardOf(1).IsNone);
        (ShardId shard, NodeId founder) = (world.ShardOf(1), world.Node(1).Report().Node);

        await world.CrashAsync(1); // to the others, n1 may still run where nobody can reach it
        world.Wipe(1);
        world.Start(1, world.List);
        world.Pass(Long);

        Assert.Empty(world.Shards);
        world.UntilSays(
            1, $"n2:8000: that node's data directory is empty, but it agreed earlier that node {founder} at n1:8000 creates shard {shard}");
        world.UntilSays(1, "stop the nodes that agreed, empty their data directories and start them again");
        world.UntilSays(2, $"this node agreed that node {founder} at n1:8000 creates shard {shard}");
        Assert.Equal(1, world.Said.Count($"n2:8000: that node's data directory is empty, but it agreed earlier that node {founder}"));

        // An operator who knows that the first node is gone for good follows the message.
        world.Cut.Clear();
        foreach (int node in (int[])[2, 3])
        {
            await world.CrashAsync(node);
            world.Wipe(node);
            world.Start(node, world.List);
        }

        world.Until("all belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
        Assert.NotEqual(shard, Assert.Single(world.Shards));
    }

    /// <summary>The first node got one of two consents and crashed.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_founder_that_returns_with_its_folder_continues_and_one_without_it_is_refused(bool isFolderLost)
    {
        await using var world = new ListedWorld(3, 1);
        world.Deaf.Add(3);
        foreach (int node in world.All) world.Start(node, world.List);
        world.Until("n2 agreed", () => world.Node(2).Report().Consent is not null);
        FoundingConsent consent = world.Node(2).Report().Consent!;
        world.Pass(Long);
        Assert.Empty(world.Shards);
        await world.CrashAsync(1);
        if (isFolderLost) world.Wipe(1);
        world.Deaf.Clear();

        world.Start(1, world.List);
        if (isFolderLost)
        {
            world.Pass(Long);
            Assert.Empty(world.Shards);
            world.UntilSays(1, $"it agreed earlier that node {consent.Founder}");
            await world.CrashAsync(2);
            world.Wipe(2);
            world.Start(2, world.List);
        }

        world.Until("all belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
        Assert.Equal(isFolderLost, consent.Shard != Assert.Single(world.Shards));
    }

    /// <summary>Simulates a power failure at each disk operation of the node that is asked.</summary>
    [Fact]
    public async Task A_consent_survives_a_power_failure()
    {
        var first = new FoundingConsent(new ShardId(5), new NodeId(15), "n1:8000");
        var second = new FoundingConsent(new ShardId(6), new NodeId(16), "n1:8000");
        int answered = 0, failed = 0;
        for (int operation = 1; answered < 2; operation++)
        {
            await using var world = new ListedWorld(2, operation);
            world.Start(2, world.List);
            UntilMayAgree(world, 2);
            world.Disk(2).Faults.CrashAtOperation = world.Disk(2).Operations + operation;
            bool isAgreed = world.Node(2).Agree(first).Consent == first;
            if (isAgreed) answered++;
            else failed++;
            await world.CrashAsync(2);
            world.Disk(2).Faults.CrashAtOperation = 0;

            world.Start(2, world.List);
            UntilMayAgree(world, 2);
            FoundingConsent? now = world.Node(2).Agree(second).Consent;
            if (isAgreed) Assert.Equal(first, now);
            else Assert.True(now == first || now == second, $"operation {operation}: {now}");
        }

        Assert.True(failed > 2, $"only {failed} crashes came during the consent");
    }

    [Fact]
    public async Task A_node_consents_only_to_the_first_of_its_own_list_and_the_first_to_nobody()
    {
        await using var world = new ListedWorld(3, 1);
        world.Start(1, world.List);
        world.Start(2, world.List);
        foreach (int node in (int[])[1, 2]) UntilMayAgree(world, node);

        Assert.Null(world.Node(2).Agree(new FoundingConsent(new ShardId(5), new NodeId(15), "n3:8000")).Consent);
        Assert.Null(world.Node(1).Agree(new FoundingConsent(new ShardId(5), new NodeId(15), "n1:8000")).Consent);
        var good = new FoundingConsent(new ShardId(5), new NodeId(15), "N1:8000");
        Assert.Equal(good, world.Node(2).Agree(good).Consent);
    }

    /// <summary>
    /// After its consent another node may have founded a shard. So it must not found one itself, whatever its list is later.
    /// </summary>
    [Fact]
    public async Task A_node_that_agreed_to_another_founding_founds_nothing_itself()
    {
        await using var world = new ListedWorld(2, 1);
        world.Start(2, world.List);
        UntilMayAgree(world, 2);
        Assert.NotNull(world.Node(2).Agree(new FoundingConsent(new ShardId(5), new NodeId(15), "n1:8000")).Consent);
        await world.CrashAsync(2);

        foreach (int node in world.All) world.Start(node, "n2:8000", "n1:8000");
        world.Pass(Long);

        Assert.Empty(world.Shards);
        world.UntilSays(2, "does not create one: this node agreed that node");
    }

    /// <summary>
    /// Simulates a power failure at each disk operation of the first node in turn, from its start to its first steps as the leader.
    /// </summary>
    [Fact]
    public async Task A_founder_that_crashes_at_any_operation_founds_one_shard_in_the_end()
    {
        int founded = 0, failed = 0, between = 0;
        for (int operation = 1; founded < 3; operation += 2)
        {
            Assert.True(operation < 1_000, "it never succeeded");
            await using var world = new ListedWorld(2, operation);
            world.Disk(1).Faults.CrashAtOperation = world.Disk(1).Operations + operation;
            world.Start(2, world.List);
            bool isThrough = TryBootstrap(world);
            if (isThrough) founded++;
            else failed++;
            if (world.IsRunning(1)) await world.CrashAsync(1);
            else world.Disk(1).Crash();
            world.Disk(1).Faults.CrashAtOperation = 0;
            if (world.ShardOf(1).IsNone && world.Node(2).Report().Consent is not null) between++;

            world.Start(1, world.List);
            world.Until("both belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
            Assert.Single(world.Shards);
        }

        Assert.True(failed > 5, $"only {failed} crashes came during the founding");
        Assert.True(between > 5, $"only {between} crashes came between the consent and the founding");
    }

    /// <summary>Uses random starts, crashes, lost disks and broken connections. Two folders never name different shards.</summary>
    [Fact]
    public async Task No_fault_makes_two_shards()
    {
        int founded = 0, emptied = 0;
        for (int seed = 0; seed < 12; seed++)
        {
            var random = new Random(seed);
            await using var world = new ListedWorld(4, seed);
            for (int step = 0; step < 60; step++)
            {
                int node = random.Next(1, 5);
                switch (random.Next(8))
                {
                    case 0 or 1 or 2: if (!world.IsRunning(node)) world.Start(node, world.List); break;
                    case 3: if (world.IsRunning(node)) await world.CrashAsync(node); break;
                    case 4:
                        if (world.IsRunning(node)) await world.CrashAsync(node);
                        world.Wipe(node);
                        break;
                    case 5: world.Cut.Add((node, random.Next(1, 5))); break;
                    default: world.Cut.Clear(); break;
                }

                world.Pass(TimeSpan.FromMilliseconds(random.Next(1_000)));
                Assert.True(world.Shards.Length <= 1, $"seed {seed}, step {step}: shards {string.Join(", ", world.Shards)}");
                if (world.Shards.Length == 1) founded++;
            }

            world.Cut.Clear();
            foreach (int node in world.All) if (!world.IsRunning(node)) world.Start(node, world.List);
            world.Pass(Long);

            // The first node was lost after the others had given their consent; an operator who knows that no shard exists takes action.
            if (world.Shards.Length == 0)
            {
                emptied++;
                foreach (int node in world.All)
                {
                    await world.CrashAsync(node);
                    world.Wipe(node);
                    world.Start(node, world.List);
                }
            }

            world.Until("all belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
            Assert.Single(world.Shards);
        }

        Assert.True(founded > 50, $"a shard existed in only {founded} steps");
        Assert.True(emptied < 6, $"{emptied} times no node could found a shard any more");
    }

    private static void UntilMayAgree(ListedWorld world, int node) =>
        world.Until($"n{node} may agree to a founding", () => world.Node(node).Report().Objection is null);

    private static bool TryBootstrap(ListedWorld world)
    {
        try
        {
            world.Start(1, world.List);
        }
        catch (SimulatedCrashException)
        {
            return false;
        }

        world.Until("it founded or failed", () => !world.ShardOf(1).IsNone || world.Node(1).Ended.IsCompleted);
        return !world.Node(1).Ended.IsCompleted;
    }
}
