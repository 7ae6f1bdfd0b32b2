using Gache.Replication.Proposals;
using Gache.Simulation.Workload;
using Gache.Store;

namespace Gache.Simulation.Checker;

/// <summary>
/// Checks that a repeat of a keyed write gets the first answer. <see cref="LinearizationSearch"/> checks that the write took effect once,
/// because it is one operation.
/// </summary>
public static class KeyedRules
{
    /// <summary>Returns the first violation; null if there is none.</summary>
    public static Violation? Check(IEnumerable<ClientOperation> history)
    {
        foreach (ClientOperation operation in history)
        {
            foreach (WriteAnswer answer in operation.Answers)
            {
                if (answer.Status == ApplyStatus.IdempotencyKeyReused) return new("a keyed write was taken for another", $"{operation}");
                if (answer != operation.Answers[0])
                    return new("a repeat got another answer", $"{operation}: {operation.Answers[0]}, then {answer}");
            }
        }

        return null;
    }
}
