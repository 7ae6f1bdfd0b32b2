using System.Text;
using Gache.Store.Blocks;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Blocks;

/// <summary>Reading ahead is only a hint: whatever changes after it, a read finds the present record.</summary>
public sealed class ExpectedLeavesTests
{
    [Fact]
    public void A_read_finds_the_present_record_after_leaves_have_split_moved_and_gone()
    {
        using var store = new KeyValueStore();
        (Random dice, int slot, Dictionary<int, ulong> revisions) = (new Random(1), Slot.Of("a"u8), []);
        for (ulong round = 1; round <= 3_000; round++)
        {
            int[] numbers = [.. Enumerable.Range(0, KeyValueStore.MaxExpected).Select(_ => dice.Next(600))];
            store.Expect([.. numbers.Select(static one => (ReadOnlyMemory<byte>)KeyOf(one))], areWritten: round % 3 == 0);
            foreach (int changed in numbers.Take(dice.Next(4)))
            {
                if (dice.Next(3) == 0 && revisions.Remove(changed)) store.Table.Remove(slot, KeyOf(changed));
                else store.Table.Set(slot, KeyOf(changed), revisions[changed] = round, new byte[dice.Next(1_500)]);
            }

            foreach (int read in numbers)
            {
                bool isFound = store.Table.Blocks.TryFind(slot, KeyOf(read), out BlockRecord record);
                Assert.Equal(revisions.GetValueOrDefault(read), isFound ? record.Revision : 0);
            }
        }
    }

    /// <summary>A few keys lack the prefix that the separators share.</summary>
    private static byte[] KeyOf(int number) => Encoding.ASCII.GetBytes(number < 3 ? $"{{a}}{number}" : $"{{a}}session:{number:d8}");
}
