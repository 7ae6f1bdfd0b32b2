using Gache.Lifecycle.Bootstrap;
using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Xunit;

namespace Gache.Lifecycle.Tests.Bootstrap;

/// <summary>P8: checks which node founds a shard, given the answers of all nodes on the list.</summary>
public sealed class BootstrapRuleTests
{
    private const string Own = "n1:8000";
    private static readonly NodeId Self = new(1);
    private static readonly ShardId Shard = new(50);
    private static readonly FoundingConsent ToSelf = new(Shard, Self, Own);
    private static readonly FoundingConsent ToAnother = new(new ShardId(51), new NodeId(8), Own);

    // The possible answers of an address. Lower-case names stand for empty folders.
    private static readonly Dictionary<string, FolderReport?> Heard = new()
    {
        ["silent"] = null,
        ["unclear"] = FolderReport.Unclear,
        ["no-http"] = FolderReport.NoHttp,
        ["self"] = Empty(1, Own, Own),
        ["other-me"] = Empty(9, Own, Own), // another process with this node's address
        ["n2"] = Empty(2, "n2:8000", Own),
        ["n3"] = Empty(3, "n3:8000", Own),
        ["N3"] = Empty(3, "n3:8000", "N1:8000"),
        ["n3-alone"] = Empty(3, "n3:8000", null),
        ["n3-for-n2"] = Empty(3, "n3:8000", "n2:8000"),
        ["n3-for-itself"] = Empty(3, "n3:8000", "n3:8000"),
        ["n2-agreed"] = Empty(2, "n2:8000", Own) with { Consent = ToSelf },
        ["n3-agreed"] = Empty(3, "n3:8000", Own) with { Consent = ToSelf },
        ["n3-taken"] = Empty(3, "n3:8000", Own) with { Consent = ToAnother },
        ["n3-objects"] = Empty(3, "n3:8000", Own) with { Objection = "the node at n7:8000 may already have data" },
        ["N2-MEMBER"] = new(new NodeId(2), "n2:8000", false, Shard, Own),
        ["N3-MEMBER"] = new(new NodeId(3), "n3:8000", false, Shard, Own),
        ["N3-LOST"] = new(new NodeId(3), "n3:8000", false, default, Own),
        ["N3-MET"] = new(new NodeId(3), "n3:8000", false, default, Own) { Objection = "member 4 of shard 5 looks for it" },
    };

