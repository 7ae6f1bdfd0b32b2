using System.Text.Json;
using System.Text.Json.Nodes;
using Deque.AxeCore.Commons;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>A tab in the browser that <see cref="BrowserSetup"/> chooses.</summary>
internal sealed class BrowserPage : IAsyncDisposable
{
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(60);

    private readonly Browser browser;
    private readonly BrowserRoutes routes;
    private readonly string context;
    private readonly bool isFirstTab;
    private int loads;

    private BrowserPage(Browser browser, BrowserRoutes routes, JsonElement tab, bool isFirstTab)
    {
        (this.browser, this.routes, this.isFirstTab) = (browser, routes, isFirstTab);
        context = tab.GetProperty("context").GetString()!;
        browser.Received += Take;
    }

    /// <summary>What scripts threw, and what the browser refused because of the page's policy.</summary>
    public List<string> Faults { get; } = [];

    /// <summary>Returns what the reader types into a dialog with this message. If it is null, a dialog is a fault.</summary>
    public Func<string, string>? AnswerDialog { get; set; }

    /// <summary>Starts a browser with an empty page.</summary>
    /// <param name="folder">The folder of the browser's profile.</param>
    /// <param name="language">The language that the browser's user reads.</param>
    public static async Task<BrowserPage> OpenAsync(string folder, string language = "en-US")
    {
        Browser browser = await Browser.StartAsync(folder, language);
        try
        {
            string[] events = ["log.entryAdded", "browsingContext.load", "browsingContext.userPromptOpened"];
            await browser.CallAsync("session.subscribe", new { events });
            await browser.CallAsync("script.addPreloadScript", new
            {
                functionDeclaration = """
                    () => addEventListener('securitypolicyviolation', refusal =>
                      reportError(new Error(`${refusal.effectiveDirective} has refused ${refusal.blockedURI}`)))
                    """,
            });

            // In Firefox's own first tab the address bar has the focus, so no key would press a button.
            JsonElement tab = BrowserSetup.Current.IsFirefox
                ? await browser.CallAsync("browsingContext.create", new { type = "tab" })
                : (await browser.CallAsync("browsingContext.getTree", new { })).GetProperty("contexts")[0];
            return new BrowserPage(browser, new BrowserRoutes(folder), tab, isFirstTab: true);
        }
        catch
        {
            await browser.DisposeAsync();
            throw;
        }
    }

    /// <summary>Opens an empty tab of the same browser, in a window of its own, so that this one stays visible.</summary>
    public async Task<BrowserPage> OpenTabAsync() =>
        new(browser, routes, await browser.CallAsync("browsingContext.create", new { type = "window" }), isFirstTab: false);

    /// <summary>Runs a script in each page that this tab loads from now on, before the page's own scripts.</summary>
    public Task BeforeEachPageAsync(string script) =>
        browser.CallAsync("script.addPreloadScript", new { functionDeclaration = $"() => {{ {script} }}", contexts = (string[])[context] });

    /// <summary>Loads an address of a node. Behind HAProxy, the page and each of its requests go to any node of that cluster.</summary>
    /// <param name="url">The address.</param>
    /// <param name="staysAtNode">True if the test is about this very node. HAProxy then knows no other.</param>
    public async Task GoToAsync(string url, bool staysAtNode = false)
    {
        url = await routes.ToAsync(url, staysAtNode);
        await browser.CallAsync("browsingContext.navigate", new { context, url, wait = "complete" });
    }

    /// <summary>Loads the page again, and waits for it.</summary>
    public Task ReloadAsync() => browser.CallAsync("browsingContext.reload", new { context, wait = "complete" });

    /// <summary>Does something that reloads the page, and waits for the new page. The old one drops calls when it goes.</summary>
    public async Task ReloadByAsync(Func<Task> action)
    {
        int before = Volatile.Read(ref loads);
        await action();
        await Wait.UntilAsync("the page is loaded again", () => Task.FromResult(Volatile.Read(ref loads) > before), LongWait);
    }

    /// <summary>Runs an expression in the page, and returns its value. It waits for promises.</summary>
    public async Task<JsonElement> RunAsync(string expression)
    {
        JsonElement answer = await browser.CallAsync(
            "script.evaluate", new { expression, target = new { context }, awaitPromise = true, userActivation = true });
        if (answer.TryGetProperty("exceptionDetails", out JsonElement thrown))
            throw new InvalidOperationException($"{expression}: {thrown}");
        return JsonSerializer.SerializeToElement(ValueOf(answer.GetProperty("result")));
    }

    /// <summary>Returns what a reader sees in an element; an empty text if it is not there.</summary>
    public async Task<string> TextAsync(string selector = "body") => (await RunAsync($"document.querySelector({JsonSerializer.Serialize(selector)})?.innerText ?? ''")).GetString()!;

    /// <summary>Waits until an element shows a text.</summary>
    public async Task ShowsAsync(string selector, string text, TimeSpan? within = null)
    {
        string seen = "";
        try
        {
            await Wait.UntilAsync($"{selector} shows '{text}'", async () => (seen = await TextAsync(selector)).Contains(text, StringComparison.Ordinal), within ?? LongWait);
        }
        catch (TimeoutException late)
        {
            throw new TimeoutException($"{late.Message}; it shows:\n{seen}\nfaults: {string.Join('\n', Faults)}", late);
        }
    }

