using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Simulation.Clock;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Simulation.Workload;

/// <summary>
/// One client. It sends a request, waits for the answer or gives up, follows a redirect, pauses, and starts again. Each attempt is a
/// separate operation in the history, so that a false refusal is found by its value. Only a keyed write with an unknown outcome is repeated
/// unchanged, and stays one operation.
/// </summary>
public sealed class SimulatedClient
{
    private static readonly TimeSpan LeastWay = TimeSpan.FromMicroseconds(50);
    private static readonly TimeSpan MostWay = TimeSpan.FromMicroseconds(500);
    private static readonly TimeSpan LeastTtl = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MostRetryWait = TimeSpan.FromMilliseconds(300);

    private readonly int number;
    private readonly EventScheduler scheduler;
    private readonly SeededRandom random;
    private readonly WorkloadOptions options;
    private readonly Func<IReadOnlyList<IEndpoint>> endpoints;
    private readonly History history;

    // By tag: the API address of the node that last answered as leader, or was named as leader.
    private readonly Dictionary<string, string?> leaders = [];
    private readonly Dictionary<string, ulong> revisions = []; // by key: the last revision seen
    private readonly Dictionary<string, long> sums = []; // by counter: the last sum seen
    private int keyedWrites;
    private bool isStopped;

    /// <summary>Creates a client that starts after a first pause.</summary>
    public SimulatedClient(
        int number, EventScheduler scheduler, SeededRandom random, WorkloadOptions options, Func<IReadOnlyList<IEndpoint>> endpoints,
        History history)
    {
        this.number = number;
        this.scheduler = scheduler;
        this.random = random;
        this.options = options;
        this.endpoints = endpoints;
        this.history = history;
        Think();
    }

    /// <summary>Called with everything that a trace should show; null without a trace.</summary>
    public Action<string>? Trace { get; set; }

    /// <summary>True while the client is waiting for an answer.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>Sends no new requests from now on. The answer to a pending one still counts.</summary>
    public void Stop() => isStopped = true;

    private void Think() => scheduler.After(random.Between(TimeSpan.Zero, options.MostThinking), () =>
    {
        if (isStopped) return;
        OperationKind kind = DrawKind();
        Ask(
            kind, kind == OperationKind.Add ? options.CounterOf(random.Next(options.Counters)) : options.KeyOf(random.Next(options.Keys)),
            options.MostAttempts);
    });

    private OperationKind DrawKind()
    {
        int at = random.Next(options.Mix.Sum());
        int kind = 0;
        while (at >= options.Mix[kind]) at -= options.Mix[kind++];
        return (OperationKind)kind;
    }

    private void Ask(OperationKind kind, string key, int attempts)
    {
        string? idempotencyKey = IsWrite(kind) && random.Chance(options.Keyed) ? NextIdempotencyKey() : null;
        Condition? condition = kind != OperationKind.Add && IsWrite(kind) && random.Chance(options.Conditional) ? DrawCondition(key) : null;
        ulong known = DrawKnown(kind, key);
        TimeSpan wait = (condition is not null && random.Chance(options.Waiting)) || (kind == OperationKind.Read && known != 0)
            ? random.Between(LeastTtl, options.LongestWait)
            : default;
        ClientOperation operation = kind == OperationKind.Add
            ? history.Invoke(number, kind, key, counter: DrawTerms(key), idempotencyKey: idempotencyKey)
            : history.Invoke(
                number, kind, key, condition, idempotencyKey: idempotencyKey, wait: wait, known: known,
                ttl: kind is OperationKind.Set or OperationKind.Put && random.Chance(options.Expiring)
                    ? random.Between(LeastTtl, options.LongestTtl)
                    : default);
        Begin(new Attempt(operation, idempotencyKey is null ? attempts : options.MostKeyedAttempts, IsRepeat: false));
    }

    /// <summary>Returns a new key. Every second client numbers its keys, and so releases its earlier answers.</summary>
    private string NextIdempotencyKey() =>
        number % 2 == 0 ? $"{number}-{++keyedWrites}" : $"gache:{number:x20}:{++keyedWrites}:{keyedWrites}";