    [Theory]
    [InlineData("self n2 n3", "Create", "")]
    [InlineData("self n2 N3", "Create", "")] // names of hosts have no case
    [InlineData("self n2", "Create", "")]
    [InlineData("self", "Wait", "")] // nobody else is there to agree
    [InlineData("self n2 silent", "Wait", "n3:8000: nobody answers")]
    [InlineData("self silent silent", "Wait", "n2:8000: nobody answers; n3:8000: nobody answers")]
    [InlineData("self n2 nowhere", "Wait", "n3:8000: the host name cannot be resolved")]
    [InlineData(
        "self n2 no-http", "Wait",
        "n3:8000: it accepted the connection but gave no HTTP answer. Either the node has just stopped, or this port is not its API port")]
    [InlineData("self n2 unclear", "Ask n3:8000", "n3:8000: that node does not report")]
    [InlineData("self n2 N3-MEMBER", "Ask n3:8000", "n3:8000: that node belongs to shard 0")]
    [InlineData("self N2-MEMBER silent", "Ask n2:8000", "n3:8000: nobody answers")]
    [InlineData("self N2-MEMBER N3-MEMBER", "Ask n2:8000,n3:8000", "")]
    [InlineData("self n2 N3-LOST", "Ask n3:8000", "n3:8000: that node does not report")]
    [InlineData(
        "self n2 N3-MET", "Ask n3:8000", "n3:8000: that node does not report an empty data directory: member 4 of shard 5 looks for it")]
    [InlineData(
        "self n2 n3-objects", "Wait", "n3:8000: that node's data directory is empty, but the node at n7:8000 may already have data")]
    [InlineData("self n2-agreed n3-agreed", "Create", "")] // an earlier try
    [InlineData(
        "self n2 n3-taken", "Wait",
        "n3:8000: that node's data directory is empty, "
        + "but it agreed earlier that node 00000000000000000000000000000008 at n1:8000 creates shard")]
    [InlineData("self n2-agreed n3-taken", "Wait", "empty their data directories and start them again")]
    [InlineData("self n2,n2 n3,n3", "Create", "")] // a dual stack: two addresses each
    [InlineData("self n2,n2 n2,n2", "Wait", "the same node answers at this address and at n2:8000 (n3:8000/0)")]
    [InlineData("self n2 n2,n2", "Wait", "the same node answers at this address and at n2:8000 (n3:8000/0)")]
    [InlineData("self n2 self,n2", "Wait", "the same node answers at this address and at n2:8000 (n3:8000/1)")]
    [InlineData("self n2,silent n2,silent", "Wait", "nobody answers (n2:8000/1)")]
    [InlineData("self n2 n3-alone", "Wait", "started without --raft-join")]
    [InlineData("self n2 n3-for-n2", "Wait", "it waits for n2:8000 to create")]
    [InlineData("self n2 n3-for-itself", "Wait", "it waits for n3:8000 to create")]
    [InlineData("other-me n2 n3", "Wait",
        "n1:8000: this is the node's own advertised address, but another node (00000000000000000000000000000009) answers there")]
    [InlineData("self,other-me n2 n3", "Wait", "this is the node's own advertised address, but another node")]
    [InlineData("silent n2 n3", "Wait", "n1:8000: this is the node's own address, but nobody answers there")]
    [InlineData("unclear n2 n3", "Wait", "n1:8000: this is the node's own address, but nobody answers there")]
    [InlineData("self n2 self", "Wait", "n3:8000: that address is only an alias of this node")] // an old answer of DNS
    [InlineData("self n2 n2", "Wait", "n3:8000: the same node answers at this address and at n2:8000")] // the same
    [InlineData("self self,n2,n3", "Create", "")] // one name for all
    [InlineData("self n2 self,n2,n3", "Create", "")]
    [InlineData("self self", "Wait", "that address is only an alias of this node")] // the name gives only this one so far
    [InlineData("self self,n2,silent", "Wait", "nobody answers (n2:8000/2)")]
    [InlineData("self self,n2,N3-MEMBER", "Ask n2:8000/2", "")]
    public void The_first_founds_only_when_everybody_else_has_an_empty_folder_and_takes_it_for_the_first(
        string heard, string step, string words) =>
        Is(step, words, Decide(heard, "n1:8000 n2:8000 n3:8000"));

    [Theory]
    [InlineData("self n2-agreed n3-agreed", "Create", "")]
    [InlineData("self n2-agreed self,n2-agreed,n3-agreed", "Create", "")]
    [InlineData("self n2-agreed n3", "Wait", "n3:8000: that node's data directory is empty, but it has not agreed to the bootstrap yet")]
    [InlineData("self n2-agreed self,n2-agreed,n3", "Wait", "but it has not agreed to the bootstrap yet (n3:8000/2)")]
    [InlineData("self n2-agreed n3-taken", "Wait", "agreed earlier that node")]
    [InlineData("self n2-agreed silent", "Wait", "n3:8000: nobody answers")]
    [InlineData("self n2-agreed N3-MEMBER", "Ask n3:8000", "")]
    [InlineData(
        "self n2 n3", "Wait",
        "n2:8000: that node's data directory is empty, but it has not agreed to the bootstrap yet; "
        + "n3:8000: that node's data directory is empty, but it has not agreed to the bootstrap yet")]
    public void Each_node_that_was_asked_must_have_agreed_to_this_shard(string heard, string step, string words) =>
        Is(step, words, Decide(heard, "n1:8000 n2:8000 n3:8000", isConsentAsked: true));

