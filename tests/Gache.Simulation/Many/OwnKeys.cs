using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Transactions;

namespace Gache.Simulation.Many;

/// <summary>The state of a key that only one client writes.</summary>
/// <param name="Value">The key's value.</param>
/// <param name="Revision">The key's revision.</param>
/// <param name="Due">The earliest time at which the key may expire, by the fastest clock; zero for never.</param>
internal readonly record struct OwnKey(string Value, ulong Revision, TimeSpan Due);

/// <summary>
/// The keys of a client that sends one request at a time. Nobody else writes them, so every answer is known in advance, except for when a
/// key expires.
/// </summary>
/// <remarks>
/// This is a simple model of the store, written without the store's code. It keeps every state that the answers so far allow.
/// </remarks>
internal sealed class OwnKeys
{
    private List<ImmutableSortedDictionary<string, OwnKey>> possible =
        [ImmutableSortedDictionary<string, OwnKey>.Empty.WithComparers(StringComparer.Ordinal)];

    /// <summary>Returns the key's revision in one possible state; 0 if the key is not there.</summary>
    public ulong RevisionOf(string key) => possible[0].TryGetValue(key, out OwnKey present) ? present.Revision : 0;

    /// <summary>Records that all keys were deleted.</summary>
    public void Clear() => possible = [possible[0].Clear()];

    /// <summary>Records the answer to a write on one key.</summary>
    /// <returns>False if that answer is impossible.</returns>
    public bool Explains(
        CommandKind kind, string key, string value, WriteOptions options, WriteAnswer answer, TimeSpan askedAt, TimeSpan now) =>
        Narrow(now, before => After(before, kind, key, value, options, answer, askedAt));

    /// <summary>Records the answer to a transaction.</summary>
    /// <returns>False if that answer is impossible.</returns>
    public bool Explains(TxnCommand txn, WriteAnswer answer, TimeSpan askedAt, TimeSpan now) =>
        Narrow(now, before => After(before, txn, answer, askedAt));

    /// <inheritdoc/>
    public override string ToString() => string.Join(" or ", possible.Select(Describe));

    private static string Describe(ImmutableSortedDictionary<string, OwnKey> state) => $"[{string.Join(", ", state)}]";

    private bool Narrow(TimeSpan now, Func<ImmutableSortedDictionary<string, OwnKey>, ImmutableSortedDictionary<string, OwnKey>?> after)
    {
        List<ImmutableSortedDictionary<string, OwnKey>> next =
            [.. possible.SelectMany(state => WithoutExpired(state, now))
                .Select(after)
                .OfType<ImmutableSortedDictionary<string, OwnKey>>()
                .DistinctBy(Describe)];
        if (next.Count > 0) possible = next;
        return next.Count > 0;
    }

    /// <summary>Returns all states in which each key that may have expired is either still there or gone.</summary>
    private static IEnumerable<ImmutableSortedDictionary<string, OwnKey>> WithoutExpired(
        ImmutableSortedDictionary<string, OwnKey> state, TimeSpan now)
    {
        IEnumerable<ImmutableSortedDictionary<string, OwnKey>> all = [state];
        foreach ((string key, OwnKey held) in state)
        {
            if (held.Due > TimeSpan.Zero && held.Due <= now) all = [.. all, .. all.Select(one => one.Remove(key))];
        }

        return all;
    }

    private static ImmutableSortedDictionary<string, OwnKey>? After(
        ImmutableSortedDictionary<string, OwnKey> state, CommandKind kind, string key, string value, WriteOptions options,
        WriteAnswer answer, TimeSpan askedAt)
    {
        bool exists = state.TryGetValue(key, out OwnKey present);
        (ApplyStatus Status, ulong Revision, bool Existed) told = (answer.Status, answer.Revision, answer.Existed);
        if (!Holds(options.Condition, exists, present.Revision))
            return told == (ApplyStatus.ConditionFailed, present.Revision, exists) ? state : null;
        TimeSpan due = DueOf(options.TtlMilliseconds, options.KeepsTtl, present, askedAt);
        if (kind == CommandKind.Touch)
        {
            if (!exists) return told == (ApplyStatus.KeyNotFound, 0ul, false) ? state : null;
            return told == (ApplyStatus.Done, present.Revision, true) ? state.SetItem(key, present with { Due = due }) : null;
        }

        if (kind == CommandKind.Add)
        {
            ApplyStatus status = Add(options.Counter!.Value, exists, present, out long sum);
            if (status != ApplyStatus.Done) return told == (status, present.Revision, exists) ? state : null;
            if (answer.Number != sum) return null;
            (value, due) = (sum.ToString(CultureInfo.InvariantCulture), exists ? present.Due : due);
        }

        if (answer.Status != ApplyStatus.Done || answer.Existed != exists) return null;
        if (kind == CommandKind.Delete && !exists) return state;
        if (answer.Revision <= present.Revision) return null;
        return kind == CommandKind.Delete ? state.Remove(key) : state.SetItem(key, new OwnKey(value, answer.Revision, due));
    }

