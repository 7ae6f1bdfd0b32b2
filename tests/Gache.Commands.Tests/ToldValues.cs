using Gache.Store.Changes;
using Gache.Store.Slots;

namespace Gache.Commands.Tests;

/// <summary>Lists the changes of a store as a watch gets them.</summary>
internal sealed class ToldValues : List<string>, IChangeObserver
{
    public void KeyChanged(in KeyChange change) => Add($"{change.Kind} {change.Collection} {Convert.ToHexString(change.Value)}");

    public void SlotChanged(int slot, in SlotState before, in SlotState after) => Add("slot");

    public void StateReplaced() => Add("replaced");
}
