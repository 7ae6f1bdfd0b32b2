using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Replication.Space;

/// <summary>Limits the answers that are kept for repeated writes, and warns before they reach the limit. Owned by the step.</summary>
internal sealed class AnswerSpace(StepState state)
{
    private const int SmallAnswerBytes = 96;
    private const int WarnPercent = 70;
    private const int CalmPercent = 60; // lower, so that a count near the threshold does not make the alarm flap

    private const string Remedy = "To reduce the number of records, run gache cluster upgrade, "
        + "then switch busy clients to Gache.Client 0.2 or to numbered Idempotency-Keys. "
        + "Or let these clients write without an Idempotency-Key. If the store is nearly full, raise --max-memory";

    private readonly KeyValueStore store = state.Store;
    private readonly long most = state.Options.MaxIdempotencyRecords;
    private AlarmCode? raised;

    /// <summary>The number of kept answers at the last <see cref="Look"/>.</summary>
    public long Count { get; private set; }

    /// <summary>The limit at the last <see cref="Look"/>.</summary>
    public long Limit { get; private set; } = state.Options.MaxIdempotencyRecords;

    /// <summary>The warning for operators, or null.</summary>
    public Alarm? Alarm => raised is { } code ? new Alarm(code, Describe(code)) : null;

    private long MeanAnswerBytes => Math.Max(SmallAnswerBytes, store.IdempotencyBytes / Math.Max(1, store.IdempotencyCount));

    /// <summary>Returns true if the answer to a keyed write can be kept.</summary>
    /// <param name="command">The write.</param>
    /// <param name="proposed">The number of keyed writes that are proposed and not applied yet.</param>
    /// <param name="storeBytes">The memory of the store that counts against its limit.</param>
    /// <param name="historyBytes">The same for the history.</param>
    /// <param name="boundBytes">That limit.</param>
    public bool Admits(byte[] command, int proposed, long storeBytes, long historyBytes, long boundBytes)
    {
        long excess = store.IdempotencyCount + proposed - LimitAt(storeBytes + historyBytes, boundBytes);

        // An application may keep as much as is still free. So one takes at most half, and any number of them leave a rest for others.
        if (Command.ScopeOf(command) is { IsApplication: true } owner && store.AnswersOf(owner) is var own)
            excess += proposed + Math.Max(own.Count, own.Bytes / MeanAnswerBytes);

        return excess < 0
            || (excess < Math.Min(most / 8, boundBytes / 32 / SmallAnswerBytes) && Command.TakesLock(command))
            || (excess < Math.Min(most / 16, boundBytes / 64 / MeanAnswerBytes) && store.Releases(command))
            || store.Remembers(command);
    }

    /// <summary>Raises or ends the warning. Called every half second.</summary>
    public void Look(long usedBytes, long boundBytes)
    {
        (Count, Limit) = (store.IdempotencyCount, LimitAt(usedBytes, boundBytes));
        AlarmCode? before = raised;
        int fullPercent = before == AlarmCode.IdempotencyFull ? 99 : 100;
        raised = Count * 100 >= Limit * fullPercent ? AlarmCode.IdempotencyFull
            : Count * 100 >= Limit * (before is null ? WarnPercent : CalmPercent) ? AlarmCode.IdempotencyLow
            : null;
    }

    /// <summary>Returns the limit. Answers leave the last sixteenth of the memory to locks and other writes, unless they are few.</summary>
    private long LimitAt(long usedBytes, long boundBytes)
    {
        long sixteenth = boundBytes / 16;
        long freeBytes = Math.Max(boundBytes - sixteenth - usedBytes, sixteenth - store.IdempotencyBytes);
        return Math.Clamp(store.IdempotencyCount + (freeBytes / MeanAnswerBytes), 1, most);
    }

    private string Describe(AlarmCode code) =>
        $"the shard keeps {Count} idempotency records for writes with an Idempotency-Key, and its limit is {Limit}. "
        + (code == AlarmCode.IdempotencyFull ? "Such writes are refused" : "At the limit, such writes are refused")
        + $" until older records expire. Locks still work. {Remedy}";
}
