namespace Gache.Store.Time;

/// <summary>Says which expiry times of a slot have come.</summary>
/// <param name="SlotTime">The slot's time, in milliseconds.</param>
/// <param name="Date">The date, in milliseconds since 1970.</param>
internal readonly record struct PassedTime(ulong SlotTime, ulong Date)
{
    /// <summary>Returns true if an expiry time has come. The time 0 never comes.</summary>
    public bool Ends(ulong due) => Dates.Is(due) ? Dates.Decode(due) <= Date : due != 0 && due <= SlotTime;
}
