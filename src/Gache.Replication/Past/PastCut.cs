using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Store.Commands;
using Gache.Store.Time;

namespace Gache.Replication.Past;

/// <summary>Finds the place of a moment in a log. It needs only the heads of the commands, and no store.</summary>
internal sealed class PastCut(ShardId shard, PastStart start, PastMoment moment)
{
    /// <summary>A moment must have each entry that is so much older. That is a second, less the calendar's error.</summary>
    public const ulong PromisedMilliseconds = 900;

    private StoreCalendar calendar = start.Calendar;
    private ulong time = start.StoreTime;
    private ulong lastIncluded = start.Index;
    private (ulong Date, ulong StoreTime)? cut;
    private ulong lastEarly; // the last entry behind the cut that the moment must have; 0 if there is none

    /// <summary>True if a clock may have shown the moment before the start, too. The moment is then refused.</summary>
    public bool MayBeBeforeStart { get; set; }

    /// <summary>True once an entry after the moment was seen.</summary>
    public bool IsFound => cut is not null;

    /// <summary>Returns the refusal of a time that has come twice, with the places to choose from.</summary>
    public static PastRefusedException Ambiguous(string places) =>
        new(PastFault.Ambiguous, $"a leader's clock was set back, so this time is ambiguous. Give a log position instead: {places}");

    /// <summary>Takes the next entry. Returns true if the state at the moment has it.</summary>
    public bool Includes(in Entry entry)
    {
        (StoreCalendar calendarBefore, ulong timeBefore) = (calendar, time);
        if (entry.Kind == EntryKind.Command)
        {
            calendar = calendar.After(entry.Payload.Span, time);
            time = Math.Max(time, Command.TimeOf(entry.Payload.Span));
        }

        ulong date = calendar.DateOf(time);
        if (cut is null && moment.Includes(entry.Index, date))
        {
            lastIncluded = entry.Index;
            return true;
        }

        // A clock that was days behind leaps over the moment when it is corrected. It may have shown the moment before it went back.
        if (cut is null && start.Calendar.Setbacks > 0)
            MayBeBeforeStart |= date > calendarBefore.DateOf(time) + StoreCalendar.MostRepeatedMilliseconds;

        cut ??= moment.IsIndex ? (date, time) : (moment.Value, Math.Min(time, TimeOfMoment(calendarBefore, timeBefore)));
        bool mayChangeKeys = entry.Kind == EntryKind.Command && (CommandKind)entry.Payload.Span[0] != CommandKind.Calendar;
        if (!moment.IsIndex && mayChangeKeys && date + PromisedMilliseconds <= moment.Value) lastEarly = entry.Index;
        return false;
    }

    /// <summary>Returns the date and the store time of the moment. For a date, call this only after the last entry of the log.</summary>
    /// <exception cref="PastRefusedException">No place in the log keeps the promise, because a clock went back.</exception>
    public (ulong Date, ulong StoreTime) Finish()
    {
        if (moment.IsIndex) return cut ?? (calendar.DateOf(time), time);
        bool cameTwice = lastEarly != 0 || MayBeBeforeStart || start.Calendar.RepeatedUntil > moment.Value;
        if (!cameTwice) return cut ?? (moment.Value, TimeOfMoment(calendar, time));
        string places = lastEarly == 0
            ? $"{PastMoment.NamePlace(shard, lastIncluded)} for the last occurrence of that time"
            : $"{PastMoment.NamePlace(shard, lastIncluded)} for the first occurrence of that time, "
                + $"or {PastMoment.NamePlace(shard, lastEarly)} for the last";
        throw Ambiguous(places);
    }

    /// <summary>Times to live go on while no entry comes.</summary>
    private ulong TimeOfMoment(StoreCalendar last, ulong lastTime) =>
        lastTime + (moment.Value - PastMoment.MarginMilliseconds - last.DateOf(lastTime));
}
