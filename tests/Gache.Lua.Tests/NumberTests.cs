using System.Globalization;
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

    /// <summary><c>string.format</c> gets its digits from the runtime.</summary>
    [Fact]
    public void Short_decimals_agree_with_the_general_conversions()
    {
        var random = new Random(1);
        var run = new LuaRun(TestRun.Globals);
        LuaFunction format = TestRun.Execute("return string.format").Function!;
        byte[] text = new byte[LuaNumber.MaxLength];
        for (int i = 0; i < 30_000; i++)
        {
            int digits = i % 2 == 0 ? LuaNumber.Digits : random.Next(1, 15);
            double power = Math.Pow(10, random.Next(-6, 16)), whole = random.NextInt64(1L << random.Next(1, 54));
            double number = (random.Next(2) == 0 ? 1 : -1) * (i % 3) switch
            {
                0 => whole / power,
                1 => Math.ScaleB(whole, -random.Next(20)), // often a tie
                _ => power * (1 + (random.Next(-9, 10) * Math.Pow(10, -digits - random.Next(3)))),
            };
            run.Begin(TestRun.Work, TestRun.Bytes);
            string expected = run.Call(format, new LuaString($"%.{digits}g"), number).ToString();
            Assert.Equal(expected, Encoding.ASCII.GetString(text, 0, LuaNumber.Format(number, text, digits)));

            string written = number.ToString($"F{random.Next(19)}", CultureInfo.InvariantCulture);
            Assert.True(LuaNumber.TryParse(Encoding.ASCII.GetBytes(written), out double read));
            Assert.Equal(double.Parse(written, CultureInfo.InvariantCulture), read);
        }
    }
}
