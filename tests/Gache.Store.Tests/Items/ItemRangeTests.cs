using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Tests.Blocks;
using Xunit;
using static Gache.Store.Tests.Moves.MoveDriver;

namespace Gache.Store.Tests.Items;

/// <summary>Ranges of items are removed and put back leaf by leaf.</summary>
public sealed class ItemRangeTests
{
    [Theory]
    [InlineData(4)]
    [InlineData(400)]
    public void Random_ranges_are_removed_and_a_refusal_brings_all_back(int keyBytes)
    {
        using var store = new KeyValueStore();
        var dice = new Random(keyBytes);
        SortedSet<int> kept = [];
        byte[] KeyOf(int number) => [.. new byte[keyBytes], (byte)(number >> 8), (byte)number];
        store.Fill(Key(1), 50);
        for (int round = 0; round < 40; round++)
        {
            SortedSet<int> numbers = [.. kept];
            bool isRefused = dice.Next(3) == 0;
            store.Run(Key(2), keys =>
            {
                Collection list = keys.Open(Key(2), ValueKind.List)!;
                for (int turn = 0; turn < 3; turn++)
                {
                    for (int i = 0, from = dice.Next(3_000); i < 300; i++, from += dice.Next(3))
                    {
                        list.Put(KeyOf(from), new byte[dice.Next(100) == 0 ? 3_000 : dice.Next(60)]);
                        numbers.Add(from);
                    }

                    int first = dice.Next(numbers.Count), count = Math.Min(dice.Next(500), numbers.Count - first - 1);
                    list.RemoveRange(first, count);
                    numbers.ExceptWith([.. numbers.Skip(first).Take(count)]);
                }

                list.Count = list.Items;
                if (isRefused) keys.Refuse(CommandEnd.NoSpace);
            });
            if (!isRefused) kept = numbers;
            if (round % 8 == 7) ForestStructure.Check(store.Table.Blocks);
            store.AssertWhole(Number);
        }

        List<int> found = [];
        store.Run(Key(2), keys =>
        {
            foreach (Item item in keys.Open(Key(2), ValueKind.List)!.Read()) found.Add((item.Key[^2] << 8) | item.Key[^1]);
        });
        Assert.Equal(kept, found);
        using KeyValueStore restored = ThroughSnapshot(store);
        Assert.Equal(store.Table.ChecksumOf(Slot.Of(Key(2))), restored.Table.ChecksumOf(Slot.Of(Key(2))));
    }
}
