using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>Entries with several plain writes.</summary>
public sealed partial class KeyValueStore
{
    private ApplyResult[]? joinedResults;

    /// <summary>Returns the result of a write of the <see cref="JoinedWrites"/> that were applied last.</summary>
    /// <param name="place">The place of the write in its entry, from 0.</param>
    public ApplyResult ResultOfJoined(int place) => joinedResults![place];

    /// <summary>An entry deletes these before its first write. Deletions between its writes could not be read ahead.</summary>
    private static int DeletedBeside(int writes) => Math.Min(DeletedBesideACommand * writes, DeletedByATime);

    private ApplyResult ApplyJoined(JoinedWrites writes)
    {
        joinedResults ??= new ApplyResult[JoinedWrites.MaxCount];
        Span<int> slots = stackalloc int[MaxExpected];
        DeleteWhatIsOver(DeletedBeside(writes.Count));
        for (int place = 0; place < writes.Count; place++)
        {
            if (place % MaxExpected == 0) ExpectJoined(writes, slots);
            bool isRead = writes.MoveNext() & Command.TryParse(writes.Current, out CommandView view);
            Invariant.Holds(isRead && view.Kind.IsOfKey(), $"entry {AppliedIndex} has a write that cannot be read");
            joinedResults[place] = ApplyToKey(slots[place % MaxExpected], view);
            TellApplied(); // watchers must not take the writes for one transaction
        }

        return new ApplyResult(ApplyStatus.Done, Revision, false);
    }

    /// <summary>Finds the slots of the next writes, and reads the memory of their keys ahead.</summary>
    private void ExpectJoined(JoinedWrites writes, scoped Span<int> slots)
    {
        for (int i = 0; i < slots.Length && writes.MoveNext(); i++)
        {
            ReadOnlySpan<byte> key = writes.Current[Command.PlaceOfKey(writes.Current)];
            ExpectKey(slots[i] = Slot.Of(key), key, isWritten: true);
        }

        table.Blocks.ReadExpected(areWritten: true);
    }
}