    [Theory]
    [InlineData(
        "n2 self n3", "Wait",
        "waiting for n2:8000 (the first address in --raft-join) to create a shard, "
        + "or for a member of an existing shard to accept this node; n2:8000: "
        + "that node's data directory is empty; n3:8000: that node's data directory is empty")]
    [InlineData("silent self n3", "Wait", "n2:8000: nobody answers")]
    [InlineData("N2-MEMBER self n3", "Ask n2:8000", "")]
    [InlineData("n2 self N3-MEMBER", "Ask n3:8000", "")]
    [InlineData("n2,n3,self self n3", "Wait", "")] // a name that gives several is no node's own
    public void Only_the_first_node_of_the_list_founds(string heard, string step, string words) =>
        Is(step, words, Decide(heard, "n2:8000 n1:8000 n3:8000"));

    [Theory]
    [InlineData("n2:8000", "10.0.0.2=n2 [fd00::2]=silent", "Create")]
    [InlineData("n2:8000", "10.0.0.2=n2 10.1.0.2=silent [fd00::2]=silent", "Wait")] // the name may also lead to an old machine
    [InlineData("n2:8000", "10.0.0.2=silent [fd00::2]=silent", "Wait")]
    [InlineData("n2:8000", "10.0.0.2=n2 [fd00::2]=no-http", "Wait")]
    [InlineData("all:8000", "10.0.0.2=n2 10.0.0.3=n3 [fd00::2]=silent [fd00::3]=silent", "Create")]
    [InlineData("all:8000", "10.0.0.2=silent 10.0.0.3=silent [fd00::2]=n2 [fd00::3]=n3", "Create")]
    [InlineData("all:8000", "10.0.0.2=n2 10.0.0.3=silent [fd00::2]=n2 [fd00::3]=silent", "Wait")]
    [InlineData("all:8000", "10.0.0.2=n2 [fd00::2]=silent [fd00::3]=silent", "Wait")]
    public void A_silent_address_holds_a_bootstrap_up_unless_its_node_has_answered_elsewhere(string name, string heard, string step)
    {
        var entry = new ListedEntry(
            name, [.. heard.Split(' ').Select(one => one.Split('=')).Select(one => new ListedAnswer($"{one[0]}:8000", Heard[one[1]]))]);

        Is(step, "", new BootstrapRule(Own, Self, Shard).Decide([Entry(Own, "self"), entry.WithoutUnusedAddresses(false)], [], null));
    }

    [Fact]
    public void A_node_does_not_wait_for_the_other_interfaces_of_its_own_name() => Assert.Single(
        new ListedEntry("n2:8000", [new("10.0.0.2:8000", Heard["n2"]), new("10.1.0.2:8000", null)]).WithoutUnusedAddresses(true).Answers);

    [Fact]
    public void A_list_with_a_single_address_never_founds()
    {
        Is("Wait", "joining a shard; n2:8000: that node's data directory is empty", Decide("n2", "n2:8000"));
        Is("Wait", "joining a shard; n2:8000: nobody answers", Decide("silent", "n2:8000"));
        Is("Ask n2:8000", "joining a shard; ", Decide("N2-MEMBER", "n2:8000"));
        Is("Ask n2:8000", "joining a shard; ", Decide("unclear", "n2:8000")); // a node of an older version
        Is("Wait", "joining a shard; ", Decide("n2,n3,self", "all:8000"));
    }

    [Fact]
    public void A_former_member_or_a_node_that_a_member_looks_for_never_founds()
    {
        BootstrapDecision decision = Decide("self n2 n3", "n1:8000 n2:8000 n3:8000", veto: "this node belonged to a shard before");

        Is("Wait", "waiting to join a shard. This node does not create one: this node belonged to a shard before; ", decision);
    }

