using System.Text;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Patterns with one star need no backtracking.</summary>
public sealed class GlobShortcutTests
{
    [Fact]
    public void Random_patterns_match_as_they_do_without_the_shortcut()
    {
        var dice = new Random(1);
        for (int round = 0; round < 20_000; round++)
        {
            byte[] pattern = dice.GetItems("aabb**?[]\\"u8, dice.Next(5)), text = dice.GetItems("aabb*"u8, dice.Next(5));
            if (Glob.IsMatch(pattern, text) != Glob.IsMatch(pattern, text, ignoresCase: true))
                Assert.Fail($"{Encoding.ASCII.GetString(pattern)} and {Encoding.ASCII.GetString(text)}");
        }
    }

    [Fact]
    public void Each_match_has_the_part_of_its_pattern()
    {
        var dice = new Random(1);
        int leftOut = 0;
        for (int round = 0; round < 20_000; round++)
        {
            byte[] pattern = dice.GetItems("aabb**?[]\\"u8, dice.Next(5)), text = dice.GetItems("aabb*]"u8, dice.Next(5));
            if (Glob.PartOf(pattern).IsIn(text)) continue;
            Assert.False(Glob.IsMatch(pattern, text), $"{Encoding.ASCII.GetString(pattern)} and {Encoding.ASCII.GetString(text)}");
            leftOut++;
        }

        Assert.InRange(leftOut, 5_000, 20_000);
        Assert.False(Glob.PartOf("*:session[0-9]*"u8.ToArray()).IsIn("user:name1"u8));
    }
}
