using Gache.Store.Memory;
using Xunit;

namespace Gache.Store.Tests.Memory;

/// <summary>The store's own move of bytes must do what the runtime's does.</summary>
public sealed class NearCopyTests
{
    [Fact]
    public void Each_length_and_each_overlap_moves_as_the_runtime_does()
    {
        const int Start = 40, Longest = 400;
        byte[] before = new byte[Start + Longest + Start];
        new Random(1).NextBytes(before);
        for (int length = 0; length <= Longest; length++)
        {
            for (int target = 0; target <= 2 * Start; target++)
            {
                byte[] expected = [.. before], moved = [.. before];
                expected.AsSpan(Start, length).CopyTo(expected.AsSpan(target));
                NearCopy.Move(moved.AsSpan(Start, length), moved.AsSpan(target));
                Assert.True(expected.AsSpan().SequenceEqual(moved), $"{length} bytes by {target - Start}");
            }
        }
    }

    [Fact]
    public void A_short_target_is_refused() => Assert.Throws<ArgumentOutOfRangeException>(() => NearCopy.Move(new byte[9], new byte[8]));
}
