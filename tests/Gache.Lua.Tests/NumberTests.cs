using System.Text;
using Xunit;

namespace Gache.Lua.Tests;

public sealed class NumberTests
{
    [Theory]
    [InlineData(5.0, 14, "5")]
    [InlineData(-0.0, 14, "-0")]
    [InlineData(0.1, 14, "0.1")]
    [InlineData(0.1, 17, "0.10000000000000001")]
    [InlineData(1e14, 14, "1e+14")]
    [InlineData(1e14, 17, "100000000000000")]
    [InlineData(-1.5e-300, 14, "-1.5e-300")]
    [InlineData(0.00001, 14, "1e-05")]
    [InlineData(123456789012345, 14, "1.2345678901234e+14")]
    [InlineData(123456789012335, 14, "1.2345678901234e+14")]
    [InlineData(0.125, 2, "0.12")]
    [InlineData(0.375, 2, "0.38")]
    [InlineData(double.NegativeInfinity, 14, "-inf")]
    public void A_number_is_written_as_in_C(double number, int digits, string expected)
    {
        byte[] text = new byte[LuaNumber.MaxLength];

        Assert.Equal(expected, Encoding.ASCII.GetString(text, 0, LuaNumber.Format(number, text, digits)));
    }
}