    private void Begin(Attempt attempt)
    {
        ClientOperation operation = attempt.Operation;
        IEndpoint endpoint = Choose(operation.Kind, operation.Key);
        if (!attempt.IsRepeat) operation.Remark = endpoint.ApiAddress;
        IsWaiting = true;
        history.Ask(operation);
        SimulatedProcess? process = endpoint.Process;
        if (process is not { IsAlive: true })
        {
            scheduler.After(random.Between(LeastWay, MostWay), () => Refused(attempt, null, "connection refused"));
            return;
        }

        // The connection breaks when the process dies. No answer can come then, and the request may or may not have been carried out.
        var gone = new CancellationTokenSource();
        Action hangUp = () =>
        {
            Lost(attempt, "no answer");
            process.After(random.Between(LeastWay, MostWay), gone.Cancel);
        };
        SimulatedEvent patience = scheduler.After(options.Patience, hangUp);
        Action broken = () => scheduler.After(random.Between(LeastWay, MostWay), hangUp);
        process.Killed += broken;
        process.After(random.Between(LeastWay, MostWay), () => _ = CarryOutAsync(
            endpoint, process, attempt,
            () =>
            {
                process.Killed -= broken;
                EventScheduler.Cancel(patience);
            },
            gone.Token));
    }

    private Condition DrawCondition(string key)
    {
        if (random.Chance(0.6) && revisions.TryGetValue(key, out ulong revision)) return new Condition { AnyOf = new[] { revision } };
        return random.Chance(0.8) ? new Condition { MustNotExist = true } : new Condition { MustExist = true };
    }

    /// <summary>Draws the revision that a read waits to differ from, or that a stale read must have reached; 0 for none.</summary>
    private ulong DrawKnown(OperationKind kind, string key) => kind switch
    {
        OperationKind.Read when random.Chance(options.Waiting) => revisions.GetValueOrDefault(key),
        OperationKind.StaleRead when random.Chance(options.NotBefore) => revisions.GetValueOrDefault(key),
        _ => 0,
    };

    /// <summary>
    /// Draws the number that is added. There are so many possible numbers that the sum of a few tells which ones they were.
    /// </summary>
    private CounterTerms DrawTerms(string key)
    {
        long delta = 1 + (long)(random.NextUInt64() >> 24);
        return random.Chance(0.2) ? new CounterTerms(delta, Max: sums.GetValueOrDefault(key) + 2 * delta) : new CounterTerms(delta);
    }

    private static bool IsWrite(OperationKind kind) =>
        kind is OperationKind.Set or OperationKind.Put or OperationKind.Delete or OperationKind.Add;

    private IEndpoint Choose(OperationKind kind, string key)
    {
        IReadOnlyList<IEndpoint> all = endpoints();
        if (kind != OperationKind.StaleRead && leaders.GetValueOrDefault(TagOf(key)) is { } leader && random.Chance(options.AsksLeader))
        {
            foreach (IEndpoint endpoint in all)
            {
                if (endpoint.ApiAddress == leader) return endpoint;
            }
        }

        return random.Pick(all);
    }

    private async Task CarryOutAsync(IEndpoint endpoint, SimulatedProcess process, Attempt attempt, Action answered, CancellationToken gone)
    {
        ClientOperation operation = attempt.Operation;
        Action answer;
        Refusal? refusal;
        try
        {
            if (operation.IsWrite)
            {
                byte[] value = operation.WritesValue ? ValueCodec.Encode(operation.Value) : [];
                WriteAnswer write = await endpoint.WriteAsync(operation, value, gone).ConfigureAwait(false);
                refusal = write.Refusal;
                answer = () => Complete(attempt, write);
            }
            else
            {
                using ReadAnswer read = await endpoint.ReadAsync(operation, gone).ConfigureAwait(false);
                refusal = read.Refusal;
                long value = read is { Refusal: null, IsFound: true } ? ValueCodec.Decode(read.Value.Span) : 0;
                (bool isFound, ulong revision) = (read.IsFound, read.Revision);
                answer = () =>
                {
                    history.CompleteRead(operation, isFound, value, revision);
                    if (isFound) revisions[operation.Key] = revision;
                };
            }
        }
#pragma warning disable CA1031 // whatever it is, it is the node's failure and goes to the world
        catch (Exception exception)
#pragma warning restore CA1031
        {
            endpoint.Failed(exception);
            return;
        }

        if (!process.IsAlive) return; // the process died while it answered
        if (refusal is not null && !IsUnknown(refusal.Code) && !operation.IsInDoubt && !attempt.IsRepeat) endpoint.Refused(operation);
        answered();
        bool isLost = random.Chance(operation.IdempotencyKey is null ? options.LostAnswers : options.LostKeyedAnswers);
        scheduler.After(random.Between(LeastWay, MostWay), () =>
        {
            if (isLost) Lost(attempt, null);
            else if (refusal is null) Answered(attempt, endpoint, answer);
            else if (IsUnknown(refusal.Code)) Lost(attempt, refusal.Detail);
            else Refused(attempt, refusal.LeaderApi, refusal.Detail);
        });
    }

