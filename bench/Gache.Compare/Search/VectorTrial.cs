using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using System.Text;
using Gache.Compare.Report;
using static System.FormattableString;

namespace Gache.Compare.Search;

/// <summary>Compares KNN with a loop of SIMD dot products over one array, and measures the writes beside the queries.</summary>
/// <remarks>Each query is one of the stored vectors, so both sides must find that one first.</remarks>
internal sealed class VectorTrial(SearchNode node, int count)
{
    private const int Dimensions = 768;

    private readonly float[] vectors = new float[count * Dimensions];

    public async Task MeasureAsync(CompareOptions options, MarkdownTable table)
    {
        Console.Error.WriteLine("bench/compare: vectors");
        for (int number = 0; number < count; number++) Randomize(VectorOf(number));
        string create = $"FT.CREATE vectors PREFIX 1 v: SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM {Dimensions} DISTANCE_METRIC COSINE";
        await node.AskAsync(create.Split(' '), "+OK").ConfigureAwait(false);
        await node.FillAsync(count, number => ["HMSET", $"v:{number}", "v", BytesOf(number)]).ConfigureAwait(false);
        await node.AwaitIndexAsync("vectors", count).ConfigureAwait(false);

        List<double>[] times = await SearchMode.InterleaveAsync(
            options,
            duration => SearchMode.TimeAsync(duration, QueryAsync),
            duration => SearchMode.TimeAsync(duration, ScanAsync),
            duration => node.P99Async(SearchMode.TimeAsync(duration, QueryAsync)),
            duration => node.P99Async(Task.Delay(duration))).ConfigureAwait(false);
        string title = Invariant($"`KNN 10` in {count:N0} vectors of {Dimensions} dimensions, ms");
        table.Add(SearchMode.Row(title, times[0], "a bare SIMD loop", times[1], "0.00"));
        table.Add(SearchMode.Row("p99 of `SET` beside it, ms", times[2], "no queries", times[3], "0.00"));
    }

    private static void Randomize(Span<float> vector)
    {
        foreach (ref float one in vector) one = Random.Shared.NextSingle() - 0.5f;
        TensorPrimitives.Divide(vector, TensorPrimitives.Norm(vector), vector);
    }

    private Span<float> VectorOf(int number) => vectors.AsSpan(number * Dimensions, Dimensions);

    private string BytesOf(int number) => Encoding.Latin1.GetString(MemoryMarshal.AsBytes(VectorOf(number)));

    private Task QueryAsync()
    {
        int wanted = Random.Shared.Next(count);
        string key = $"v:{wanted}";
        string[] options = ["NOCONTENT", "SORTBY", "far", "PARAMS", "2", "q", BytesOf(wanted), "DIALECT", "2"];
        return node.AskAsync(["FT.SEARCH", "vectors", "*=>[KNN 10 @v $q AS far]", .. options], $"*11\r\n:10\r\n${key.Length}\r\n{key}");
    }

    private Task ScanAsync()
    {
        int wanted = Random.Shared.Next(count);
        (int nearest, float best) = (-1, float.MinValue);
        for (int number = 0; number < count; number++)
        {
            float similarity = TensorPrimitives.Dot(VectorOf(wanted), VectorOf(number));
            if (similarity > best) (nearest, best) = (number, similarity);
        }

        return nearest == wanted ? Task.CompletedTask : throw new CompareException("the bare loop has missed the nearest vector");
    }
}
