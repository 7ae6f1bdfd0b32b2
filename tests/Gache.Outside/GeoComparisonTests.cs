using System.Globalization;
using System.Text.RegularExpressions;

namespace Gache.Outside;

/// <summary>Compares the GEO commands with those of a real <c>redis-server</c>, in all digits and in their order.</summary>
public sealed partial class GeoComparisonTests
{
    private static readonly (double Longitude, double Latitude)[] Towns = [(13, 52), (0, 0), (179.99, -17), (-179.99, -17), (-70, 82)];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task Random_searches_are_answered_as_a_real_server_does(int seed) => RedisComparison.RunAsync(seed, Next, Normalize);

    /// <summary>Gives coordinates the 17 decimals that gache prints. Redis 8 prints the shortest form.</summary>
    private static string Normalize(string[] command, string reply) => Coordinate().Replace(
        reply, static found => double.Parse(found.Value, CultureInfo.InvariantCulture).ToString("F17", CultureInfo.InvariantCulture));

    [GeneratedRegex(@"-?\d+\.\d{7,}(e-\d+)?")]
    private static partial Regex Coordinate();

    private static string[] Next(Random random)
    {
        string key = random.Next(30) == 0 ? Pick("missing", "text") : "places";
        return random.Next(16) switch
        {
            < 3 => ["GEOADD", "places", .. Sometimes(4, Pick("NX", "XX")), .. Sometimes(3, Pick("CH", "xx")), .. Position(), Member()],
            3 => [Pick("GEOPOS", "GEOHASH"), key, Member(), Member()],
            4 => ["GEODIST", key, Member(), Member(), .. Sometimes(2, Unit())],
            5 => random.Next(3) == 0 ? ["SET", "text", "1"] : ["ZREM", "places", Member()],
            6 => ["ZRANGE", "result", "0", "-1"],
            < 9 => [Pick("GEORADIUS", "GEORADIUS_RO"), key, .. Position(), Length(), Unit(), .. Options(), .. Target()],
            9 => [Pick("GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO"), key, Member(), Length(), Unit(), .. Options(), .. Target()],
            < 12 => ["GEOSEARCHSTORE", "result", key, .. Center(), .. Shape(), .. Options(), .. Sometimes(2, "STOREDIST")],
            _ => ["GEOSEARCH", key, .. Shape(), .. Options(), .. Center()],
        };

        string Pick(params string[] from) => from[random.Next(from.Length)];

        string[] Sometimes(int oneIn, params string[] words) => random.Next(oneIn) == 0 ? words : [];

        string Text(double number) => random.Next(200) == 0 ? Pick("x", "-200") : number.ToString("R", CultureInfo.InvariantCulture);

        string Member() => $"m{random.Next(60)}";

        string Unit() => random.Next(50) == 0 ? "yd" : Pick("m", "km", "KM", "ft", "mi");

        string Length() => Text(Math.Pow(10, random.NextDouble() * 4.5));

        string[] Center() => random.Next(2) == 0 ? ["FROMMEMBER", Member()] : ["FROMLONLAT", .. Position()];

        string[] Shape() => random.Next(2) == 0 ? ["BYRADIUS", Length(), Unit()] : ["BYBOX", Length(), Length(), Unit()];

        string[] Target() => Sometimes(4, Pick("STORE", "STOREDIST"), "result");

        string[] Options() =>
        [
            .. Sometimes(3, Pick("ASC", "desc")), .. Sometimes(3, ["COUNT", $"{random.Next(9)}", .. Sometimes(2, "ANY")]),
            .. Sometimes(4, "WITHCOORD"), .. Sometimes(4, "WITHDIST"), .. Sometimes(6, "WITHHASH"),
            .. Sometimes(40, Pick("ANY", "COUNT", "FROMMEMBER", "x")),
        ];

        string[] Position()
        {
            (double longitude, double latitude) = Towns[random.Next(Towns.Length)];
            double spread = Math.Pow(10, random.Next(-2, 3));
            return [Text(longitude + ((random.NextDouble() - 0.5) * spread)), Text(latitude + ((random.NextDouble() - 0.5) * spread))];
        }
    }
}
