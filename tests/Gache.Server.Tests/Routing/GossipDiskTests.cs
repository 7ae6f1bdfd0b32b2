using Gache.Primitives;
using Xunit;

namespace Gache.Server.Tests.Routing;

/// <summary>A failed write of gossip ends the node as any fault of its disk does (P3).</summary>
public sealed class GossipDiskTests
{
    [Fact]
    public void A_node_that_cannot_save_the_generation_of_its_new_id_ends_with_that_fault()
    {
        var nodes = new TwoNodes { DiskFault = new IOException("no space") };
        nodes.MemberStatus = nodes.MemberStatus with { Node = new NodeId(99) };

        nodes.Member.Tick();
        nodes.Member.Tick();

        Assert.Same(nodes.DiskFault, Assert.Single(nodes.Failures));
    }
}