    private void Complete(Attempt attempt, WriteAnswer write)
    {
        ClientOperation operation = attempt.Operation;
        if (operation.IdempotencyKey is not null) operation.Answers.Add(write);
        if (attempt.IsRepeat) return;
        bool isDone = write.Status == ApplyStatus.Done;
        if (isDone) history.Complete(operation, write.Revision, write.Existed, write.Number);
        else history.Decline(operation, write.Revision, write.Existed);
        if (operation.Kind == OperationKind.Add)
        {
            if (isDone) sums[operation.Key] = write.Number;
        }
        else if (isDone ? operation.WritesValue : write.Existed) revisions[operation.Key] = write.Revision;
    }

    private void Answered(Attempt attempt, IEndpoint endpoint, Action answer)
    {
        if (!TryEnd(attempt, null)) return;
        ClientOperation operation = attempt.Operation;
        if (operation.Kind != OperationKind.StaleRead) leaders[TagOf(operation.Key)] = endpoint.ApiAddress;
        answer();
        Tell(attempt);
        if (operation.IdempotencyKey is null || attempt.IsRepeat || isStopped || !random.Chance(options.NeedlessRepeats)) Think();
        else scheduler.After(random.Between(TimeSpan.Zero, options.LatestRepeat), () => Begin(new Attempt(operation, 1, IsRepeat: true)));
    }

    /// <summary>Handles a refusal. This attempt surely had no effect, but that says nothing about earlier ones.</summary>
    private void Refused(Attempt attempt, string? leader, string remark)
    {
        if (!TryEnd(attempt, remark)) return;
        ClientOperation operation = attempt.Operation;
        leaders[TagOf(operation.Key)] = leader;
        if (operation.IsInDoubt || attempt.IsRepeat)
        {
            Repeat(attempt);
            return;
        }

        history.Refuse(operation);
        Tell(attempt);
        if (attempt.Left > 1 && !isStopped)
            scheduler.After(RetryWait(operation), () => Ask(operation.Kind, operation.Key, attempt.Left - 1));
        else Think();
    }

    private void Lost(Attempt attempt, string? remark)
    {
        if (!TryEnd(attempt, remark)) return;
        attempt.Operation.IsInDoubt = true;
        Repeat(attempt);
    }

    /// <summary>Sends a keyed write again, unchanged. Gives up if the write has no key, or was tried often enough.</summary>
    private void Repeat(Attempt attempt)
    {
        ClientOperation operation = attempt.Operation;
        if (operation.IdempotencyKey is not null && attempt.Left > 1 && !isStopped)
        {
            scheduler.After(RetryWait(operation), () => Begin(new Attempt(operation, attempt.Left - 1, attempt.IsRepeat)));
            return;
        }

        if (!attempt.IsRepeat) history.GiveUp(operation);
        Tell(attempt);
        Think();
    }

    private TimeSpan RetryWait(ClientOperation operation) =>
        leaders.GetValueOrDefault(TagOf(operation.Key)) is null ? random.Between(TimeSpan.Zero, MostRetryWait) : TimeSpan.Zero;

    private bool TryEnd(Attempt attempt, string? remark)
    {
        if (attempt.IsOver) return false; // the client gave up before the answer came
        attempt.IsOver = true;
        if (remark is not null && !attempt.IsRepeat) attempt.Operation.Remark += $": {remark}";
        IsWaiting = false;
        return true;
    }

    private void Tell(Attempt attempt) => Trace?.Invoke(attempt.IsRepeat ? $"repeats {attempt.Operation}" : attempt.Operation.ToString());

    private sealed record Attempt(ClientOperation Operation, int Left, bool IsRepeat)
    {
        public bool IsOver { get; set; }
    }

    private string TagOf(string key) => options.Tags == 0 ? "" : key[..(key.IndexOf('}', StringComparison.Ordinal) + 1)];

    // These two refusals are answered with 504, because the write may have been applied. After any other refusal it surely was not (P11).
    private static bool IsUnknown(RefusalCode code) => code is RefusalCode.Timeout or RefusalCode.LeadershipLost;
}
