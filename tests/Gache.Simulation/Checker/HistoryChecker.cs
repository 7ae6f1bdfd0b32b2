using Gache.Simulation.Workload;

namespace Gache.Simulation.Checker;

/// <summary>Checks a history of clients against the contract: what was acknowledged, refused and read.</summary>
/// <remarks>
/// The direct rules come first, because they name the fault in words. The search for an order comes last and finds the rest. In one shard
/// all revisions come from one counter. With several shards, only the revisions of the same key are compared.
/// </remarks>
public static class HistoryChecker
{
    /// <summary>Returns the first violation; null if a correct cluster can give this history.</summary>
    /// <param name="history">The requests of the clients, with their answers.</param>
    /// <param name="isOneShard">True if all keys were always in one shard.</param>
    /// <param name="losses">The losses of data that nobody could prevent.</param>
    public static Violation? Check(IReadOnlyList<ClientOperation> history, bool isOneShard = true, IReadOnlyList<Loss>? losses = null)
    {
        if (losses is { Count: > 0 })
        {
            if (Losses.Check(history, losses) is Violation lost) return lost;
            history = Losses.Divide(history, losses);
        }

        if (ConditionRules.Check(history) is Violation condition) return condition;
        if (WaitRules.Check(history) is Violation wait) return wait;
        if (KeyedRules.Check(history) is Violation keyed) return keyed;
        var keys = new List<KeyHistory>();
        foreach (IGrouping<string, ClientOperation> group in history.GroupBy(o => o.Key))
        {
            if (group.First().Kind == OperationKind.Add)
            {
                if (CounterRules.Check([.. group]) is Violation counted) return counted;
                continue;
            }

            if (KeyHistory.From(group, out KeyHistory key) is Violation seen) return seen;
            keys.Add(key);
        }

        if (RevisionRules.Check(keys, isOneShard) is Violation revision) return revision;
        foreach (KeyHistory key in keys)
        {
            if (LinearizationSearch.Check(key) is Violation order) return order;
        }

        return null;
    }
}
