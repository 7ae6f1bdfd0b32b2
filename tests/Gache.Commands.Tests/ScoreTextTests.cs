using System.Text;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Compares the short way to the text of a score with the general one.</summary>
public sealed class ScoreTextTests
{
    [Theory]
    [InlineData(7501.5, "7501.5")]
    [InlineData(-0.01, "-0.01")]
    [InlineData(19.99, "19.99")]
    [InlineData(-300, "-300")]
    [InlineData(1_800_000_000.125, "1800000000.125")]
    public void Usual_scores_take_the_short_way(double score, string expected)
    {
        Assert.True(Numbers.TryFormatThousandths(score, new byte[Numbers.MaxRealBytes], out ReadOnlySpan<byte> text));
        Assert.Equal(expected, Encoding.ASCII.GetString(text));
    }

    [Fact]
    public void Both_ways_give_the_same_bytes()
    {
        var random = new Random(1);
        (byte[] quick, byte[] general, int taken) = (new byte[Numbers.MaxRealBytes], new byte[Numbers.MaxRealBytes], 0);
        Check(double.NaN);
        for (int power = -1_074; power <= 1_024; power++) Check(Math.ScaleB(1, power));
        for (int i = 0; i < 100_000; i++)
        {
            Check(i / 1_000.0);
            Check(random.NextInt64(1L << random.Next(1, 56)) / Math.Pow(10, random.Next(5)));
            Check(Math.ScaleB(random.NextDouble(), random.Next(-10, 56)));
        }

        Assert.InRange(taken, 300_000, int.MaxValue);

        void Check(double near)
        {
            foreach (double score in (ReadOnlySpan<double>)[near, -near, Math.BitIncrement(near), Math.BitDecrement(near)])
            {
                if (!Numbers.TryFormatThousandths(score, quick, out ReadOnlySpan<byte> text)) continue;
                if (!text.SequenceEqual(general.AsSpan(0, Numbers.Format(score, general)))) Assert.Fail($"{score:R} has another text");
                taken++;
            }
        }
    }
}
