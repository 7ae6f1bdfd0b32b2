using Gache.Cluster.Slots;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;

namespace Gache.Node.Batches;

/// <summary>Executes operations at a shard's leader: at a peer, or on this node if that is null. Returns a result for each.</summary>
internal delegate Task<ShardResult[]> RunAtLeader(IShard own, ClusterPeer? peer, IReadOnlyList<ShardOperation> operations, CancellationToken gone);

/// <summary>Carries out the lines of a batch at the leaders of their slots. Each leader gets one call a round, and the lines of one key keep their order.</summary>
/// <param name="runAtLeader">Carries out operations at one leader.</param>
/// <param name="router">Finds the leaders.</param>
/// <param name="followsLeader">True if lines are also sent to the leader of a shard without a cluster port. HTTP clients need not that: they are
/// redirected there.</param>
internal sealed class BatchRun(RunAtLeader runAtLeader, Router router, bool followsLeader = false)
{
    private static readonly Declined NoLeader = new(ProblemTable.NoLeader, "no leader was found in time");

    /// <summary>Carries out lines. Each line has its result when this returns, unless the caller ends it earlier.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="lines">The lines.</param>
    /// <param name="mayGoOn">Returns false if no further line may begin: the client has gone or was told that its command's outcome is unknown, or the caller holds as
    /// many results as it may. An old write that began later could overwrite what the client has written since. Lines that have not begun then have no result.</param>
    /// <param name="waitsForLeaders">False if lines whose shard has no leader are refused at once.</param>
    /// <param name="gone">Cancelled when the client has gone. Then a running group of lines ends, too.</param>
    public async Task RunAsync(
        IShard own, IReadOnlyList<ShardOperation> lines, Func<bool>? mayGoOn = null, bool waitsForLeaders = true,
        CancellationToken gone = default)
    {
        ShardOperation[] all = [.. lines.Where(line => !line.IsDone)];
        List<ShardOperation> open = [.. all];
        int inRound = 0; // the first open lines
        Declined? why = null; // the last try has ended no line
        while (open.Count > 0)
        {
            long began = router.Time.GetTimestamp();
            Attempt<bool> first = await TryRoundAsync(false).ConfigureAwait(false);
            bool goesOn = first.WantsRetry // no leader has taken a line
                ? await router.Loop.RunAsync<bool>(TryRoundAsync, CancellationToken.None, (first, began), isLimited: !followsLeader)
                    .ConfigureAwait(false)
                : first.Result;
            if (!goesOn) return;
            if (why is not null)
            {
                for (int i = 0; i < inRound; i++) open[i].Fail(why);
                await ShardOperation.AuthorizeAsync(all).ConfigureAwait(false);
                if (inRound == open.Count) return;
                (why, waitsForLeaders) = (null, false); // the lines for other shards must not wait once for each line of this one
            }

            if (mayGoOn?.Invoke() is false) return;
        }

        // The result is false if the batch has ended before the round.
        async ValueTask<Attempt<bool>> TryRoundAsync(bool _)
        {
            if (why is not null && mayGoOn?.Invoke() is false)
            {
                for (int i = 0; i < inRound; i++) open[i].WaitsBecause = why;
                return new(false);
            }

            await ShardOperation.AuthorizeAsync(open).ConfigureAwait(false);
            open.RemoveAll(line => line.IsDone);
            if (open.Count == 0) return new(false);
            var groups = Group(own, open, waitsForLeaders, out inRound, out why);
            var running = new List<Task<(Declined?, bool)>>(groups.Count);
            foreach ((NodeId _, var group) in groups) running.Add(RunAsync(own, group.Peer, group.Lines, gone));
            bool hasNewTimeout = false;
            foreach (Task<(Declined?, bool)> one in running)
            {
                (Declined? refused, bool isRenewed) = await one.ConfigureAwait(false);
                (why, hasNewTimeout) = (why ?? refused, hasNewTimeout || isRenewed);
            }

            await ShardOperation.AuthorizeAsync(all).ConfigureAwait(false); // also what was read in earlier rounds
            if (open.Exists(static line => line is { IsDone: false, LacksMemory: true })) return new(false);
            why = open.RemoveAll(line => line.IsDone) > 0 ? null : why ?? NoLeader;
            return new(true, WantsRetry: why is not null && waitsForLeaders, MadeProgress: hasNewTimeout);
        }
    }

