using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Changes keys in <c>/ui</c> of a follower, and reads the results with a Redis client.</summary>
public sealed class UiEditTests(UiCollectionTests.Three three) : IClassFixture<UiCollectionTests.Three>, IAsyncLifetime
{
    private BrowserPage Page => three.Page;

    /// <summary>Discards the text that a failed test has left.</summary>
    public async ValueTask InitializeAsync() =>
        await Page.RunAsync($"import('/ui/editor.js').then(editor => editor.enterEditor('{Guid.NewGuid()}'))");

    public ValueTask DisposeAsync()
    {
        Assert.Empty(Page.Faults);
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Two_browsers_edit_one_document_and_neither_loses_its_change()
    {
        await using BrowserPage other = await BrowserPage.OpenAsync(three.Shard.Folder["other"]);
        await other.GoToAsync($"{three.Shard.First.Url}/ui");
        await other.ShowsAsync("#count", "key");
        foreach (int db in (int[])[0, 2])
        {
            await Page.RunAsync($"location.hash = '#prefix=shop&db={db}'");
            await Page.UntilAsync($"prefix.value === 'shop' && database.value === '{db}'");
            await Page.ClickAsync("#create");
            await Page.FillAsync("#new-name", "shop");
            await Page.PressAsync("Tab");
            await Page.PressAsync("ArrowDown");
            await Page.FillAsync("#new-ttl", "1d");
            await Page.FillAsync("#text", """{"id":9223372036854775807,"2":1.0,"1":"😀","limits":{"cart":20},}""");
            await SaveAsync(Page, "#notice", "must be valid JSON");
            await ReplaceAsync(Page, ",}", "}");
            await SaveAsync(Page, "#list", "shop\nJSON\n66 B");

            await EditAsync(Page, "shop", db);
            await EditAsync(other, "shop", db);
            await ReplaceAsync(Page, ": 20", ": 50");
            await ReplaceAsync(other, ": 20", ": 20, \"wishes\": 7");
            await SaveAsync(Page, "#value pre", "\"cart\": 50");
            await SaveAsync(other, "#theirs ins", "\"cart\": 50");
            await other.PressAsync("Enter"); // merges
            await other.ShowsAsync("#notice", "has both changes");
            await SaveAsync(other, "#value pre", "wishes");

            string both = """{"id":9223372036854775807,"2":1.0,"1":"😀","limits":{"cart":50,"wishes":7}}""";
            Assert.Equal($"\"{Utf8(both)}\"", await AskAsync("JSON.GET shop", db));
            Assert.InRange(await TtlAsync("shop", db), 80_000, 86_400);
            await Page.ShowsAsync("#value pre", "wishes");
        }

        Assert.Empty(other.Faults);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public async Task An_edit_keeps_the_ttl_and_each_byte_that_was_not_touched(int db)
    {
        const string Rest = "\r\nb=\u00a0\u202e😀\t\nc=</textarea>\r";
        await AskAsync(Utf8($"SET ini \ufeffa=1{Rest}d=4\r\n\n EX 9000"), db);
        await EditAsync(Page, "ini", db);
        await ReplaceAsync(Page, "a=1", "a=2\nnew");
        await ReplaceAsync(Page, "d=4", "d=5");
        await SaveAsync(Page, "#value pre", "d=5");
        Assert.Equal(Utf8($"\"\ufeffa=2\r\nnew{Rest}d=5\r\n\n\""), await AskAsync("GET ini", db));
        Assert.InRange(await TtlAsync("ini", db), 7_000, 9_000);
    }

    [Fact]
    public async Task The_users_text_outlives_conflicts_other_views_and_the_key_itself()
    {
        await AskAsync("SET note old EX 9000");
        await EditAsync(Page, "note");
        await Page.FillAsync("#text", "mine");
        await AskAsync("SET note <img/src=x>");
        await SaveAsync(Page, "#theirs ins", "<img/src=x>");
        await Page.ClickAsync("#merge");
        await Page.ShowsAsync("#notice", "both changed the same part");
        Assert.Empty(await Page.FindBarriersAsync());
        await AskAsync("SET note newer");
        await Page.ClickAsync("#overwrite"); // only the version that the user saw
        await Page.ShowsAsync("#theirs ins", "newer");

        await Page.ViewAsync("cluster");
        await Page.RunAsync("location.hash = '#prefix=&db=7'");
        await Page.ShowsAsync("#editor-title", "database 0");
        await Page.ClickAsync("#create");
        await Page.ShowsAsync("#notice", "cancel this edit first");
        await AskAsync("DEL note");
        await SaveAsync(Page, "#notice", "was deleted");
        await AskAsync("SADD note member");
        await SaveAsync(Page, "#notice", "exists already");
        await AskAsync("DEL note");
        await SaveAsync(Page);
        Assert.Equal("\"mine\"", await AskAsync("GET note"));
        Assert.InRange(await TtlAsync("note"), 7_000, 9_000);
    }

    [Fact]
    public async Task Broken_json_needs_a_confirmation_and_a_retry_after_a_lost_answer_is_no_conflict()
    {
        await AskAsync("SET lost [1,\n2]");
        await EditAsync(Page, "lost");
        await ReplaceAsync(Page, "2", "2,");
        await Page.ShowsAsync("#check", "line 2, column 3");
        await SaveAsync(Page, "#notice", "your text is not");
        await LoseAnswerAsync("IFEQ");
        await Page.ClickAsync("#save-anyway");
        await Page.ShowsAsync("#notice", "May have been saved: the node did not answer.");
        await Page.ClickAsync("#save");
        await Page.ClickAsync("#save-anyway");
        await Page.UntilAsync("editor.hidden");
        Assert.Equal("\"[1,\n2,]\"", await AskAsync("GET lost"));
    }

    [Fact]
    public async Task A_keyboard_creates_a_key_changes_its_ttl_and_deletes_it()
    {
        await Page.RunAsync("location.hash = '#prefix=typed%3A'");
        await Page.ShowsAsync("#path", "typed:");
        await Page.RunAsync("prefix.focus()");
        await TabToAsync("#create");
        await Page.PressAsync("Enter");
        await Page.TypeAsync("one");
        await TabToAsync("#text");
        await Page.TypeAsync("first");
        await Page.PressAsync("Escape");
        await Page.ShowsAsync("#notice", "Discard your changes?");
        await Page.PressAsync("Enter"); // keeps them
        await Page.PressAsync("Enter");
        await SaveAsync(Page, "#list", "one\nstring\n6 B\n–");
        await Page.ShowsAsync("#value pre", "first");

        await TabToAsync("[data-do=ttl]");
        await Page.PressAsync("Enter");
        await Page.EnterAsync("#ttl", "0");
        await Page.ShowsAsync(".change", "above zero");
        await Page.EnterAsync("#ttl", " 2D 90 min");
        await Page.UntilAsync("!document.querySelector('.change')");
        await Page.ShowsAsync("#list", "2 d 1 h");
        await Page.ShowsAsync("#value .facts", "expires in 2 d 1 h");
        await Page.PressAsync("Enter");
        await Page.PressAsync("Enter"); // the rounded TTL in the form is not stored
        await Page.UntilAsync("!document.querySelector('.change')");
        Assert.InRange(await TtlAsync("typed:one"), (49 * 3_600) + 1, 50 * 3_600);
        await Page.PressAsync("Enter");
        await Page.EnterAsync("#ttl", " ");
        await Page.UntilAsync("!document.querySelector('.change')");
        Assert.Equal(-1, await TtlAsync("typed:one"));

        await TabToAsync("[data-do=delete]");
        for (int presses = 0; presses < 3; presses++) await Page.PressAsync("Enter"); // asks, cancels and asks
        Assert.Equal("\"first\n\"", await AskAsync("GET typed:one"));
        await Page.PressAsync("Tab");
        await Page.PressAsync("Enter");
        await Page.ShowsAsync("#value", "does not exist any more");

        Task TabToAsync(string selector) => Wait.UntilAsync($"Tab reaches {selector}", async () =>
        {
            await Page.PressAsync("Tab");
            return (await Page.RunAsync($"document.activeElement.matches('{selector}')")).GetBoolean();
        });
    }

    [Fact]
    public async Task A_field_is_edited_in_its_row_keeps_its_TTL_and_never_overwrites_another_change()
    {
        await AskAsync("HSET ann gone 1 city Bern", db: 4);
        await Page.RunAsync("location.hash = '#prefix=ann&db=4&key=ann'");
        await Page.ClickAsync("[data-field=city] + td [data-change=edit]");
        await ReplaceAsync(Page, "Bern", "<b>Oslo");
        await AskAsync("HSETEX ann EX 5000 FIELDS 1 city Rome", db: 4);
        await Page.ClickAsync("[data-field=gone] + td [data-change=remove]");
        await Page.ClickAsync(".change button.bad");
        await Page.UntilAsync("!document.querySelector('.change')"); // the answer moves the focus, and the watch may be faster
        await Page.ShowsAsync("#value .facts", "1 field");
        await Page.RunAsync("text.focus()");

        await SaveAsync(Page, "[data-field=city] #theirs ins", "Rome");
        Assert.Equal("\"Rome\"", await AskAsync("HGET ann city", db: 4));
        Assert.Empty(await Page.FindBarriersAsync());
        await Page.ClickAsync("#overwrite");
        await Page.UntilAsync("editor.hidden"); // the watch may bring the new value before the save is answered
        await Page.ShowsAsync("[data-field=city] > bdi", "<b>Oslo");
        Assert.Matches(@":(5000|4\d{3})\b", await AskAsync("HTTL ann FIELDS 1 city", db: 4));

        await Page.ClickAsync("[data-change=add]");
        await Page.TypeAsync("city");
        await SaveAsync(Page, "#notice", "exists already");
        await Page.FillAsync("#new-name", "age");
        await Page.FillAsync("#text", "7");
        await SaveAsync(Page, "[data-field=age]", "7");
    }

    [Fact]
    public async Task An_item_of_a_list_that_has_moved_is_saved_only_after_the_user_has_found_it_again()
    {
        await AskAsync("RPUSH q j1 j2 j3 j4 j5");
        await ChooseAsync("q", row: 2, "edit");
        await Page.FillAsync("#text", "mine");
        await AskAsync("LPOP q");
        await AskAsync("RPUSH q j6"); // the length is the same again
        await SaveAsync(Page, "#notice", "Not saved: the list has changed");
        Assert.Equal("j2 j3 j4 j5 j6", await ListAsync("q"));
        Assert.Equal("", await Page.TextAsync("#overwrite"));

        await Page.ShowsAsync(".items", "4\tj6"); // the page may show the list between the pop and the push for a second
        await Page.ClickAsync(".items tbody tr:nth-child(2) [data-change=edit]");
        await SaveAsync(Page, ".items", "1\tmine");
        Assert.Equal("j2 mine j4 j5 j6", await ListAsync("q"));
    }

    [Fact]
    public async Task A_filtered_item_that_has_moved_is_not_taken_for_an_equal_one()
    {
        await AskAsync("RPUSH pings a b ping c d");
        await OpenAsync(Page, "pings", db: 0);
        await Page.ShowsAsync(".items", "ping");
        await Page.EnterAsync("#filter", "ping");
        await Page.UntilAsync("document.querySelectorAll('.items tbody tr').length === 1");
        await Page.ClickAsync("[data-change=edit]");
        await Page.FillAsync("#text", "mine");
        foreach (string command in (string[])["LPOP pings 3", "RPUSH pings ping e f"]) await AskAsync(command);

        await SaveAsync(Page, "#notice", "Not saved: the list has changed");
        Assert.Equal("c d ping e f", await ListAsync("pings"));
    }

    [Fact]
    public async Task A_member_that_is_corrected_after_a_lost_answer_is_stored_once()
    {
        await AskAsync("SADD labels old");
        await ChooseAsync("labels", row: 0, "edit");
        await Page.FillAsync("#text", "new1");
        await LoseAnswerAsync("EVAL");
        await SaveAsync(Page, "#notice", "May have been saved");
        await Page.FillAsync("#text", "new2");
        await SaveAsync(Page, ".items", "new2");
        await Page.UntilAsync("editor.hidden");
        Assert.Equal((":1", ":1"), (await AskAsync("SCARD labels"), await AskAsync("SISMEMBER labels new2")));
    }

    [Theory]
    [InlineData("a b a", 2, null, "a b")]
    [InlineData("a b a", 0, null, "b a")]
    [InlineData("a b a c a", 2, null, "a b c a")]
    [InlineData("a a a", 1, "LPOP", "a a")]
    public async Task Remove_takes_the_chosen_one_of_equal_items_or_none(string items, int row, string? meanwhile, string expected)
    {
        string key = $"equal{items.Length}{row}";
        await AskAsync($"RPUSH {key} {items}");
        await ChooseAsync(key, row, "remove");
        if (meanwhile is not null) await AskAsync($"{meanwhile} {key}");
        await Page.ClickAsync(".change button.bad");
        if (meanwhile is null) await Page.UntilAsync("!document.querySelector('.change')");
        else await Page.ShowsAsync(".change", "Not saved: the list has changed");
        Assert.Equal(expected, await ListAsync(key));
    }

    [Theory]
    [InlineData("RPUSH twolist 0.1", "LSET twolist 0 ", "LINDEX twolist 0")]
    [InlineData("ZADD twoscores 0.1 m", "ZADD twoscores {0} m", "ZSCORE twoscores m")]
    [InlineData("HSET twofields f 0.1", "HSET twofields f ", "HGET twofields f")]
    public async Task The_second_change_of_an_item_is_told_about_the_first(string create, string change, string read)
    {
        string key = create.Split(' ')[1];
        await AskAsync(create);
        await ChooseAsync(key, row: 0, "edit");
        await Page.FillAsync("#text", "7");
        await ChangeAsync(5);
        await SaveAsync(Page, "#notice", "Not saved: somebody else has changed this value.");
        Assert.Equal(("5", "\"5\""), ((await Page.TextAsync("#theirs ins")).Trim(), await AskAsync(read)));
        await Page.ClickAsync("#overwrite");
        await Page.UntilAsync("editor.hidden");
        Assert.Equal("\"7\"", await AskAsync(read));

        await Page.ShowsAsync("[data-field]", "7");
        await Page.ClickAsync("[data-change=remove]");
        await ChangeAsync(9);
        await Page.ClickAsync(".change button.bad");
        await Page.ShowsAsync(".change", "Not saved: ");
        Assert.Equal("\"9\"", await AskAsync(read));

        Task ChangeAsync(int to) =>
            AskAsync(change.EndsWith(' ') ? $"{change}{to}" : change.Replace("{0}", $"{to}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_score_that_is_no_number_is_refused_with_the_reason()
    {
        await AskAsync("ZADD wrongscore 1 m");
        await ChooseAsync("wrongscore", row: 0, "edit");
        await Page.FillAsync("#text", "1,5");
        await SaveAsync(Page, "#notice", "Not saved: a score must be a number");
        await Page.FillAsync("#text", " -inf ");
        await SaveAsync(Page, "[data-field]", "-inf");
    }

    [Fact]
    public async Task A_binary_value_is_edited_with_escapes_and_keeps_its_TTL()
    {
        await AskAsync("HSETEX blob EX 5000 FIELDS 1 f \u00ff\0\\old");
        await ChooseAsync("blob", row: 0, "edit");
        await ReplaceAsync(Page, "old", @"\xFEnew");
        await SaveAsync(Page, "[data-field=f] > bdi", @"\xff\x00\x5c\xfenew");
        Assert.Matches(@":(5000|4\d{3})\b", await AskAsync("HTTL blob FIELDS 1 f"));

        await AskAsync("SET bytes \u00ffold EX 5000");
        await EditAsync(Page, "bytes");
        await ReplaceAsync(Page, "old", "new");
        await SaveAsync(Page, "#value pre", "ff 6e 65 77");
        Assert.InRange(await TtlAsync("bytes"), 4_000, 5_000);
    }

    [Fact]
    public async Task Each_type_gets_and_loses_items_in_place()
    {
        foreach ((string create, string? name, string value, string shown) in new[]
        {
            ("SADD kind:set a", null, "it's\n\"b\"", "\"b\""), ("ZADD kind:zset 1 a", "b", "+inf", "b\tinf"),
            ("RPUSH kind:list a", null, "b", "1\tb"), ("XADD kind:stream 1-1 f a", "g", "b", "g b"),
        })
        {
            string key = create.Split(' ')[1].Replace(":", "%3A", StringComparison.Ordinal);
            await AskAsync(create);
            await Page.RunAsync($"location.hash = '#prefix=kind&key={key}'");
            await Page.ShowsAsync("#value h3", create.Split(' ')[1]);
            await Page.ClickAsync("[data-change=add]");
            if (name is not null) await Page.TypeAsync(name);
            await Page.FillAsync("#text", value);
            await SaveAsync(Page, ".items", shown);
            await Page.ShowsAsync("#value .facts > span", "2 ");
            await Page.ClickAsync("[data-change=remove]");
            await Page.ClickAsync(".change button.bad");
            await Page.ShowsAsync("#value .facts > span", "1 ");
        }

        await AskAsync("SADD tags old taken");
        await OpenAsync(Page, "tags", db: 0);
        await Page.ClickAsync("[data-field=old] + td [data-change=edit]");
        await Page.FillAsync("#text", "taken");
        await SaveAsync(Page, "#notice", "Not saved: this item exists already.");
        await Page.FillAsync("#text", "new");
        await SaveAsync(Page, "[data-field=new]", "new");
        Assert.Equal(":2", await AskAsync("SCARD tags"));
    }

    [Fact]
    public async Task A_failed_save_says_what_became_of_it_and_the_next_try_knows_its_own_key()
    {
        foreach ((string key, string second) in new[] { ("lost1", "first"), ("lost2", "typed on") })
        {
            await Page.ClickAsync("#create");
            await Page.FillAsync("#new-name", key);
            await Page.FillAsync("#new-ttl", "1h");
            await Page.FillAsync("#text", "first");
            await LoseAnswerAsync("NX");
            await SaveAsync(Page, "#notice", "May have been saved: the node did not answer.");
            await Page.FillAsync("#text", second);
            await SaveAsync(Page, "#value h3", key);
            await Page.UntilAsync("editor.hidden");
            int db = int.Parse((await Page.RunAsync("database.value")).GetString()!, CultureInfo.InvariantCulture);
            Assert.Equal($"\"{second}\"", await AskAsync($"GET {key}", db));
            Assert.InRange(await TtlAsync(key, db), 3_000, 3_600);
        }

        await AskAsync("RPUSH lostlist a");
        await OpenAsync(Page, "lostlist", db: 0);
        await Page.ClickAsync("[data-change=add]");
        await Page.TypeAsync("b");
        await LoseAnswerAsync("RPUSH", "Response.json([{ error: 'OOM no memory' }])", isSent: false);
        await SaveAsync(Page, "#notice", "Not saved: OOM");
        await LoseAnswerAsync("RPUSH", "Response.json([{ error: 'ERR outcome unknown: read the key before you retry' }])");
        await SaveAsync(Page, "#notice", "May have been saved: ERR outcome unknown");
        await SaveAsync(Page, "#notice", "may add it twice");
        Assert.Equal("a b", await ListAsync("lostlist"));
    }

    [Theory]
    [InlineData("SETRANGE large 2000000 x", "too large")]
    [InlineData("SETRANGE huge 20000000 x", "GETRANGE")]
    public async Task A_huge_value_can_be_deleted_but_not_edited(string command, string reason)
    {
        string key = command.Split(' ')[1];
        await AskAsync(command);
        await OpenAsync(Page, key, db: 0);
        await Page.ShowsAsync("#value", reason);
        Assert.Equal("", await Page.TextAsync("[data-do=edit]"));
        await Page.ClickAsync("[data-do=delete]");
        await Page.ClickAsync(".change .bad");
        await Page.ShowsAsync("#value", "does not exist any more");
    }

    [Theory]
    [InlineData("mergeLines", "a\r\nb\nc", "A\r\nb\nc", "a\r\nB\nc\nd", "A\r\nB\nc\nd")]
    [InlineData("mergeLines", "a\nb\nc\n", "b\nC\n", "b\nc\n", "b\nC\n")]
    [InlineData("mergeLines", "a\nb\nc\n", "c\n", "a\nB\nc\n", null)]
    [InlineData("mergeLines", "a\n", "a\nb\n", "a\nc\n", null)]
    [InlineData("mergeMembers", """{"a":1,"b":[1]}""", """{"b":[1],"c":null}""", """{"a":1,"b":[2]}""", """{"b":[2],"c":null}""")]
    [InlineData("mergeMembers", """{"a":1}""", "{}", """{"a":1.0}""", null)]
    [InlineData("mergeMembers", """{"a":1}""", """{"x":1,"a":1}""", """{"a":1,"x":2}""", null)]
    public async Task A_merge_has_both_changes_or_is_refused(string merge, string old, string mine, string theirs, string? expected)
    {
        string versions = JsonSerializer.Serialize<string[]>([old, mine, theirs]);
        Assert.Equal(expected, (await Page.RunAsync($"import('/ui/merge.js').then(all => all.{merge}(...{versions}))")).GetString());
    }

    /// <summary>Returns a character for each byte of a text, as the Redis client of the tests has it.</summary>
    private static string Utf8(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    private static async Task OpenAsync(BrowserPage page, string key, int db)
    {
        await page.RunAsync($"location.hash = '#prefix={key}&db={db}&key={key}'");
        await page.UntilAsync($"prefix.value === '{key}' && database.value === '{db}'");
    }

    private static async Task EditAsync(BrowserPage page, string key, int db = 0)
    {
        await OpenAsync(page, key, db);
        await page.ClickAsync("[data-do=edit]");
    }

    /// <summary>Selects a part of the editor's text, and types over it.</summary>
    private static async Task ReplaceAsync(BrowserPage page, string old, string text)
    {
        await page.RunAsync($"{{ const at = text.value.indexOf('{old}'); text.focus(); text.setSelectionRange(at, at + {old.Length}); }}");
        await page.TypeAsync(text);
    }

    /// <summary>Presses Ctrl+Enter, and waits for the node's answer, and then for a text.</summary>
    private static async Task SaveAsync(BrowserPage page, string selector = "body", string text = "")
    {
        await page.PressAsync("Enter", withControl: true);
        await page.UntilAsync("editor.hidden || !text.readOnly");
        await page.ShowsAsync(selector, text);
    }

    /// <summary>Opens a collection, and presses a button in one of its rows.</summary>
    private async Task ChooseAsync(string key, int row, string verb)
    {
        await OpenAsync(Page, key, db: 0);
        await Page.ClickAsync($"[data-change={verb}][data-row='{row}']");
    }

    /// <summary>Replaces the answer to the next request that has a text in its body. By default its connection breaks.</summary>
    private async Task LoseAnswerAsync(string text, string answer = "Promise.reject(new TypeError('lost'))", bool isSent = true) =>
        await Page.RunAsync($$"""
            (plain => window.fetch = async (path, options) => {
              if (!options.body?.includes('"{{text}}"')) return plain(path, options);
              window.fetch = plain;
              if ({{(isSent ? "true" : "false")}}) await plain(path, options);
              return {{answer}};
            })(fetch) && true
            """);

    private async Task<string> ListAsync(string key) =>
        (await AskAsync($"EVAL return(table.concat(redis.call('LRANGE',KEYS[1],0,-1),'\\32')) 1 {key}")).Trim('"');

    private async Task<long> TtlAsync(string key, int db = 0) =>
        long.Parse((await AskAsync($"TTL {key}", db)).AsSpan(1), CultureInfo.InvariantCulture);

    private async Task<string> AskAsync(string command, int db = 0)
    {
        using var redis = new RedisCaller(three.Shard.First);
        string reply = (await redis.RepeatAsync($"SELECT {db}", command))[1];
        Assert.False(reply.StartsWith('-'), reply);
        return reply;
    }
}
