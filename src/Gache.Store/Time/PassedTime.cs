using System.Runtime.CompilerServices;

namespace Gache.Store.Time;

/// <summary>Says which expiry times of a slot have come.</summary>
/// <param name="SlotTime">The slot's time, in milliseconds.</param>
/// <param name="RunningTime">The slot's time with its downtime, in milliseconds.</param>
/// <param name="Date">The date, in milliseconds since 1970.</param>
internal readonly record struct PassedTime(ulong SlotTime, ulong RunningTime, ulong Date)
{
    /// <summary>Returns true if an expiry time has come. The time 0 never comes.</summary>
    public bool Ends(ulong due) => due != 0 && due <= LastOf(DueKinds.Of(due));

    /// <summary>Returns the last expiry time of a kind that has come.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong LastOf(DueKind kind) => kind.Origin() + kind switch
    {
        DueKind.Pausing => SlotTime,
        DueKind.Running => RunningTime,
        DueKind.Date => Date,
    };
}
