using Gache.Commands.Scripts;
using Gache.Primitives;

namespace Gache.Redis.Transactions;

/// <summary>Counts the memory of the compiled scripts that transactions hold (P10). Any thread may use it.</summary>
/// <remarks>The node's cache may evict a script that is still held. Many transactions may hold the same one, so it counts once.</remarks>
/// <param name="budget">Gives the memory.</param>
internal sealed class HeldScripts(ByteBudget budget)
{
    private readonly Lock gate = new();
    private readonly Dictionary<Script, int> holders = [];

    /// <summary>Adds a holder of a script. Returns false if it is the first one, and the budget is used up.</summary>
    public bool TryHold(Script script)
    {
        lock (gate)
        {
            int count = holders.GetValueOrDefault(script);
            if (count == 0 && !budget.TryTake(script.Bytes)) return false;
            holders[script] = count + 1;
            return true;
        }
    }

    /// <summary>Removes a holder of a script.</summary>
    public void Release(Script script)
    {
        lock (gate)
        {
            if (--holders[script] > 0) return;
            holders.Remove(script);
            budget.Return(script.Bytes);
        }
    }
}
