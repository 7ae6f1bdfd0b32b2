using System.Runtime.InteropServices;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks distances, and the scan that computes them in advance.</summary>
public sealed class VectorTests
{
    private readonly Random random = new(1);

    [Theory]
    [InlineData("FLOAT32", "L2", "0000004000000000", "17")]
    [InlineData("FLOAT64", "COSINE", "00000000000000400000000000000000", "0.4")]
    [InlineData("FLOAT16", "IP", "00400000", "-5")]
    [InlineData("BFLOAT16", "L2", "00400000", "17")]
    public void Each_type_and_metric_measures_from_2_0_to_3_4(string type, string metric, string blob, string distance)
    {
        var index = new TestIndex($"ON JSON SCHEMA $ AS v VECTOR FLAT 6 TYPE {type} DIM 2 DISTANCE_METRIC {metric}");
        index.Json("a", "[3,4]").Json("short", "[3]").Json("long", "[3,4,5]");
        byte[][] args = TestIndex.Args("FT.SEARCH i `*=>[KNN 5 @v $x AS d]` RETURN 1 d DIALECT 2 PARAMS 2 x");
        Assert.Equal($"[1 a [d {distance}]]", index.Run([.. args, Convert.FromHexString(blob)]));
    }

    [Theory]
    [InlineData("*=>[KNN 100 @v $x AS d]")]
    [InlineData("@n:[0 2]=>[KNN 100 @v $x AS d]")]
    [InlineData("@n:[0 7]=>[KNN 100 @v $x AS d]")]
    [InlineData("@v:[VECTOR_RANGE 680 $x]=>{$YIELD_DISTANCE_AS:d}")]
    public void A_scan_saves_work_and_never_changes_the_result(string text)
    {
        var index = new TestIndex("SCHEMA n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 4099 DISTANCE_METRIC L2");
        byte[][] args = [.. TestIndex.Args($"FT.SEARCH i `{text}` RETURN 1 d LIMIT 0 100 DIALECT 2 PARAMS 2 x"), AnyVector()];
        for (int i = 0; i < 600; i++) Put(i);
        Change();

        // The first reply has no writes beside it. The second has them during the scan, and so must equal the third.
        string first = index.Run(args);
        int scanSlices = 0;
        index.BetweenSlices = search =>
        {
            if (search.Next == SearchStep.CompareVectors && ++scanSlices <= 2) Change();
        };
        string second = index.Run(args);
        Assert.InRange(scanSlices, 2, 10);
        Assert.InRange(index.Work, 0, 600 * 4099 * sizeof(float) / 256);
        Assert.NotEqual(first, second);
        Assert.Equal(index.Run(args), second);

        void Put(int key) => index.Hash($"k{key}", [.. TestIndex.Args($"n {key % 10} v"), AnyVector()]);

        void Change()
        {
            for (int i = 0; i < 25; i++) index.Delete($"k{random.Next(600)}");
            for (int i = 0; i < 25; i++) Put(random.Next(900));
        }
    }

    private byte[] AnyVector()
    {
        byte[] blob = new byte[4099 * sizeof(float)];
        foreach (ref float element in MemoryMarshal.Cast<byte, float>(blob.AsSpan())) element = random.NextSingle();
        return blob;
    }
}
