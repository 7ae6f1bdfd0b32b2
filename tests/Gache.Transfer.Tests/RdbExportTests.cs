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
        RdbExport.Write(scanned, file.Write, report, TimeProvider.System);
        Assert.Equal(3, new RdbKeys(new MemoryStream(file.ToArray()), "the file").ReadAll().Count());
    }
}
