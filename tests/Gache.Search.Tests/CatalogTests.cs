using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks the commands that change definitions, and their stored form.</summary>
public sealed class CatalogTests
{
    private Catalog catalog = Catalog.Empty;

    public CatalogTests()
    {
        Change("ft.create i SCHEMA t TEXT");
        Change("FT.ALIASADD a i");
    }

    [Fact]
    public void The_stored_form_stays_and_a_part_of_it_is_refused()
    {
        byte[] stored = "\u0001\u0001\u0005\tFT.CREATE\u0001i\u0006SCHEMA\u0001t\u0004TEXT\u0001\u0001a\u0001i"u8.ToArray();
        Assert.Equal(stored, catalog.Encode());
        Assert.True(Catalog.Decode(stored).Find("a"u8)!.IsSameAs(catalog.Indexes[0]));
        for (int end = 1; end < stored.Length; end++) Assert.Throws<InvalidDataException>(() => Catalog.Decode(stored.AsSpan(0, end)));
    }

    [Fact]
    public void An_alias_follows_its_index_and_goes_with_it()
    {
        IndexDefinition before = catalog.Indexes[0];
        Assert.Null(Change("FT.ALTER a SCHEMA ADD weight NUMERIC").Error);
        Assert.False(catalog.Find("a"u8)!.IsSameAs(before));
        Change("FT.CREATE `j\n` SCHEMA t TAG");
        Change("FT.ALIASUPDATE a `j\n`");
        Assert.Equal("[i j\n]", Reply(catalog.WriteList));
        Assert.Equal("[a]", Reply(writer => catalog.WriteAliases("j\n"u8.ToArray(), writer)));
        Change("FT.DROPINDEX a");
        Assert.Equal("[i]", Reply(catalog.WriteList));
        Assert.Null(catalog.Find("a"u8));
    }

    [Theory]
    [InlineData("FT.DROPINDEX i", false)]
    [InlineData("FT.DROPINDEX i ``", false)]
    [InlineData("FT.DROPINDEX i dd", true)]
    [InlineData("FT.DROP i", true)]
    [InlineData("FT.DROP i KEEPDOCS", false)]
    public void A_drop_says_whether_documents_go(string command, bool deletes)
    {
        Assert.Equal(deletes, Change(command).DeletesDocuments);
        Assert.Empty(catalog.Indexes);
    }

    [Theory]
    [InlineData("FT.CREATE i SCHEMA x TAG", "Index already exists")]
    [InlineData("FT.DROPINDEX x", "Unknown Index name")]
    [InlineData("FT.ALIASADD a i", "Alias already exists")]
    [InlineData("FT.ALIASDEL i", "Alias does not exist")]
    [InlineData("FT.ALTER i SCHEMA ADD t TAG", "Duplicate field")]
    [InlineData("FT.ALTER i SCHEMA ADD NOSTEM", "does not have a type")]
    [InlineData("FT.CREATE j TEMPORARY 5 SCHEMA x TAG", "support TEMPORARY")]
    [InlineData("FT.CREATE j SKIPINITIALSCAN SCHEMA x TAG", "support SKIPINITIALSCAN")]
    [InlineData("FT.CREATE j FILTER 1 SCHEMA x TAG", "expressions")]
    [InlineData("FT.CREATE j SCHEMA x GEOSHAPE", "GEOSHAPE")]
    [InlineData("FT.CREATE j SCHEMA x TEXT PHONETIC dm:en", "phonetic")]
    [InlineData("FT.CREATE j SCHEMA x VECTOR FLAT 2 TYPE INT8", "quantized")]
    [InlineData("FT.CREATE j SCHEMA x VECTOR FLAT 2 DIM 40000", "too many dimensions")]
    [InlineData("FT.CREATE j ON JSON SCHEMA $[ TAG", "Invalid JSONPath")]
    [InlineData("FT.SUGADD k x 1", "suggestions")]
    public void An_error_names_its_cause(string command, string cause) =>
        Assert.Contains(cause, Change(command).Error, StringComparison.Ordinal);

    [Fact]
    public void The_catalog_has_limits()
    {
        string name = new('x', 150_000);
        Assert.Null(Change($"FT.ALIASADD {name} i").Error);
        Assert.Equal("ERR too many bytes of index definitions: the limit is 262144", Change($"FT.CREATE j SCHEMA {name} TAG").Error);
        Change($"FT.ALIASDEL {name}");
        for (int i = 1; i < 1024; i++) Assert.Null(Change($"FT.CREATE {i} SCHEMA t TAG").Error);
        Assert.Equal("ERR too many indexes: the limit is 1024", Change("FT.CREATE j SCHEMA t TAG").Error);
    }

    private static string Reply(Action<IReplyWriter> write)
    {
        var reply = new TextReply(isResp3: true);
        write(reply);
        return reply.Finish();
    }

    private CatalogChange Change(string command)
    {
        CatalogChange change = catalog.Change(TestIndex.Args(command));
        catalog = change.Catalog ?? catalog;
        return change;
    }
}