    /// <summary>Answers heard at an earlier start, and those of other nodes, can prevent a founding but do not count as consent.</summary>
    [Theory]
    [InlineData("n3", "Create", "")]
    [InlineData("silent", "Create", "")]
    [InlineData("N3-MEMBER", "Ask x:8000", "")]
    [InlineData("unclear", "Ask x:8000", "")]
    public void A_node_outside_the_list_can_only_prevent_a_founding(string heard, string step, string words)
    {
        var others = new ListedEntry("x:8000", [new ListedAnswer("x:8000", Heard[heard])]);

        Is(step, words, new BootstrapRule(Own, Self, Shard).Decide([Entry("n1:8000", "self"), Entry("n2:8000", "n2")], [others], null));
        Is(step == "Create" ? "Wait" : step, words, new BootstrapRule(Own, Self, Shard).Decide([Entry("n1:8000", "self")], [others], null));
    }

    [Fact]
    public void A_first_node_that_advertises_another_name_is_reported()
    {
        var misnamed = new ListedEntry("10.0.0.2:8000", [new ListedAnswer("10.0.0.2:8000", Empty(2, "n2:8000", "10.0.0.2:8000"))]);

        Is(
            "Wait", "it advertises the address n2:8000 (--advertise), not 10.0.0.2:8000",
            new BootstrapRule(Own, Self, Shard).Decide([misnamed, Entry("n1:8000", "self")], [], null));
    }

    /// <summary>
    /// Tries all answers that two nodes may get from each other and from a third node, with equal and different lists. Both never found a
    /// shard.
    /// </summary>
    [Fact]
    public void Two_nodes_never_found_at_once()
    {
        string[] names = ["n1:8000", "n2:8000", "n3:8000"];
        string[][] lists =
        [
            .. from a in names from b in names from c in names where a != b && b != c && a != c select new[] { a, b, c },
            .. from a in names from b in names where a != b select new[] { a, b },
        ];
        int found = 0;
        foreach (string[][] listOf in from one in lists from two in lists from three in lists select new[] { one, two, three })
        {
            int founders = Enumerable.Range(0, 3).Count(i => Founds(i, listOf));
            found += founders;
            Assert.True(founders <= 1, $"{founders} found with {string.Join(" | ", listOf.Select(list => string.Join(',', list)))}");
        }

        Assert.True(found > lists.Length, $"only {found} founded");

        bool Founds(int self, string[][] listOf) => new BootstrapRule(names[self], new NodeId((ulong)self + 1), Shard).Decide(
            [.. listOf[self].Select(name =>
                new ListedEntry(
                    name,
                    [new ListedAnswer(name, Empty((ulong)Array.IndexOf(names, name) + 1, name, listOf[Array.IndexOf(names, name)][0]))]))],
            [], null).Action == BootstrapAction.Create;
    }

    private static void Is(string step, string words, BootstrapDecision decision)
    {
        Assert.Equal(step, decision.At.Count > 0 ? $"{decision.Action} {string.Join(',', decision.At)}" : $"{decision.Action}");
        Assert.Contains(words, decision.Text, StringComparison.Ordinal);
    }

    private static BootstrapDecision Decide(string heard, string names, string? veto = null, bool isConsentAsked = false) =>
        new BootstrapRule(Own, Self, Shard).Decide(
        [.. heard.Split(' ').Zip(names.Split(' '), (said, name) => Entry(name, said))], [], veto, isConsentAsked);

    /// <summary>Creates an entry of the list. A name with several answers gets an address for each.</summary>
    private static ListedEntry Entry(string name, string said) => said == "nowhere" ? new ListedEntry(name, []) : new ListedEntry(
        name,
        [.. said.Split(',')
            .Select((one, i) => new ListedAnswer(said.Contains(',', StringComparison.Ordinal) ? $"{name}/{i}" : name, Heard[one]))]);

    private static FolderReport Empty(ulong node, string api, string? first) => new(new NodeId(node), api, true, default, first);
}
