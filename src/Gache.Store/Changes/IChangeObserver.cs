using Gache.Store.Slots;

namespace Gache.Store.Changes;

/// <summary>Receives the changes that applied entries make, in order. The thread that applies them calls it.</summary>
/// <remarks>
/// An observer must be quick, must not throw, and must not call the store. It gets the same changes at the same index on every replica. It must not change replicated
/// state.
/// </remarks>
public interface IChangeObserver
{
    /// <summary>Called after a key changed. The store already has the new state.</summary>
    void KeyChanged(in KeyChange change);

    /// <summary>Called after only the expiry time of a key changed. That takes no revision.</summary>
    void KeyTouched(int slot, ReadOnlySpan<byte> key)
    {
    }

    /// <summary>Called after a flush has hidden all keys of a database in some slots. Later entries delete and report each key.</summary>
    void Flushed(int database, SlotSet slots)
    {
    }

    /// <summary>Called after a slot's state changed.</summary>
    /// <param name="slot">0 to 16,383.</param>
    /// <param name="before">The slot's old state.</param>
    /// <param name="after">The slot's new state.</param>
    void SlotChanged(int slot, in SlotState before, in SlotState after)
    {
    }

    /// <summary>Called after a command was applied. A group of entries counts as one command.</summary>
    void EntryApplied()
    {
    }

    /// <summary>Called after a snapshot replaced the whole state. The single changes are not reported.</summary>
    void StateReplaced()
    {
    }
}