    /// <summary>Groups lines by the leaders of their slots. All lines of one slot, and so of one key, go to the same leader in one round.</summary>
    private Dictionary<NodeId, (ClusterPeer? Peer, List<ShardOperation> Lines)> Group(
        IShard own, List<ShardOperation> open, bool waitsForLeaders, out int inRound, out Declined? nowhere)
    {
        (inRound, nowhere) = (0, null);
        var round = default(Round);
        var basis = router.Basis(own);
        var bySlot = new Dictionary<int, SlotLeader>();
        var groups = new Dictionary<NodeId, (ClusterPeer? Peer, List<ShardOperation> Lines)>();
        foreach (ShardOperation line in open)
        {
            if (!bySlot.TryGetValue(line.Slot, out SlotLeader place)) bySlot.Add(line.Slot, place = router.Find(own, line.Slot));
            if (line.KeepsOrderInShard && !round.TryAdd(line, place)) break;
            inRound++;
            if (place.Nowhere is { } why)
            {
                if (why.Problem == ProblemTable.SlotsUnassigned) line.Fail(why);
                else nowhere = why;
                continue;
            }

            if (!waitsForLeaders && place.Peer is null && basis.Role != ReplicaRole.Leader) continue; // the replica would wait for one
            NodeId at = place.Peer?.Node ?? default;
            if (!groups.TryGetValue(at, out (ClusterPeer? Peer, List<ShardOperation> Lines) group)) groups.Add(at, group = (place.Peer, []));
            group.Lines.Add(line);
        }

        // If a leader has changed meanwhile, the lines of one shard may be in different groups, and would lose their order (P14).
        if (open[0].KeepsOrderInShard && basis != router.Basis(own) && bySlot.Any(one => !IsSame(one.Value, router.Find(own, one.Key))))
            groups.Clear();

        return groups;

        static bool IsSame(SlotLeader a, SlotLeader b) => a.Peer?.Node == b.Peer?.Node && (a.Nowhere is null) == (b.Nowhere is null);
    }

    /// <summary>Sends one leader its lines.</summary>
    /// <returns>The result of <see cref="Settle"/>, and whether the wait for a leader starts again.</returns>
    private async Task<(Declined?, bool)> RunAsync(IShard own, ClusterPeer? peer, List<ShardOperation> lines, CancellationToken gone)
    {
        lines.ForEach(static line => line.BeginTry());
        ShardResult[] ends = await runAtLeader(own, peer, lines, gone).ConfigureAwait(false);
        bool mayGoElsewhere = followsLeader || peer is not null || router.Cluster is not null;
        return (Settle(lines, ends, mayGoElsewhere), Array.Exists(ends, static end => end.HasNewTimeout));
    }

    /// <summary>Ends lines with their results. Those that another node may carry out, or that wait for their turn, stay open.</summary>
    /// <param name="lines">The lines that a leader was asked for, in their order.</param>
    /// <param name="ends">Their results.</param>
    /// <param name="mayGoElsewhere">True if another node can be asked.</param>
    /// <returns>The reason why some lines are still open; null if none is, or if they only wait for their turn.</returns>
    public static Declined? Settle(IReadOnlyList<ShardOperation> lines, ReadOnlySpan<ShardResult> ends, bool mayGoElsewhere)
    {
        Declined? refused = null;
        int firstRefused = 0; // only such a line can be overtaken
        while (firstRefused < lines.Count && ends[firstRefused].Answer.Refusal is null) firstRefused++;

        // Go backwards from the last line. A refused line may be tried again only if no line that must follow it was, or may have been,
        // carried out. A slot that this shard does not serve has no order with the other slots here.
        HashSet<ReadOnlyMemory<byte>>? keys = null;
        HashSet<int>? slots = null;
        for (int i = lines.Count - 1; i >= 0; i--)
        {
            ref readonly ShardResult end = ref ends[i];
            bool isOvertaken = !lines[i].KeepsOrderInShard ? keys?.Contains(lines[i].Key) is true
                : end.Answer.Refusal is { Code: RefusalCode.NotServed } ? slots?.Contains(lines[i].Slot) is true
                : slots is not null;
            bool isAskedAgain = end.Kind == ShardResultKind.Deferred || (mayGoElsewhere && end.MayGoElsewhere && !isOvertaken);
            if (isAskedAgain)
            {
                if (end.Answer.Refusal is { } why) refused = Declined.Of(why);
                continue;
            }

            lines[i].End(end);
            bool surelyNot = end.Answer.Refusal is { } told && ProblemTable.Of(told.Code).Outcome == Outcomes.NotApplied;
            if (surelyNot || i <= firstRefused) continue;
            if (lines[i].KeepsOrderInShard) (slots ??= []).Add(lines[i].Slot);
            else (keys ??= new(ByteKeys.Instance)).Add(lines[i].Key);
        }

        return refused;
    }

    /// <summary>
    /// Decides which lines of a connection may run at once (P14). One leader keeps the order of all its lines. Lines for several leaders
    /// must all read, all write or all publish, and each must stay in its shard.
    /// </summary>
    private struct Round
    {
        private ShardOperation? first;
        private (NodeId Node, bool IsNowhere) firstPlace;
        private bool hasSeveralPlaces;
        private bool isMixed;

        public bool TryAdd(ShardOperation line, SlotLeader leader)
        {
            (NodeId, bool) place = (leader.Peer?.Node ?? default, leader.Nowhere is not null);
            if (first is null) (first, firstPlace) = (line, place);
            hasSeveralPlaces |= place != firstPlace;
            isMixed |= line.Call is { Publishes: true } != first.Call is { Publishes: true }; // a subscriber may read earlier writes
            isMixed |= line is { Call.IsOnOneSlot: false, IsPart: false } or { Call.IsTransaction: true };
            isMixed |= line.IsRead != first.IsRead && !Planted.IsInFlow(PlantedFault.ReadsBesideWrites);
            return !(hasSeveralPlaces && isMixed);
        }
    }
}
