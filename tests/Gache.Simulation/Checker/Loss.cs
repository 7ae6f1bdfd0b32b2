using Gache.Simulation.Workload;
using Gache.Store.Commands;

namespace Gache.Simulation.Checker;

/// <summary>
/// A loss of data because a shard lost its majority for good. From then on its keys have the values of the folder that was left.
/// </summary>
/// <param name="At">The position in the history.</param>
/// <param name="Keys">The value that was kept for each key that may have lost writes; null if the key is gone.</param>
public sealed record Loss(long At, IReadOnlyDictionary<string, KeptValue?> Keys);

/// <summary>A key's value after a loss.</summary>
/// <param name="Value">The number of the value; for a counter, the sum.</param>
/// <param name="Revision">The key's revision.</param>
public readonly record struct KeptValue(long Value, ulong Revision);

/// <summary>
/// Divides a history at each loss of data. Each key has a separate history before and after a loss, and each must be correct by itself.
/// </summary>
internal static class Losses
{
    private const int Nobody = -1;

    /// <summary>Gives the operations after each loss to a key of another name, which begins with the value that was kept.</summary>
    /// <returns>The unchanged history if nothing was lost.</returns>
    public static IReadOnlyList<ClientOperation> Divide(IReadOnlyList<ClientOperation> history, IReadOnlyList<Loss> losses)
    {
        if (losses.Count == 0) return history;
        Dictionary<long, ClientOperation> writers = Writers(history);
        var divided = new List<ClientOperation>(history.Count);
        foreach (IGrouping<string, ClientOperation> key in history.GroupBy(o => o.Key))
        {
            Loss[] own = [.. losses.Where(loss => loss.Keys.ContainsKey(key.Key))];
            for (int life = 0; life <= own.Length; life++)
            {
                Loss? begin = life == 0 ? null : own[life - 1];
                KeptValue? kept = begin?.Keys[key.Key];
                string name = life == 0 ? key.Key : $"{key.Key} after loss {life}";
                ulong told = begin is null ? 0 : key.Where(o => o.Invoked < begin.At).Select(o => o.Revision).DefaultIfEmpty().Max();
                if (kept is { } value) divided.Add(First(name, begin!.At, value, writers.GetValueOrDefault(value.Value)));
                foreach (ClientOperation operation in key)
                {
                    if (begin is not null && ShowsEarlierLife(operation, begin.At, kept, writers)) continue;
                    if (Within(
                        operation, name, begin?.At ?? 0, life < own.Length ? own[life].At : ClientOperation.Never, kept, told) is { } part)
                    {
                        divided.Add(part);
                    }
                }
            }
        }

        return divided;
    }

    /// <summary>
    /// Checks that each kept value was really written, and that no revision comes again that a client was told before. A revision may guard
    /// a lock, or mark where a watch continues.
    /// </summary>
    public static Violation? Check(IReadOnlyList<ClientOperation> history, IReadOnlyList<Loss> losses)
    {
        if (losses.Count == 0) return null;
        Dictionary<long, ClientOperation> writers = Writers(history);
        foreach (Loss loss in losses)
        {
            foreach (IGrouping<string, ClientOperation> key in history.Where(o => o.IsWrite && loss.Keys.ContainsKey(o.Key))
                .GroupBy(o => o.Key))
            {
                bool isCounter = key.First().Kind == OperationKind.Add;
                if (!isCounter && loss.Keys[key.Key] is { } kept && writers.GetValueOrDefault(kept.Value)?.Key != key.Key)
                    return new(
                        "a value was kept that nobody wrote", $"{key.Key} has v{kept.Value} of revision {kept.Revision} after a loss");
                ClientOperation? last = key.Where(o => o.Outcome == Outcome.Done && o.Completed < loss.At).MaxBy(o => o.Revision);
                ClientOperation? again = key.FirstOrDefault(o => o.Outcome == Outcome.Done
                    && o.Invoked > loss.At
                    && o.Revision <= last?.Revision
                    && (o.Kind != OperationKind.Delete || o.IsFound));
                if (again is not null) return new("a revision came again after a loss", $"{again} after {last}");
            }
        }

        return null;
    }

    /// <summary>
    /// Returns true for a stale read that shows a write from before the loss. Another shard may have had the slot at that time, and one of
    /// its members may not have heard since then that the slot moved.
    /// </summary>
    private static bool ShowsEarlierLife(ClientOperation read, long loss, KeptValue? kept, Dictionary<long, ClientOperation> writers) =>
        read is { Kind: OperationKind.StaleRead, IsFound: true } && read.Value != kept?.Value
        && writers.TryGetValue(read.Value, out ClientOperation? writer) && writer.Key == read.Key && writer.Invoked < loss;

    private static Dictionary<long, ClientOperation> Writers(IReadOnlyList<ClientOperation> history) =>
        history.Where(o => o.WritesValue).ToDictionary(o => o.Value);

    /// <summary>Returns an operation as part of a key's history between two losses; null if it has no meaning there.</summary>
    private static ClientOperation? Within(ClientOperation operation, string name, long from, long to, KeptValue? kept, ulong told)
    {
        if (operation.Invoked > to || (operation.WritesValue && kept?.Value == operation.Value)) return null;
        bool isBegun = operation.Invoked >= from;
        if (isBegun && (operation.Completed < to || to == ClientOperation.Never))
        {
            // A revision that the client knew before the loss may be that of a lost write.
            return from == 0
                ? operation
                : Copy(operation, name, operation.Invoked, operation.Outcome, operation.Known <= told ? 0 : operation.Known);
        }

        // The request was pending when the data was lost, or was repeated since then. Nobody knows whether its effect was kept. If it was
        // answered later, it may have arrived after the loss.
        bool isAnsweredLater = operation.Outcome == Outcome.Done && operation.Completed > from;
        return operation.IsWrite && (isBegun || isAnsweredLater || operation.LastAsked > from)
            ? Copy(operation, name, Math.Max(operation.Invoked, from), Outcome.Unknown, 0)
            : null;
    }

    private static ClientOperation First(string name, long at, KeptValue kept, ClientOperation? writer) => new()
    {
        Client = Nobody, Kind = writer?.Kind ?? OperationKind.Add, Key = name, Invoked = at, Completed = at, Outcome = Outcome.Done,
        Value = kept.Value, Revision = kept.Revision,
        Ttl = writer?.Ttl ?? TimeSpan.Zero, InvokedAt = writer?.InvokedAt ?? TimeSpan.Zero,
        CompletedAt = writer?.CompletedAt ?? TimeSpan.Zero,
        Counter = new CounterTerms(kept.Value), Remark = "what was kept",
    };

    private static ClientOperation Copy(ClientOperation operation, string name, long invoked, Outcome outcome, ulong known) => new()
    {
        Client = operation.Client, Kind = operation.Kind, Key = name, Condition = operation.Condition, Ttl = operation.Ttl,
        Wait = operation.Wait, Known = known,
        InvokedAt = operation.InvokedAt, CompletedAt = operation.CompletedAt, IdempotencyKey = operation.IdempotencyKey,
        Counter = operation.Counter, Value = operation.Value,
        Invoked = invoked, Completed = outcome == Outcome.Unknown ? ClientOperation.Never : operation.Completed, Outcome = outcome,
        IsFound = operation.IsFound, Revision = outcome == Outcome.Unknown ? 0 : operation.Revision, Remark = operation.Remark,
    };
}