    private static ImmutableSortedDictionary<string, OwnKey>? After(ImmutableSortedDictionary<string, OwnKey> state, TxnCommand txn,
    WriteAnswer answer, TimeSpan askedAt)
    {
        bool succeeds = txn.Compare.All(one => state.TryGetValue(Text(one.Key), out OwnKey present) ? one.Revision is { } revision
            ? revision == present.Revision : one.Exists : one is { Revision: null, Exists: false });
        IReadOnlyList<TxnOperation> branch = succeeds ? txn.Then : txn.Else;
        TxnAnswer? told = answer.Status == ApplyStatus.Done ? TxnAnswer.Parse(answer.Body) : null;
        if (answer.Status == ApplyStatus.Done && (told is null || told.Succeeded != succeeds || told.Results.Count != branch.Count))
            return null;
        ImmutableSortedDictionary<string, OwnKey> before = state;
        for (int i = 0; i < branch.Count; i++)
        {
            TxnOperation one = branch[i];
            string key = Text(one.Key);
            bool exists = state.TryGetValue(key, out OwnKey present);
            long sum = 0;
            ApplyStatus status = one.Kind == TxnOperationKind.Add ? Add(one.Counter, exists, present, out sum) : ApplyStatus.Done;
            if (status != ApplyStatus.Done) return (answer.Status, answer.Existed, answer.Number) == (status, succeeds, i) ? before : null;

            // A failed transaction reports no revisions. Any will do up to the operation that fails.
            TxnResult result = told?.Results[i]
                ?? new TxnResult(
                    one.Kind, exists, one.Kind is TxnOperationKind.Get or TxnOperationKind.Touch ? present.Revision : present.Revision + 1,
                    sum, Encoding.ASCII.GetBytes(present.Value ?? ""));
            if (result.Kind != one.Kind || result.Existed != exists || result.Number != sum) return null;
            TimeSpan due = DueOf(one.TtlMilliseconds, one.KeepsTtl, present, askedAt);
            switch (one.Kind)
            {
                case TxnOperationKind.Get when result.Revision != present.Revision || Text(result.Value) != (present.Value ?? ""):
                    return null;
                case TxnOperationKind.Touch when result.Revision != present.Revision:
                    return null;
                case TxnOperationKind.Touch when exists:
                    state = state.SetItem(key, present with { Due = due });
                    break;
                case TxnOperationKind.Get or TxnOperationKind.Touch:
                case TxnOperationKind.Delete when !exists:
                    break;
                case var _ when result.Revision <= present.Revision:
                    return null;
                case TxnOperationKind.Delete:
                    state = state.Remove(key);
                    break;
                case TxnOperationKind.Add:
                    state = state.SetItem(
                        key, new OwnKey(sum.ToString(CultureInfo.InvariantCulture), result.Revision, exists ? present.Due : due));
                    break;
                default:
                    state = state.SetItem(key, new OwnKey(Text(one.Value), result.Revision, due));
                    break;
            }
        }

        return told is null ? null : state;
    }

    private static TimeSpan DueOf(ulong ttlMilliseconds, bool keepsTtl, OwnKey present, TimeSpan askedAt) =>
        ttlMilliseconds > 0 ? askedAt + TimeSpan.FromMilliseconds(ttlMilliseconds) : keepsTtl ? present.Due : TimeSpan.Zero;

    private static bool Holds(Condition? condition, bool exists, ulong revision) => condition is null
        || ((exists || (!condition.MustExist && condition.AnyOf is null))
            && !(exists && condition.MustNotExist)
            && !(exists && condition.AnyOf is { } wanted && !wanted.ToArray().Contains(revision))
            && !(exists && condition.NoneOf is { } unwanted && unwanted.ToArray().Contains(revision)));

    private static ApplyStatus Add(CounterTerms terms, bool exists, OwnKey present, out long sum)
    {
        long number = 0;
        sum = 0;
        if (exists && !long.TryParse(present.Value, CultureInfo.InvariantCulture, out number)) return ApplyStatus.NotANumber;
        if (number + terms.Delta < terms.Min || number + terms.Delta > terms.Max) return ApplyStatus.OutOfRange;
        sum = number + terms.Delta;
        return ApplyStatus.Done;
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.ASCII.GetString(bytes.Span);
}
