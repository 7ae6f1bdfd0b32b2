using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Slots;

/// <summary>Sets of slots, whose operations work on 64 slots at once.</summary>
public sealed class SlotSetTests
{
    [Fact]
    public void Random_ranges_give_the_slots_of_a_plain_set()
    {
        var dice = new Random(1);
        (SlotSet all, SortedSet<int> expected) = (new(), []);
        for (int round = 0; round < 60; round++)
        {
            int first = round == 0 ? Slot.Count - 70 : (64 * dice.Next(1, 100)) + dice.Next(-2, 3);
            int last = Math.Min(first + dice.Next(4) + (64 * dice.Next(3)), Slot.Count - 1);
            if (round % 2 == 0) all.AddRange(first, last);
            else all.Add(SlotSet.Of(first, last));
            expected.UnionWith(Enumerable.Range(first, last - first + 1));
            Assert.Equal(expected.Count, all.Count);
        }

        Assert.Equal(expected, all.Slots);
        IEnumerable<int> firsts = expected.Where(slot => !expected.Contains(slot - 1));
        Assert.Equal(firsts.Zip(expected.Where(slot => !expected.Contains(slot + 1))), all.Ranges);
        Assert.Equal(Enumerable.Range(0, Slot.Count).Except(expected), all.Complement().Slots);
        Assert.Equal(Slot.Count - expected.Count, all.Complement().Count);
    }
}
