using System.Diagnostics;
using System.Globalization;
using Xunit;
using static Gache.Rdb.Tests.RdbSamples;

namespace Gache.Rdb.Tests;

/// <summary>Changes files and payloads at random. The reader must refuse them, or return values that can be written and read.</summary>
/// <remarks><c>GACHE_RDB_FUZZ_SECONDS</c> sets how long it goes on, and <c>GACHE_FIRST_SEED</c> the first case.</remarks>
public sealed class FuzzTests(ITestOutputHelper output)
{
    private const int ShortCases = 10_000;

    private static readonly byte[] Edges = [0, 1, 0x3F, 0x40, 0x7F, 0x80, 0x81, 0xC0, 0xC3, 0xE0, 0xF0, 0xF4, 0xFE, 0xFF];
    private static readonly byte[][] Files = [RareRecords, .. SavedFiles.ByServer.Values.Select(WithoutChecksum)];
    private static readonly byte[][] Values = [.. Rare.Select(one => Hex(one.Hex)), .. SavedFiles.ByServer.Values.SelectMany(ValuesOf)];

    [Fact]
    public void Random_changes_give_a_valid_value_or_an_error_in_bounded_memory()
    {
        (int first, int seconds) = (Variable("GACHE_FIRST_SEED"), Variable("GACHE_RDB_FUZZ_SECONDS"));
        var clock = Stopwatch.StartNew();
        var outcomes = new SortedDictionary<string, int>(StringComparer.Ordinal);
        for (int seed = first; seed - first < ShortCases || clock.Elapsed.TotalSeconds < seconds; seed++)
        {
            var random = new Random(seed);
            bool isFile = seed % 8 == 0;
            byte[] input = Change(random, isFile ? Files : Values);
            try
            {
                long allocated = GC.GetAllocatedBytesForCurrentThread();
                List<RdbValue>? values = TryRead(isFile ? input : Sealed(input, (byte)(random.Next(4) == 0 ? 80 : 15)), isFile);
                Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - allocated, 0, isFile ? 9 << 20 : 1 << 20);
                values?.ForEach(CheckRoundTrip);
                string outcome = $"{(isFile ? "file" : "payload")} {(values is null ? "refused" : "read")}";
                outcomes[outcome] = outcomes.GetValueOrDefault(outcome) + 1;
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"The case fails. Begin with it by GACHE_FIRST_SEED={seed}.", e);
            }
        }

        output.WriteLine($"{outcomes.Values.Sum()} cases: {string.Join(", ", outcomes)}");
        Assert.Equal(4, outcomes.Count);
    }

    private static int Variable(string name) => int.Parse(Environment.GetEnvironmentVariable(name) ?? "0", CultureInfo.InvariantCulture);

    private static byte[] WithoutChecksum(byte[] file) => [.. file.AsSpan(..^8), .. new byte[8]];

    private static RdbValue Kept(RdbValue value) => value with { Items = [.. value.Items] };

    /// <summary>Returns each value as the server has encoded it, and as the writer does, which is without compression.</summary>
    private static IEnumerable<byte[]> ValuesOf(byte[] file)
    {
        var reader = new RdbReader(new MemoryStream(file));
        foreach (RdbKey key in reader.ReadAll().OfType<RdbKey>().Where(key => key.Value.Kind is not null))
        {
            int start = (int)reader.Offset;
            yield return RdbPayload.Write(Kept(key.Value))[..^10];
            yield return [file[start - key.Name.Length - 2], .. file.AsSpan(start..(int)reader.Offset)];
        }
    }

    private static byte[] Change(Random random, byte[][] samples)
    {
        List<byte> bytes = [.. samples[random.Next(samples.Length)]];
        do
        {
            (int at, int way, byte[] other) = (random.Next(bytes.Count), random.Next(8), samples[random.Next(samples.Length)]);
            if (way == 0) bytes.RemoveRange(at, random.Next(Math.Min(9, bytes.Count - at)));
            else if (way == 1) bytes.InsertRange(at, other.Skip(random.Next(other.Length)).Take(random.Next(40)));
            else if (way == 2) bytes.InsertRange(at, random.GetItems(Edges, random.Next(10)));
            else if (way == 3) bytes[at] = Edges[random.Next(Edges.Length)];
            else if (way == 4) bytes[at] = (byte)random.Next(256);
            else if (way == 5) bytes[at] ^= (byte)(1 << random.Next(8));
            else bytes[at] += (byte)random.Next(-2, 3);
        }
        while (random.Next(5) < 3);
        return [.. bytes];
    }

    private static List<RdbValue>? TryRead(byte[] input, bool isFile)
    {
        try
        {
            return isFile ? [.. KeysOf(input).Select(key => Kept(key.Value))] : [Kept(RdbPayload.Read(input))];
        }
        catch (RdbException refusal)
        {
            Assert.InRange(refusal.Offset, 0, input.Length);
            return null;
        }
    }

    private static void CheckRoundTrip(RdbValue value)
    {
        if (value.Kind is null) return;
        string again = Show(RdbPayload.Read(RdbPayload.Write(value)));

        // The writer sorts groups and consumers by their names.
        if (value.Items.Count(item => item is RdbGroup) < 2 && value.Items.Count(item => item is RdbConsumer) < 2)
            Assert.Equal(Show(value), again);
    }
}
