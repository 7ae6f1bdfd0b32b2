namespace Gache.Store.WriteLimits;

/// <summary>The one rule by which each <see cref="Limit"/> refuses a write. DESIGN.md explains it.</summary>
/// <remarks>Its steps are in 25ths of the reserve. With a reserve of a quarter, a step is one percent of the limit.</remarks>
internal static class GrowthRule
{
    /// <summary>A move may add this much beside its own growth, such as a lock or an event.</summary>
    public const int BytesBesideMove = 1_024;

    private const int AllSteps = 25;
    private const int OverdraftSteps = 4;
    private const int OverdraftDivisor = 64;

    /// <summary>Returns the size above which a group is big: a quarter of what is left.</summary>
    public static long BigBytesAt(in Limit limit) =>
        Math.Clamp(limit.MaxBytes + limit.ReserveBytes - limit.UsedBytes, 0, limit.MaxBytes / 4) / 4;

    /// <summary>Decides about a write that grows by so many bytes.</summary>
    public static Admission Decide(in Limit limit, in WriteCost cost, long growthBytes, bool addsToBigGroup)
    {
        long after = limit.UsedBytes + growthBytes;
        if (growthBytes <= 0 || after <= limit.MaxBytes || cost.IsMove) return Admission.Passes;
        if (cost.FillsEntries) return Admission.Refused;
        int steps = StepsOf(cost, addsToBigGroup);
        long ceiling = BytesAt(limit, steps), top = BytesAt(limit, Math.Min(AllSteps, steps + OverdraftSteps));

        // Each new connection of a producer may overdraw. They would take nearly all the space of logins, so they get one step.
        long distance = (steps == 0 ? BytesAt(limit, 1) : top) - limit.UsedBytes;

        // The write that reaches the limit may be large, but half of the reserve must stay for others.
        if (limit.UsedBytes < limit.MaxBytes) top = Math.Max(top, limit.MaxBytes + (limit.ReserveBytes / 2));
        return after > top ? Admission.Refused
            : limit.UsedBytes < ceiling ? Admission.Passes
            : cost.OverdraftBytes < distance / OverdraftDivisor ? Admission.Overdraws
            : Admission.Refused;
    }

    private static int StepsOf(in WriteCost cost, bool addsToBigGroup) =>
        !addsToBigGroup || cost.IsPaid ? AllSteps
        : !cost.HasPopped ? cost.LengthensQueue ? 0 : 5
        : cost.Enqueues ? 8
        : 17;

    private static long BytesAt(in Limit limit, int steps) => limit.MaxBytes + (limit.ReserveBytes / AllSteps * steps);
}

/// <summary>The answer of the <see cref="GrowthRule"/>.</summary>
internal enum Admission
{
    /// <summary>The write is below its ceiling.</summary>
    Passes,

    /// <summary>The write passes, but counts in <see cref="WorkerCredit.OverdraftBytes"/>.</summary>
    Overdraws,

    /// <summary>The write is refused.</summary>
    Refused,
}
