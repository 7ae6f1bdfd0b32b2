using System.Collections.Concurrent;
using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Replication.Requests;

namespace Gache.Replication.Membership;

/// <summary>Takes requests of nodes and operators that concern the members: to join, to remove a member, to hand leadership over, to use what all members know. Any thread asks, and
/// the step answers.</summary>
internal sealed class MemberRequests(StepState state, MemberKeeper members, LeadershipTransfer transfer, LevelSwitch levels)
{
    private readonly ConcurrentQueue<(JoinRequest Request, TaskCompletionSource<JoinAnswer> Answer)> joins = new();
    private readonly ConcurrentQueue<Wish> wishes = new();
    private readonly ConcurrentQueue<TaskCompletionSource<LevelAnswer>> upgrades = new();

    /// <summary>Queues a request to join. Wake the step after this call.</summary>
    public Task<JoinAnswer> Join(JoinRequest request)
    {
        var answer = new TaskCompletionSource<JoinAnswer>(TaskCreationOptions.RunContinuationsAsynchronously);
        joins.Enqueue((request, answer));
        return answer.Task;
    }

    /// <summary>Queues an operator's wish to remove a member. Wake the step after this call.</summary>
    public Task<MemberAnswer> Remove(NodeId node, NodeId successor) =>
        Queue(answer => members.Removal.Begin(node, successor, answer, state.NowTick));

    /// <summary>Queues an operator's wish to hand leadership to a member. Wake the step after this call.</summary>
    public Task<MemberAnswer> Transfer(NodeId node) => Queue(answer => transfer.Begin(node, answer));

    /// <summary>Queues an operator's wish to hold repairs. Wake the step after this call.</summary>
    public Task<MemberAnswer> HoldRepairs(TimeSpan time) => Queue(answer => members.Changes.HoldRepairs(time, answer));

    /// <summary>Queues an operator's wish to state the size. Wake the step after this call.</summary>
    public Task<MemberAnswer> StateSize(int voters) => Queue(answer => members.Changes.StateSize(voters, answer));

    /// <summary>Queues an operator's wish to raise the feature level. Wake the step after this call.</summary>
    public Task<LevelAnswer> Upgrade()
    {
        var answer = new TaskCompletionSource<LevelAnswer>(TaskCreationOptions.RunContinuationsAsynchronously);
        upgrades.Enqueue(answer);
        return answer.Task;
    }

    /// <summary>Starts or refuses everything that was asked. Called in the step.</summary>
    public void TakeAll()
    {
        while (joins.TryDequeue(out (JoinRequest Request, TaskCompletionSource<JoinAnswer> Answer) join))
        {
            if (state.IsStopping) join.Answer.SetResult(new JoinAnswer(Refusals.ShuttingDown, JoinRefusal.None, Refusals.ShuttingDown.Detail));
            else if (!state.IsLeader)
            {
                if (!state.Core.IsLeaderHeard) members.Peers.HearOfMove(join.Request);
                join.Answer.SetResult(new JoinAnswer(Refusals.NotLeading(state), JoinRefusal.None, "only the leader accepts new members"));
            }
            else if (members.Own.NotServing is { } why) join.Answer.SetResult(new JoinAnswer(why, JoinRefusal.None, why.Detail));
            else if (IsOfOtherSlots(join.Request)) join.Answer.SetResult(new JoinAnswer(null, JoinRefusal.WrongShard, OtherSlots(join.Request)));
            else members.Joins.Begin(join.Request, join.Answer, state.NowTick);
        }

        while (wishes.TryDequeue(out Wish? wish))
        {
            if (state.IsStopping) wish.Answer.SetResult(MemberAnswer.Not(Refusals.ShuttingDown));
            else if (!state.IsLeader) wish.Answer.SetResult(MemberAnswer.Not(Refusals.NotLeading(state)));
            else wish.Begin(wish.Answer);
        }

        while (upgrades.TryDequeue(out TaskCompletionSource<LevelAnswer>? upgrade))
        {
            if (state.IsStopping) upgrade.SetResult(LevelAnswer.Not(Refusals.ShuttingDown));
            else if (!state.IsLeader) upgrade.SetResult(LevelAnswer.Not(Refusals.NotLeading(state)));
            else levels.RaiseToLatest(upgrade);
        }
    }

    /// <summary>Refuses everything that was asked, because the replica has ended.</summary>
    public void RefuseAll()
    {
        transfer.End(MemberAnswer.Not(Refusals.ShuttingDown));
        while (wishes.TryDequeue(out Wish? wish)) wish.Answer.SetResult(MemberAnswer.Not(Refusals.ShuttingDown));
        while (upgrades.TryDequeue(out TaskCompletionSource<LevelAnswer>? upgrade)) upgrade.SetResult(LevelAnswer.Not(Refusals.ShuttingDown));
        while (joins.TryDequeue(out (JoinRequest Request, TaskCompletionSource<JoinAnswer> Answer) join))
            join.Answer.SetResult(new JoinAnswer(Refusals.ShuttingDown, JoinRefusal.None, Refusals.ShuttingDown.Detail));
    }

    private Task<MemberAnswer> Queue(Action<TaskCompletionSource<MemberAnswer>> begin)
    {
        var answer = new TaskCompletionSource<MemberAnswer>(TaskCreationOptions.RunContinuationsAsynchronously);
        wishes.Enqueue(new Wish(begin, answer));
        return answer.Task;
    }

    /// <summary>Returns true if the joiner was sent here by mistake: its folder is empty, and it was started for slots that this shard does not have.
    /// One shared slot is enough, because slots may have moved since the command was typed. A shard without slots takes any node.</summary>
    private bool IsOfOtherSlots(JoinRequest request) =>
        request is { Slots: { Count: > 0 } wanted, Shard.IsNone: true } && !state.IsLoading && state.Store.ServedSlots() is { Count: > 0 } served && !served.Overlaps(wanted);

    private string OtherSlots(JoinRequest request) =>
        $"shard {state.Identity.Shard} has slots {state.Store.ServedSlots()}, but the joining node was started "
        + $"with --cluster-slot {request.Slots}. Set --raft-join to the address of a node in the right shard";

    private sealed record Wish(Action<TaskCompletionSource<MemberAnswer>> Begin, TaskCompletionSource<MemberAnswer> Answer);
}
