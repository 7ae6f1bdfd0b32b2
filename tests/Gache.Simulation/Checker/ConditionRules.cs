using Gache.Simulation.Workload;
using Gache.Store.Commands;

namespace Gache.Simulation.Checker;

/// <summary>
/// Checks the answers to conditional writes against their own conditions. <see cref="LinearizationSearch"/> checks whether the answers are
/// right.
/// </summary>
public static class ConditionRules
{
    /// <summary>Returns the first violation; null if there is none.</summary>
    public static Violation? Check(IEnumerable<ClientOperation> history)
    {
        foreach (ClientOperation operation in history)
        {
            if (operation.Kind == OperationKind.Add) continue; // additions are declined because of their limit, which CounterRules checks
            if (operation.Condition is not Condition condition)
            {
                if (operation.Outcome == Outcome.Declined) return new("a write without a condition was declined", $"{operation}");
                continue;
            }

            if (operation.Outcome == Outcome.Declined && condition.Holds(operation.IsFound, operation.Revision))
                return new("a condition failed that holds", $"{operation}");
            if (operation.Outcome == Outcome.Done && NeedsExists(condition) is bool exists && exists != operation.IsFound)
                return new("a write was carried out against its condition", $"{operation}");
        }

        return null;
    }

    /// <summary>Returns whether the condition needs the key to exist (true) or not to exist (false); null if it needs neither.</summary>
    internal static bool? NeedsExists(Condition? condition) => condition switch
    {
        { MustNotExist: true } => false,
        { MustExist: true } or { AnyOf: not null } => true,
        _ => null,
    };
}
