using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Node.Scans;

/// <summary>The slots that can have keys with a given prefix.</summary>
/// <param name="First">The first slot.</param>
/// <param name="Last">The last slot.</param>
internal readonly record struct SlotSpan(int First, int Last)
{
    /// <summary>
    /// Returns a single slot if the prefix has a whole <c>{tag}</c>, which all its keys share. Otherwise returns all slots.
    /// </summary>
    public static SlotSpan Of(ReadOnlySpan<byte> prefix) =>
        Slot.OfPrefix(prefix) is { } one ? new SlotSpan(one, one) : new SlotSpan(0, Slot.Count - 1);

    /// <summary>Returns where to start for a client that asks to continue at <paramref name="from"/>.</summary>
    public ScanPosition Begin(ScanPosition? from) => from is { } at && at.Slot >= First ? at : new ScanPosition(First, default);
}
