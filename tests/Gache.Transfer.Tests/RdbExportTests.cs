using Gache.Store;
using Gache.Transfer.Files;
using Gache.Transfer.Model;
using Xunit;

namespace Gache.Transfer.Tests;

public sealed class RdbExportTests
{
    [Fact]
    public void A_key_that_a_scan_repeats_is_in_the_file_once()
    {
        var terminal = new ReportTerminal(TextWriter.Null, TextWriter.Null, static (code, _) => code);
        using var report = new TransferReport(terminal, TimeProvider.System, TransferMode.Export);
        using var file = new MemoryStream();
        SourceKey key = new(0, "{t}a"u8.ToArray(), ValueKind.String, null, [new(KeyItemKind.Plain, "v"u8.ToArray())]);
        SourceKey[] scanned = [key, key with { Name = "{t}b"u8.ToArray() }, key, key with { Database = 1 }];
        RdbExport.Write(new DistinctKeys(Scope.Ordinary.DatabaseOf).Of(scanned), file.Write, report, TimeProvider.System);
        Assert.Equal(3, new RdbKeys(new MemoryStream(file.ToArray()), "the file").ReadAll().Count());
    }

    [Fact]
    public void A_slot_with_more_keys_than_are_remembered_may_begin_again()
    {
        SourceKey[] all = [.. Enumerable.Range(0, 200).Select(static i => new SourceKey(0, [(byte)i], ValueKind.String, null, []))];
        IEnumerable<SourceKey> scanned = Pages(all[..95]).Concat(Pages(all[..7])).Concat(Pages(all));

        var distinct = new DistinctKeys(Scope.Of(Databases.OneSlotFlag + 1).DatabaseOf, keysOfGeneration: 10);

        Assert.Equal(all, distinct.Of(scanned).OrderBy(static key => key.Name[0]));

        static IEnumerable<SourceKey> Pages(SourceKey[] keys) => keys.Chunk(8).SelectMany(Enumerable.Reverse);
    }
}