    /// <summary>Clicks an element as soon as it is there.</summary>
    public Task ClickAsync(string selector) => Wait.UntilAsync($"{selector} can be clicked", async () =>
        (await RunAsync($"(() => {{ const one = document.querySelector({JsonSerializer.Serialize(selector)}); one?.click(); return !!one; }})()")).GetBoolean(), LongWait);

    /// <summary>Types a text where the focus is, as a person does.</summary>
    public Task TypeAsync(string text) => RunAsync($"document.execCommand('insertText', false, {JsonSerializer.Serialize(text)})");

    /// <summary>Replaces the text of a field.</summary>
    public async Task FillAsync(string selector, string text)
    {
        await RunAsync($"{{ const field = document.querySelector('{selector}'); field.focus(); field.select(); }}");
        await TypeAsync(text);
    }

    /// <summary>Replaces the text of a field, and presses Enter.</summary>
    public async Task EnterAsync(string selector, string text)
    {
        await FillAsync(selector, text);
        await PressAsync("Enter");
    }

    /// <summary>Waits until an expression is true.</summary>
    public Task UntilAsync(string expression) =>
        Wait.UntilAsync(expression, async () => (await RunAsync($"Boolean({expression})")).GetBoolean(), LongWait);

    /// <summary>Follows the link to a view of <c>/ui</c>.</summary>
    public async Task ViewAsync(string view)
    {
        await ClickAsync($"[data-view={view}]:not([hidden])");
        await UntilAsync($"!document.getElementById('{view}').hidden");
    }

    /// <summary>Presses a key.</summary>
    public Task PressAsync(string key, bool withControl = false)
    {
        string code = key switch // as WebDriver numbers them
        {
            "Backspace" => "\ue003",
            "Tab" => "\ue004",
            "Enter" => "\ue006",
            "Escape" => "\ue00c",
            "ArrowUp" => "\ue013",
            "ArrowDown" => "\ue015",
            _ => key,
        };
        string[] keys = withControl ? ["\ue009", code] : [code];
        object[] actions =
            [.. keys.Select(value => new { type = "keyDown", value }), .. keys.Reverse().Select(value => new { type = "keyUp", value })];
        object keyboard = new { type = "key", id = "keyboard", actions };
        return browser.CallAsync("input.performActions", new { context, actions = (object[])[keyboard] });
    }

    /// <summary>Chooses the size of the screen, and the colours of the loaded page.</summary>
    public async Task LookAsync(string scheme, int width, int height = 900)
    {
        await browser.CallAsync("browsingContext.setViewport", new { context, viewport = new { width, height } });
        await RunAsync($"document.documentElement.style.colorScheme = '{scheme}'");
    }

    /// <summary>Returns what axe finds that keeps people with disabilities from using the page.</summary>
    public async Task<string[]> FindBarriersAsync()
    {
        await RunAsync(new BundledAxeScriptProvider().GetScript());
        JsonElement found = await RunAsync("""
            axe.run(document, { resultTypes: ['violations'] }).then(told => told.violations.map(one =>
              `${one.id}: ${one.nodes.map(node => node.html + ' ' + node.failureSummary).join('; ')}`))
            """);
        return found.Deserialize<string[]>()!;
    }

    /// <summary>Closes the tab. The first tab ends the browser.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!isFirstTab)
        {
            await browser.CallAsync("browsingContext.close", new { context });
            return;
        }

        await browser.DisposeAsync();
        await routes.DisposeAsync();
    }

    /// <summary>Converts a value of the protocol to JSON. Elements, functions and <c>undefined</c> become null.</summary>
    private static JsonNode? ValueOf(JsonElement remote) => !remote.TryGetProperty("value", out JsonElement value) ? null
        : remote.GetProperty("type").GetString() switch
        {
            "string" or "number" or "boolean" => JsonValue.Create(value),
            "array" => new JsonArray([.. value.EnumerateArray().Select(ValueOf)]),
            "object" => new JsonObject(value.EnumerateArray().Select(pair => KeyValuePair.Create(pair[0].GetString()!, ValueOf(pair[1])))),
            _ => null,
        };

    private void Take(string name, JsonElement told)
    {
        JsonElement source = name == "log.entryAdded" ? told.GetProperty("source") : told;
        if (!source.TryGetProperty("context", out JsonElement tab) || tab.GetString() != context) return;
        if (name == "browsingContext.load") Interlocked.Increment(ref loads);
        if (name == "log.entryAdded" && told.GetProperty("type").GetString() == "javascript") Faults.Add(told.ToString());
        if (name != "browsingContext.userPromptOpened") return;
        string? userText = AnswerDialog?.Invoke(told.GetProperty("message").GetString()!);
        if (userText is null) Faults.Add($"a dialog opened: {told}");
        else _ = browser.CallAsync("browsingContext.handleUserPrompt", new { context, accept = true, userText });
    }
}
