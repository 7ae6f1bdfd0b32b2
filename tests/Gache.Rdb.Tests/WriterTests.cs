using Gache.Store;
using Xunit;
using static Gache.Rdb.Tests.RdbSamples;

namespace Gache.Rdb.Tests;

/// <summary>Reads back what was written. Gache.Outside gives it to a real server.</summary>
public sealed class WriterTests
{
    private static readonly RdbKey[] Keys =
        [.. KeysOf(SavedFiles.ByServer["Redis 7.4"]).Select(key => key with { Value = key.Value with { Items = [.. key.Value.Items] } })];

    [Fact]
    public void A_payload_holds_the_whole_value_in_the_oldest_version_that_can() => Assert.All(Keys, key =>
    {
        byte[] payload = RdbPayload.Write(key.Value);
        Assert.True(RdbPayload.IsIntact(payload));
        Assert.False(RdbPayload.IsIntact([.. payload, 1]));
        Assert.Equal(Show(key.Value), Show(RdbPayload.Read(payload)));
        Assert.Equal(key.Database == 3 ? 12 : key.Value.Kind == ValueKind.Stream ? 10 : 9, payload[^10]);
    });

    [Fact]
    public void A_file_holds_all_but_the_losses_that_the_writer_names()
    {
        using var file = new MemoryStream();
        var writer = new RdbWriter(file.Write, () => throw new InvalidOperationException("small keys need no spool"));
        RdbLoss?[] losses = [.. Keys.Select(writer.Write)];
        writer.Finish();

        string[] read = [.. KeysOf(file.ToArray()).Select(Show)];
        Assert.Equal(losses.Select(loss => loss == RdbLoss.None), Keys.Select((key, i) => Show(key) == read[i]));
        Assert.Equal(3, losses.Count(loss => loss != RdbLoss.None));
    }

    [Fact]
    public void A_large_key_waits_in_the_spool_and_leaves_no_trace_if_it_fails()
    {
        using var file = new MemoryStream();
        int spools = 0;
        var writer = new RdbWriter(file.Write, () => new MemoryStream(++spools));
        Assert.Throws<TimeoutException>(() => writer.Write(ListOf(19)));
        Assert.Null(writer.Write(ListOf(0)));
        writer.Write(ListOf(18));
        writer.Finish();

        Assert.Equal(2, spools);
        file.Position = 0;
        IEnumerable<RdbItem> items = new RdbReader(file).ReadAll().Cast<RdbKey>().SelectMany(key => key.Value.Items);
        List<(int Length, long Position)> read = [.. items.Select(item => (((RdbElement)item).Bytes.Length, file.Position))];
        Assert.Equal(Enumerable.Range(1 << 20, 18), read.Select(one => one.Length));
        Assert.InRange(read[0].Position, 0, 2 << 20);

        static RdbKey ListOf(int count) => new(0, [1], null, new RdbValue(ValueKind.List, Enumerable.Range(0, count).Select(Element)));
        static RdbItem Element(int index) => index < 18 ? new RdbElement(new byte[(1 << 20) + index]) : throw new TimeoutException();
    }

    [Fact]
    public void A_length_on_which_servers_disagree_is_read_in_both_forms_and_named_when_it_is_written()
    {
        byte[] text = new byte[16_378];
        byte[] newer = Sealed([.. Hex("14 8000004008 08400000 0100 F0FA3F0000"), .. text, .. Hex("7FFF FF")]);
        Assert.Equal(text, ((RdbElement)RdbPayload.Read(newer).Items.Single()).Bytes);

        var stream = new RdbValue(ValueKind.Stream, [new RdbEntry(1, [[], text]), new RdbCounters(1, 1, 0)]);
        Assert.Equal(Show(stream), Show(RdbPayload.Read(RdbPayload.Write(stream))));
        Assert.Equal(RdbLoss.NewerServers, new RdbWriter(Stream.Null.Write, () => Stream.Null).Write(new RdbKey(0, [], null, stream)));
    }

    [Fact]
    public void A_payload_of_functions_holds_their_code_and_nothing_else()
    {
        List<byte[]> libraries = [Bytes("one"), new byte[900]];
        Assert.Equal(libraries, RdbPayload.ReadLibraries(RdbPayload.WriteLibraries(libraries), 1_000));
        Assert.Throws<RdbException>(() => RdbPayload.ReadLibraries(RdbPayload.WriteLibraries(libraries), 900));
        Assert.Throws<RdbException>(() => RdbPayload.ReadLibraries(RdbPayload.Write(Keys[0].Value), 1_000));
    }
}
