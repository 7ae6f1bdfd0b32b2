using Gache.Primitives;
using Gache.Simulation.Checker;
using Gache.Store.Commands;

namespace Gache.Simulation.Workload;

/// <summary>All requests of the clients with their answers, in the order in which they happened.</summary>
public sealed class History
{
    private readonly List<ClientOperation> operations = [];
    private readonly List<Loss> losses = [];
    private long place;
    private long lastValue;

    /// <summary>
    /// Returns at least the time that the fastest clock of all machines has counted. No key with a time to live may disappear before this
    /// clock allows it.
    /// </summary>
    public Func<TimeSpan> FastestClock { get; init; } = static () => TimeSpan.Zero;

    /// <summary>The operations in the order of their requests.</summary>
    public IReadOnlyList<ClientOperation> Operations => operations;

    /// <summary>The losses of data that nobody could prevent.</summary>
    public IReadOnlyList<Loss> Losses => losses;

    /// <summary>The number of operations that were carried out or declined.</summary>
    public int DoneCount { get; private set; }

    /// <summary>Starts an operation. A set or put gets a unique value.</summary>
    public ClientOperation Invoke(
        int client, OperationKind kind, string key, Condition? condition = null, CounterTerms counter = default,
        string? idempotencyKey = null, TimeSpan ttl = default,
        TimeSpan wait = default, ulong known = 0)
    {
        var operation = new ClientOperation
        {
            Client = client, Kind = kind, Key = key, Invoked = place++, Condition = condition, Counter = counter,
            IdempotencyKey = idempotencyKey,
            Ttl = ttl, Wait = wait, Known = known, InvokedAt = FastestClock(),
        };
        if (operation.WritesValue) operation.Value = ++lastValue;
        operations.Add(operation);
        return operation;
    }

    /// <summary>Notes that an operation is sent, for the first time or again.</summary>
    public void Ask(ClientOperation operation) => operation.LastAsked = place;

    /// <summary>Records a loss of data. From here on each of these keys has the value that was kept, or none.</summary>
    public void Lose(IReadOnlyDictionary<string, KeptValue?> keys)
    {
        losses.Add(new Loss(place++, keys));

        // Stored answers for repeats may be lost too. Answers from before the loss are compared with one another, but not with later ones.
        foreach (ClientOperation operation in operations.Where(o => keys.ContainsKey(o.Key) && o.Answers.Distinct().Count() == 1))
            operation.Answers.Clear();
    }

    /// <summary>Records that a write was carried out.</summary>
    public void Complete(ClientOperation operation, ulong revision, bool existed, long sum = 0)
    {
        End(operation, Outcome.Done);
        if (operation.Kind == OperationKind.Add) operation.Value = sum;
        operation.Revision = revision;
        operation.IsFound = existed;
    }

    /// <summary>Records that a write's condition did not hold.</summary>
    public void Decline(ClientOperation operation, ulong revision, bool exists)
    {
        End(operation, Outcome.Declined);
        operation.Revision = revision;
        operation.IsFound = exists;
        DoneCount++;
    }

    /// <summary>Records that a read was carried out.</summary>
    public void CompleteRead(ClientOperation operation, bool isFound, long value, ulong revision)
    {
        End(operation, Outcome.Done);
        operation.IsFound = isFound;
        if (!isFound) return;
        operation.Value = value;
        operation.Revision = revision;
    }

    /// <summary>Records that an operation was refused. None of its effects may ever be seen.</summary>
    public void Refuse(ClientOperation operation) => End(operation, Outcome.NotApplied);

    /// <summary>Records that the client gave up, lost its connection, or was told that the outcome is unknown.</summary>
    public void GiveUp(ClientOperation operation) => End(operation, Outcome.Unknown);

    private void End(ClientOperation operation, Outcome outcome)
    {
        Invariant.Holds(operation.Completed == ClientOperation.Never, "an operation was completed twice");
        operation.Completed = place++;
        operation.CompletedAt = FastestClock();
        operation.Outcome = outcome;
        if (outcome == Outcome.Done) DoneCount++;
    }
}
