using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Slots;
using Gache.Cluster.Tests.Founding;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Recovery;
using Gache.Replication.Proposals;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Cluster.Tests.Slots;

/// <summary>A node recovers a lost shard from an old folder, and asks the others who has which slots.</summary>
public sealed class SlotClaimsTests : ICalls, IDisposable
{
    private static readonly ShardId Lost = new(70);
    private static readonly ShardId Own = new(60);
    private static readonly ShardId Silent = new(80);

    private readonly LoneReplica leader = new(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(0, 9)).Encode(), shard: Own);
    private readonly NodeView other = View(Own, NodeRole.Leader, revisions: 0);
    private NodeView[] remembered = [];
    private Func<byte[], CallResult> answer = static said => new CallResult(CallOutcome.Answered, said, "");
    private bool hasGivenWay;
    private int calls;

    /// <summary>The owner is down, and gossip does not know it any more. Without this answer the recovered shard would serve its old copy.</summary>
    [Fact]
    public async Task A_node_tells_of_a_shard_that_only_it_remembers()
    {
        remembered = [View(Silent, NodeRole.Follower, revisions: 7, new SlotRange(20, 29, 6)), View(Lost, NodeRole.Follower, revisions: 3, new SlotRange(20, 39, 5))];
        RecoverySight sight = await AskAsync();
        Assert.Equal(((Silent, 6ul), (Lost, 5ul), (Own, 1ul), default), (sight.OwnerOf(20), sight.OwnerOf(30), sight.OwnerOf(0), sight.OwnerOf(50)));
        Assert.Equal(8 * RecoveryRaise.RevisionsASecond, sight.Revision);
    }

    /// <summary>The lost shard may have received the slot, and its source still has it. Gossip does not show that yet.</summary>
    [Fact]
    public async Task A_source_that_still_has_a_slot_counts_more_than_the_word_of_others_about_the_lost_shard()
    {
        remembered = [View(Lost, NodeRole.Follower, revisions: 0, new SlotRange(0, 9, 2))];
        Assert.Equal((Own, 1ul), (await AskAsync()).OwnerOf(0));
    }

    /// <summary>A third shard passed slot 1 on to the lost shard. Nobody will send it again, so it would have no owner.</summary>
    [Fact]
    public async Task A_copy_that_was_handed_to_a_third_shard_counts_less_than_a_later_claim_of_the_lost_shard()
    {
        var third = new ShardId(90);
        foreach ((int slot, ShardId target) in new[] { (0, Lost), (1, third), (2, third) })
        {
            leader.Apply(new SlotsCommand(CommandKind.Leave, target, false, SlotSet.Of(slot, slot)).Encode());
            leader.Apply(new SlotCommand(CommandKind.Hand, slot, 1, target).Encode());
        }

        remembered = [View(third, NodeRole.Leader, revisions: 0), View(Lost, NodeRole.Leader, revisions: 0, new SlotRange(0, 1, 3))];
        RecoverySight sight = await AskAsync();
        Assert.Equal(((Own, 1ul), (Lost, 3ul), (Own, 1ul)), (sight.OwnerOf(0), sight.OwnerOf(1), sight.OwnerOf(2)));
    }

    /// <summary>The lost shard's last message may arrive after its recovery. It must not make another shard the owner of a slot that the recovered one serves.</summary>
    [Fact]
    public async Task A_leader_drops_what_the_lost_shard_was_sending()
    {
        var import = new SlotCommand(CommandKind.BeginImport, 40, 2, Lost, Stream: 1);
        leader.Apply(import.Encode());
        leader.Apply(new SlotCommand(CommandKind.BeginImport, 41, 2, Silent, Stream: 1).Encode());
        Assert.Equal(default, (await AskAsync()).OwnerOf(40));
        Task<WriteAnswer> late = leader.Replica.WriteAsync((import with { Kind = CommandKind.TakeOver }).Encode()).AsTask();
        leader.Work();
        Assert.Equal((RefusalCode.Outdated, SlotPhase.Cleaning, SlotPhase.Importing), ((await late).Refusal?.Code, leader.Replica.SlotPhaseOf(40), leader.Replica.SlotPhaseOf(41)));
    }

    /// <summary>Its slots belong to the shard that continues. Its own log still names it as the owner, at a high epoch.</summary>
    [Fact]
    public async Task A_shard_that_has_given_way_claims_nothing()
    {
        hasGivenWay = true;
        Assert.Equal(default, (await AskAsync()).OwnerOf(0));
        Assert.Equal(1, calls);
    }

    [Fact]
    public async Task A_leader_that_does_not_answer_is_asked_again()
    {
        answer = said => calls < 3 ? new CallResult(CallOutcome.Unknown, default, "no answer") : new CallResult(CallOutcome.Answered, said, "");
        Assert.Equal((Own, 1ul), (await AskAsync()).OwnerOf(0));
    }

    /// <summary>An earlier version does not know the question.</summary>
    [Fact]
    public async Task A_leader_that_refuses_the_question_is_not_asked_again()
    {
        answer = static _ => new CallResult(CallOutcome.Refused, default, "this node does not know calls of kind 19");
        Assert.Equal(default, (await AskAsync()).OwnerOf(0));
        Assert.Equal(1, calls);
    }

    [Fact]
    public void Nonsense_is_no_answer()
    {
        byte[] said = new ClaimsAnswer(5, Own, [new SlotRange(0, 9, 1)], [(Silent, [new SlotRange(3, 4, 8)])]).Encode();
        Assert.NotNull(ClaimsAnswer.TryDecode(said));
        Assert.Null(ClaimsAnswer.TryDecode(said.AsSpan(..^1)));
        Assert.Null(ClaimsAnswer.TryDecode([]));
        Assert.Null(ClaimsAnswer.TryDecode(Enumerable.Repeat((byte)255, 40).ToArray()));
    }

    public void Dispose() => leader.Dispose();

    void ICalls.Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
    {
        calls++;
        byte[]? said = null;
        _ = new SlotClaims(() => leader.Replica, () => hasGivenWay, static () => { }, this, () => Known([other, .. remembered]), "b:2").AnswerAsync(body, answered => said = answered.ToArray());
        for (int i = 0; said is null && i < 1_000; i++)
        {
            leader.Replica.Tick();
            leader.Work();
        }

        done(answer(said!));
    }

    private Task<RecoverySight> AskAsync() => new SlotClaims(static () => null, static () => false, static () => { }, this, () => Known([other]), "a:2").AskAsync(Lost, TimeProvider.System, CancellationToken.None);

    private static (GossipView View, IReadOnlyDictionary<int, (ShardId Shard, ulong Epoch)> Learnt) Known(NodeView[] nodes) =>
        (new GossipView(1, default, nodes), new Dictionary<int, (ShardId, ulong)>());

    private static NodeView View(ShardId shard, NodeRole role, ulong revisions, params SlotRange[] slots) => new(
        new NodeRecord { Node = new NodeId(shard.Value), Shard = shard, Role = role, Term = 1, ApiAddress = "b:1", ClusterAddress = "b:2", Slots = slots, Revisions = revisions }, null, role == NodeRole.Leader, default);
}
