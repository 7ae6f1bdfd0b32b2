using Gache.Simulation.Workload;

namespace Gache.Simulation.Checker;

/// <summary>
/// Checks the answers to requests that waited against their own waits. <see cref="LinearizationSearch"/> checks whether the answers are
/// right.
/// </summary>
public static class WaitRules
{
    /// <summary>Returns the first violation; null if there is none.</summary>
    public static Violation? Check(IEnumerable<ClientOperation> history)
    {
        foreach (IGrouping<string, ClientOperation> key in history.GroupBy(operation => operation.Key))
        {
            foreach (ClientOperation operation in key)
            {
                if (operation.Outcome is not (Outcome.Done or Outcome.Declined)) continue;
                if (IsUnmet(operation) && operation.CompletedAt - operation.InvokedAt < operation.Wait)
                    return new(
                        "a wait was over before its time",
                        $"{operation}: after {(operation.CompletedAt - operation.InvokedAt).TotalSeconds:F3} s");
                if (operation is { Kind: OperationKind.StaleRead, Known: not 0 } && !HasReached(operation, key))
                    return new("a read saw a state before the revision that it named", $"{operation}");
            }
        }

        return null;
    }

    /// <summary>Returns true if the operation waited and its condition never held.</summary>
    private static bool IsUnmet(ClientOperation operation) => operation.Wait > TimeSpan.Zero
        && (operation.Outcome == Outcome.Declined
            || (operation is { Kind: OperationKind.Read, IsFound: true } && operation.Revision == operation.Known));

    /// <summary>
    /// Returns true if a stale read saw the revision that it named, or a later one. It may also find no key, if something may have removed
    /// the key.
    /// </summary>
    private static bool HasReached(ClientOperation read, IEnumerable<ClientOperation> ofKey) => read.IsFound
        ? read.Revision >= read.Known
        : ofKey.Any(other => other.Invoked < read.Completed && other.Outcome is Outcome.Done or Outcome.Unknown
            && (other.Kind == OperationKind.Delete || other.Ttl > TimeSpan.Zero)
            && (other.Revision == 0 || other.Revision >= read.Known || other.Ttl > TimeSpan.Zero));
}
