using Gache.Replication.History;
using Gache.Store;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Replication.Tests.History;

public sealed class CoverageTests
{
    [Fact]
    public void After_many_moves_the_latest_epoch_of_each_slot_is_known_and_the_earliest_are_forgotten()
    {
        using var store = new KeyValueStore();
        var coverage = Coverage.Of(store);
        foreach (ulong epoch in (ulong[])[1, 3])
        {
            (SlotState leaving, SlotState kept) = (new(SlotPhase.Leaving, epoch, default), new(SlotPhase.Keeping, epoch + 2, default));
            for (int slot = 0; slot < Slot.Count; slot++) coverage = coverage.With(slot, leaving, kept, last: 0);
        }

        Assert.All(coverage.Match([new SlotPlace(0, Slot.Count - 1, 3, 0)], 0), piece => Assert.Equal(PieceFate.Over, piece.Fate));
        Assert.All(coverage.Match([new SlotPlace(0, 15_000, 1, 0)], 0), piece => Assert.Equal(PieceFate.Passed, piece.Fate));
    }
}
