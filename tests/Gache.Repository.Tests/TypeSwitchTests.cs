using System.Text.RegularExpressions;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>The compiler reports a missing type only in a switch expression without a default arm.</summary>
public sealed partial class TypeSwitchTests
{
    [Fact]
    public void No_switch_takes_a_new_type_for_another_one() =>
        Assert.DoesNotContain(Repository.Files("*.cs", "src"), file => OpenSwitch().IsMatch(Repository.Read(file)));

    [Theory]
    [InlineData("  ValueKind.Hash =>\n    1,\n  _ => 2,\n};", true)]
    [InlineData("  case ItemShape.Pair:\n", true)]
    [InlineData("  ValueKind.Hash => 1,\n};\n  _ => 2,\n", false)]
    public void A_default_arm_and_a_switch_statement_are_found(string code, bool isOpen) =>
        Assert.Equal(isOpen, OpenSwitch().IsMatch(code));

    [GeneratedRegex(@"^( +)(?:(?:ValueKind|ItemShape|Paging)\..*=>.*\n(?:\1.*\n)*?\1_ |case (?:ValueKind|ItemShape|Paging)\.)",
        RegexOptions.Multiline)]
    private static partial Regex OpenSwitch();
}
