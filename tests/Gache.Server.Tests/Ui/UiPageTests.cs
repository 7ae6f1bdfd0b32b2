using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.Commands.Types;
using Gache.Primitives;
using Gache.Server.Ui;
using Xunit;

namespace Gache.Server.Tests.Ui;

/// <summary>Checks the files of <c>/ui</c>: what they weigh, what a browser may do with them, and that nothing is missing in either language.</summary>
public sealed partial class UiPageTests
{
    private const int MostBytes = 98_000;

    private static readonly string[] Names = [.. typeof(UiPage).Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith(UiPage.ResourcePrefix, StringComparison.Ordinal)).Select(name => name[UiPage.ResourcePrefix.Length..]).Order(StringComparer.Ordinal)];

    private static readonly string[] Scripts = [.. Names.Where(name => name.EndsWith(".js", StringComparison.Ordinal))];

    [Fact]
    public async Task All_files_together_are_small_and_each_has_its_type_and_the_strict_policy()
    {
        await using TestNode node = await TestNode.StartAsync();
        int sent = 0;
        foreach (string target in Names.Where(name => name != "index.html").Select(name => $"/ui/{name}").Append("/ui"))
        {
            RawAnswer answer = await node.AskAsync("GET", target, "Accept-Encoding: gzip, deflate\r\n");
            Assert.Equal((200, "gzip"), (answer.Status, answer["Content-Encoding"]));
            Assert.Equal(TypeOf(target), answer["Content-Type"]);
            string[] policy = answer["Content-Security-Policy"]!.Split("; ");
            Assert.Contains("default-src 'none'", policy);
            Assert.Contains("script-src 'self'", policy);
            Assert.Contains("style-src 'self'", policy);
            Assert.Contains("connect-src 'self'", policy);
            Assert.Contains("require-trusted-types-for 'script'", policy);
            Assert.DoesNotContain("unsafe", answer["Content-Security-Policy"], StringComparison.Ordinal);
            Assert.Equal("nosniff", answer["X-Content-Type-Options"]);
            sent += answer.Body.Length;

            RawAnswer plain = await node.AskAsync("GET", target);
            Assert.Null(plain["Content-Encoding"]);
            Assert.Equal(plain.Body, Unzip(answer.Body));
        }

        Assert.InRange(sent, 10_000, MostBytes);
    }

    [Fact]
    public async Task A_file_that_is_not_there_is_404_and_no_other_resource_of_the_program_is_sent()
    {
        await using TestNode node = await TestNode.StartAsync();
        foreach (string target in (string[])["/ui/", "/ui/none.js", "/ui/../ui/main.js", "/ui/%6dain.js", "/ui/ui/main.js"])
            AssertProblem.Is(await node.AskAsync("GET", target), 404, "path-unknown");
    }

    /// <summary>Its commands can be copied, and begin with <c>./gache</c> if the node runs from a clone.</summary>
    [Fact]
    public async Task The_page_knows_how_the_program_is_called_on_the_nodes_machine()
    {
        await using TestNode node = await TestNode.StartAsync();
        Assert.Contains($" {UiPage.Program}{OwnCommand.Typed}\"", Encoding.UTF8.GetString((await node.AskAsync("GET", "/ui")).Body), StringComparison.Ordinal);
        Assert.Contains($" {UiPage.Program}{UiPage.Installed}\"", Read("index.html"), StringComparison.Ordinal); // is replaced in a clone
    }

    [Fact]
    public async Task The_console_learns_from_the_command_table_which_commands_need_a_confirmation()
    {
        await using TestNode node = await TestNode.StartAsync();
        string html = Encoding.UTF8.GetString((await node.AskAsync("GET", "/ui")).Body);
        Dictionary<string, string> dangers = html.Split("data-dangers=\"")[1].Split('"')[0].Split(' ')
            .Select(entry => entry.Split('=')).ToDictionary(entry => entry[0], entry => entry[1]);

        foreach ((string? reason, string names) in new[]
        {
            ("deletes", "FLUSHALL FLUSHDB FT.DROPINDEX FT.DROP IMPORT XGROUP|DESTROY XGROUP|DELCONSUMER XGROUP|SETID"),
            ("slow", "KEYS"),
            ("script", "EVAL EVALSHA FCALL"),
            ("others", "SHUTDOWN CLIENT|KILL ACL|SETUSER ACL|DELUSER CONFIG|SET FUNCTION|FLUSH FUNCTION|LOAD SCRIPT|FLUSH SCRIPT|KILL"),
            (null, "INFO DEL SORT SCAN EVAL_RO FT.SEARCH FT.CREATE FT._LIST CONFIG CONFIG|GET CLIENT|LIST XGROUP|CREATE XINFO|STREAM"),
        })
        {
            Assert.All(names.Split(' '), name => Assert.Equal(reason, dangers.GetValueOrDefault(name)));
        }

        Assert.All(dangers.Values, reason => Assert.Contains($"danger.{reason}", TextsOf("en.js").Keys));
    }

    [Fact]
    public void The_page_has_nothing_inline_and_names_no_other_host()
    {
        string html = Read("index.html");
        Assert.DoesNotMatch(Inline(), html);
        foreach (string name in Names) Assert.DoesNotMatch(OtherHost(), Read(name).Replace("http://www.w3.org/2000/svg", "", StringComparison.Ordinal));
        foreach (Match file in LoadedFile().Matches(html)) Assert.Contains(file.Groups[1].Value, Names);
        foreach (Match import in Import().Matches(string.Concat(Scripts.Select(Read)))) Assert.Contains(import.Groups[1].Value, Names);
    }

    [Fact]
    public void Both_languages_have_the_same_texts_with_the_same_places_for_values()
    {
        Dictionary<string, string> english = TextsOf("en.js"), chinese = TextsOf("zh.js");
        Assert.Equal(english.Keys.Where(IsNoSingular).Order(StringComparer.Ordinal), chinese.Keys.Where(IsNoSingular).Order(StringComparer.Ordinal));
        Assert.All(english.Keys.Where(IsNoSingular), name => Assert.Equal(PlacesOf(english[name]), PlacesOf(chinese[name])));
        Assert.All(english.Concat(chinese), text => Assert.NotEmpty(text.Value));
        Assert.All(english.Keys.Concat(chinese.Keys).Where(name => !IsNoSingular(name)), name => Assert.Contains(name[..^2], english.Keys));
    }

    [Fact]
    public void Every_text_that_the_page_needs_exists_and_every_text_is_used()
    {
        string sources = string.Concat(Scripts.Where(name => name is not ("en.js" or "zh.js")).Append("index.html").Select(Read));
        string[] texts = [.. TextsOf("en.js").Keys.Where(IsNoSingular)];
        string[] asked = [.. AskedText().Matches(sources).Select(match => match.Groups[1].Value + match.Groups[2].Value).Distinct()];
        Assert.True(asked.Length > 50, string.Join(' ', asked));
        Assert.All(asked, name => Assert.Contains(name, texts));

        string[] groups = [.. AskedGroup().Matches(sources).Select(match => match.Groups[1].Value).Distinct(), "command.", "label."]; // t(`role.${role}`)
        Assert.All(texts, name => Assert.True(sources.Contains($"'{name}'", StringComparison.Ordinal) || sources.Contains($"\"{name}\"", StringComparison.Ordinal)
            || groups.Any(group => name.StartsWith(group, StringComparison.Ordinal)), $"nothing shows the text '{name}'"));
    }

    [Fact]
    public void The_page_has_a_filter_a_name_and_columns_for_each_type()
    {
        Assert.Contains($"['{string.Join("', '", DataType.All.Select(type => type.Name))}']", Read("search.js"), StringComparison.Ordinal);
        Assert.All(DataType.All, type => Assert.Contains($"type.{type.Name}", TextsOf("en.js").Keys));
        Assert.All(
            DataType.All.Where(type => type.Shape != ItemShape.Whole),
            type => Assert.Matches($@" {type.Name}: \[('index', )?'{string.Join("', '", type.PartNames)}'\]", Read("items.js")));
    }

    private static bool IsNoSingular(string name) => !name.EndsWith(".1", StringComparison.Ordinal);

    private static string[] PlacesOf(string text) => [.. Place().Matches(text).Select(match => match.Value).Distinct().Order(StringComparer.Ordinal)];

    private static Dictionary<string, string> TextsOf(string name)
    {
        string script = Read(name);
        Assert.StartsWith("export default {", script, StringComparison.Ordinal);
        return JsonElement.Parse(script["export default ".Length..].TrimEnd().TrimEnd(';')).EnumerateObject().ToDictionary(text => text.Name, text => text.Value.GetString()!);
    }

    private static string TypeOf(string target) => Path.GetExtension(target) switch
    {
        "" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".svg" => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };

    private static string Read(string name)
    {
        using var reader = new StreamReader(typeof(UiPage).Assembly.GetManifestResourceStream(UiPage.ResourcePrefix + name)!, Encoding.UTF8);
        return reader.ReadToEnd();
    }

    private static byte[] Unzip(byte[] compressed)
    {
        using var gzip = new GZipStream(new MemoryStream(compressed), CompressionMode.Decompress);
        var plain = new MemoryStream();
        gzip.CopyTo(plain);
        return plain.ToArray();
    }

    [GeneratedRegex("""<style|\sstyle=|\son[a-z]+=|<script(?![^>]*\ssrc=)|javascript:""")]
    private static partial Regex Inline();

    [GeneratedRegex("""https?://[a-z]""")]
    private static partial Regex OtherHost();

    [GeneratedRegex("""(?:src|href)="/ui/([^"]+)""")]
    private static partial Regex LoadedFile();

    [GeneratedRegex("""from '\./([^']+)'""")]
    private static partial Regex Import();

    [GeneratedRegex("""\{\w+\}""")]
    private static partial Regex Place();

    [GeneratedRegex("""\bt\('([^']+)'|data-text="([^"]+)""")]
    private static partial Regex AskedText();

    [GeneratedRegex("""\bt\(`([\w.-]+\.)\$\{""")]
    private static partial Regex AskedGroup();
}
