using System.Globalization;
using Gache.Commands.Types.Geo;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Positions and searches. The replies are those of Redis 7.4.</summary>
public sealed class GeoTests
{
    [Theory]
    [InlineData("GEOPOS g paris none => *2 *2 2.35219806432723999 48.8565995303492997 *-1")]
    [InlineData("GEOHASH g berlin none => *2 u33dc0cppj0 $-1 | GEODIST g paris vienna mi => 642.1726")]
    [InlineData("GEORADIUS g 10 50 900 km => *3 paris vienna berlin | GEORADIUS g 10 50 900 km COUNT 1 DESC => *1 paris")]
    [InlineData("GEOSEARCH g FROMMEMBER west BYBOX 50 1 km ASC WITHDIST => *2 *2 west 0.0000 *2 east 21.2734")]
    [InlineData("GEORADIUSBYMEMBER g berlin 600 km STORE g => :2 | ZSCORE g vienna => 3673109840277543 | ZCARD g => :2")]
    [InlineData("GEOSEARCHSTORE g none FROMLONLAT 0 0 BYRADIUS 1 m => :0 | EXISTS g => :0")]
    [InlineData("GEOADD g 1 1 new 1 86 pole => -ERR invalid longitude,latitude pair 1.000000,86.000000 | ZCARD g => :5")]
    public void Replies_have_the_digits_and_the_order_of_Redis(string story)
    {
        using var keys = new TestKeys();
        keys.Play($"GEOADD g 13.405 52.52 berlin 2.3522 48.8566 paris 16.37 48.21 vienna 179.9 -17 east -179.9 -17 west => :5 | {story}");
    }

    [Fact]
    public void A_position_has_its_exact_digits_for_any_score()
    {
        using var keys = new TestKeys();
        var random = new Random(1);
        long[] edges = [0, -1, (1L << 52) - 1, 3L << 50, (1L << 50) - 1, 1L << 62]; // the fourth and fifth are next to the map's middle
        foreach (long score in edges.Concat(Enumerable.Range(0, 500).Select(_ => random.NextInt64(1L << 52))))
        {
            keys.Ask($"ZADD g {score} m");
            var point = GeoPoint.Of(score);
            Assert.Equal($"*1 *2 {Exact(point.Longitude)} {Exact(point.Latitude)}", keys.Ask("GEOPOS g m"));
        }

        static string Exact(double degrees) => degrees.ToString("F17", CultureInfo.InvariantCulture).TrimEnd('0').TrimEnd('.');
    }

    /// <summary>The client's node checks the rights for these keys only (P13).</summary>
    [Theory]
    [InlineData("GEORADIUS g 0 0 1 m STORE a STOREDIST b", "g:Read b:Write")]
    [InlineData("GEORADIUS g 0 0 1 m STORE store ASC", "g:Read store:Write")]
    [InlineData("GEORADIUSBYMEMBER g store 1 m", "g:Read")]
    [InlineData("GEOSEARCHSTORE t g FROMMEMBER m BYRADIUS 1 m", "t:Write g:Read")]
    public void A_search_names_the_key_that_it_writes(string line, string expected)
    {
        RespArgs args = RandomLines.ArgsOf(line.Split(' '));
        CommandRow row = CommandTable.Find(args.Span(0))!;
        List<string> keys = [];
        foreach (int i in row.Keys.In(args)) keys.Add($"{args.Text(i)}:{row.AccessToKey(args, i)}");
        Assert.Equal(expected, string.Join(' ', keys));
    }
}
