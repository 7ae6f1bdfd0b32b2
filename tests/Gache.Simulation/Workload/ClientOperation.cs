using Gache.Replication.Proposals;
using Gache.Store.Commands;

namespace Gache.Simulation.Workload;

/// <summary>The kind of a client's request.</summary>
public enum OperationKind
{
    /// <summary>POST, which sets the value.</summary>
    Set,

    /// <summary>PUT, which also sets the value, by its own command.</summary>
    Put,

    /// <summary>DELETE.</summary>
    Delete,

    /// <summary>GET with linearizable consistency.</summary>
    Read,

    /// <summary>GET with <c>level=stale</c>.</summary>
    StaleRead,

    /// <summary>POST with <c>add</c>, which counts. It is used on separate keys.</summary>
    Add,
}

/// <summary>A client's knowledge about the effect of its operation.</summary>
public enum Outcome
{
    /// <summary>No answer, or one that leaves it open. The operation may take effect at any later time, or never.</summary>
    Unknown,

    /// <summary>The operation was carried out.</summary>
    Done,

    /// <summary>The operation was refused, and surely never takes effect (P11).</summary>
    NotApplied,

    /// <summary>
    /// The operation was applied in its place in the log, and its condition did not hold. The answer names the key's present revision.
    /// </summary>
    Declined,
}

/// <summary>
/// One request of one client, as the client saw it. A retry is a new operation with a new value, except for a write with an
/// Idempotency-Key.
/// </summary>
public sealed class ClientOperation
{
    /// <summary>The value of <see cref="Completed"/> until an answer has come.</summary>
    public const long Never = long.MaxValue;

    /// <summary>Stands for a value that a read returned but no client ever wrote.</summary>
    public const long ForeignValue = -1;

    /// <summary>The number of the client.</summary>
    public required int Client { get; init; }

    /// <summary>The kind of request.</summary>
    public required OperationKind Kind { get; init; }

    /// <summary>The key of the request.</summary>
    public required string Key { get; init; }

    /// <summary>The condition of a write; null for none.</summary>
    public Condition? Condition { get; init; }

    /// <summary>The time to live that a set or put gives the key; zero for ever.</summary>
    public TimeSpan Ttl { get; init; }

    /// <summary>
    /// How long a conditional write, or a read that names <see cref="Known"/>, waits for its condition; zero for not at all.
    /// </summary>
    public TimeSpan Wait { get; init; }

    /// <summary>
    /// For a read that waits, the revision that it waits to differ from. For a stale read, the revision that the replica must have reached.
    /// 0 for none.
    /// </summary>
    public ulong Known { get; init; }

    /// <summary>The time of the request, by the fastest clock.</summary>
    public TimeSpan InvokedAt { get; init; }

    /// <summary>The time of the answer, by the fastest clock.</summary>
    public TimeSpan CompletedAt { get; set; }

    /// <summary>
    /// The Idempotency-Key of a keyed write; null for none. The write and all its repeats are one operation, which may take effect once.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>All answers that a keyed write and its repeats got.</summary>
    public List<WriteAnswer> Answers { get; } = [];

    /// <summary>
    /// True if an attempt of a keyed write may have taken effect. The refusal of a later attempt then says nothing about the write.
    /// </summary>
    public bool IsInDoubt { get; set; }

    /// <summary>The number that an addition adds, and the limit of the sum.</summary>
    public CounterTerms Counter { get; init; }

    /// <summary>
    /// The number of the value. For a set or put, it is the value to write, which is unique in the history. For a read, it is the value
    /// found, and for an addition the sum.
    /// </summary>
    public long Value { get; set; }

    /// <summary>The position of the request in the history.</summary>
    public required long Invoked { get; init; }

    /// <summary>The position in the history at which the request was last sent. A keyed write is repeated unchanged.</summary>
    public long LastAsked { get; set; }

    /// <summary>The position of the answer in the history.</summary>
    public long Completed { get; set; } = Never;

    /// <summary>The client's knowledge about the effect.</summary>
    public Outcome Outcome { get; set; }

    /// <summary>True if a read found the key, if the key existed before a write, or if it exists after a declined write.</summary>
    public bool IsFound { get; set; }

    /// <summary>The revision in the answer. For a declined write, it is the key's present revision.</summary>
    public ulong Revision { get; set; }

    /// <summary>The node that was asked, and the text of its refusal; for the trace.</summary>
    public string Remark { get; set; } = "";

    /// <summary>True for set, put, delete and add.</summary>
    public bool IsWrite => Kind is OperationKind.Set or OperationKind.Put or OperationKind.Delete or OperationKind.Add;

    /// <summary>True for set and put.</summary>
    public bool WritesValue => Kind is OperationKind.Set or OperationKind.Put;

    /// <inheritdoc/>
    public override string ToString()
    {
        string what = $"{Kind} {Key}";
        if (WritesValue) what += $"=v{Value}";
        else if (Kind == OperationKind.Add) what += $"+{Counter.Delta}, at most {Counter.Max}";
        what += Condition switch
        {
            { MustExist: true } => " if it exists",
            { MustNotExist: true } => " if it does not exist",
            { AnyOf: { } revisions } => $" if revision {string.Join('/', revisions.ToArray())}",
            _ => "",
        };
        if (Ttl > TimeSpan.Zero) what += $" for {Ttl.TotalSeconds:F1} s";
        if (Known != 0) what += Kind == OperationKind.StaleRead ? $" not before {Known}" : $" unless revision {Known}";
        if (Wait > TimeSpan.Zero) what += $", waits {Wait.TotalSeconds:F1} s";
        if (IdempotencyKey is not null) what += $" as {IdempotencyKey}";
        string end = Completed == Never ? "…" : $"{Completed}";
        string result = Outcome switch
        {
            Outcome.Unknown => "unknown",
            Outcome.NotApplied => "not-applied",
            Outcome.Declined => IsFound ? $"declined, revision {Revision}" : "declined, not there",
            _ when Kind == OperationKind.Add => $"sum {Value}, revision {Revision}, {(IsFound ? "existed" : "new")}",
            _ when IsWrite => $"done, revision {Revision}, {(IsFound ? "existed" : "new")}",
            _ => IsFound ? $"found v{Value}, revision {Revision}" : "not found",
        };
        return $"[{Invoked}–{end}] client {Client}: {what}: {result}{(Remark.Length > 0 ? $" ({Remark})" : "")}";
    }
}
