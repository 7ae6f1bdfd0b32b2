using Gache.Store.Changes;
using Gache.Store.Slots;

namespace Gache.Replication.Waiting;

/// <summary>Notes which keys an applied entry changes, if requests wait for them. The store calls it only while requests wait.</summary>
internal sealed class WaitingObserver(WaitingRequests waiting) : IChangeObserver
{
    /// <summary>True if all waiting requests must be looked at, because slots came or went, or many keys changed at once.</summary>
    public bool IsAllToSee { get; set; }

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change)
    {
        if (change.Kind != KeyChangeKind.Message) waiting.See(change.Key);
    }

    /// <inheritdoc/>
    public void Flushed(int database, SlotSet slots) => IsAllToSee = true;

    /// <inheritdoc/>
    public void SlotChanged(int slot, in SlotState before, in SlotState after) => IsAllToSee = true;

    /// <inheritdoc/>
    public void StateReplaced() => IsAllToSee = true;
}
