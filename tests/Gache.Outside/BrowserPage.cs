using System.Globalization;
using System.Net.WebSockets;
using System.Text.Json;
using Deque.AxeCore.Commons;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>A page in Debian's Chromium, driven over the browser's DevTools protocol, so that no driver is needed.</summary>
internal sealed class BrowserPage : IAsyncDisposable
{
    private const string Listening = "DevTools listening on ws://";

    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(60);

    private readonly ChildProcess browser;
    private readonly ClientWebSocket socket = new();
    private readonly Dictionary<int, TaskCompletionSource<JsonElement>> calls = [];
    private readonly Lock gate = new();
    private int lastCall;
    private int loads;

    private BrowserPage(ChildProcess browser) => this.browser = browser;

    /// <summary>What scripts threw, and what the browser refused because of the page's policy.</summary>
    public List<string> Faults { get; } = [];

    /// <summary>Opens an empty page.</summary>
    /// <param name="folder">The folder of the browser's profile.</param>
    /// <param name="language">The language that the browser's user reads.</param>
    public static async Task<BrowserPage> OpenAsync(string folder, string language = "en-US")
    {
        // Root cannot use Chromium's sandbox. The page is the test's own, so it is safe without one.
        var page = new BrowserPage(new ChildProcess("chromium", "/usr/bin/chromium",
            ["--headless", "--no-sandbox", "--disable-gpu", "--remote-debugging-port=0", $"--user-data-dir={folder}", $"--accept-lang={language}", "about:blank"], Path.GetTempPath()));
        try
        {
            string address = await Wait.ForAsync("the browser can be driven", () => Task.FromResult(page.browser.Errors.Lines.FirstOrDefault(line => line.StartsWith(Listening, StringComparison.Ordinal))), LongWait);
            using var client = new Client();
            string url = await Wait.ForAsync("the browser has a page", async () =>
            {
                Answer targets = await client.SendAsync(HttpMethod.Get, $"http://{address[Listening.Length..].Split('/')[0]}/json/list");
                return targets.Text.Length == 0 ? null : targets.Json.EnumerateArray().Where(target => target.GetProperty("type").GetString() == "page").Select(target => target.GetProperty("webSocketDebuggerUrl").GetString()).FirstOrDefault();
            }, LongWait);
            await page.socket.ConnectAsync(new Uri(url), TestContext.Current.CancellationToken);
            _ = page.ReceiveAsync();
            foreach (string domain in (string[])["Page", "Runtime", "Log"]) await page.CallAsync($"{domain}.enable");
            return page;
        }
        catch
        {
            await page.DisposeAsync();
            throw;
        }
    }

    /// <summary>Sends a command of the DevTools protocol.</summary>
    public async Task<JsonElement> CallAsync(string method, object? parameters = null)
    {
        var answer = new TaskCompletionSource<JsonElement>(TaskCreationOptions.RunContinuationsAsynchronously);
        int id;
        lock (gate) calls.Add(id = ++lastCall, answer);
        await socket.SendAsync(JsonSerializer.SerializeToUtf8Bytes(new { id, method, @params = parameters ?? new { } }), WebSocketMessageType.Text, true, TestContext.Current.CancellationToken);
        return await answer.Task.WaitAsync(LongWait, TestContext.Current.CancellationToken);
    }

    /// <summary>Loads an address.</summary>
    public async Task GoToAsync(string url) => await CallAsync("Page.navigate", new { url });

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
        JsonElement answer = await CallAsync("Runtime.evaluate", new { expression, awaitPromise = true, returnByValue = true, userGesture = true });
        if (answer.TryGetProperty("exceptionDetails", out JsonElement thrown)) throw new InvalidOperationException($"{expression}: {thrown}");
        return answer.GetProperty("result").TryGetProperty("value", out JsonElement value) ? value : default;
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
    public async Task TypeAsync(string text) => await CallAsync("Input.insertText", new { text });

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
    public async Task PressAsync(string key, bool withControl = false)
    {
        int code = key switch { "Enter" => 13, "Tab" => 9, "ArrowDown" => 40, _ => 0 };
        (string text, int modifiers) = (key == "Enter" ? "\r" : "", withControl ? 2 : 0);
        await CallAsync("Input.dispatchKeyEvent", new { type = "keyDown", key, windowsVirtualKeyCode = code, text, modifiers });
        await CallAsync("Input.dispatchKeyEvent", new { type = "keyUp", key, windowsVirtualKeyCode = code });
    }

    /// <summary>Chooses the colours and the size of the screen.</summary>
    public async Task LookAsync(string scheme, int width, int height = 900)
    {
        await CallAsync("Emulation.setEmulatedMedia", new { features = new[] { new { name = "prefers-color-scheme", value = scheme } } });
        await CallAsync("Emulation.setDeviceMetricsOverride", new { width, height, deviceScaleFactor = 1, mobile = false });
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

    public async ValueTask DisposeAsync()
    {
        socket.Dispose();
        await browser.DisposeAsync();
    }

    private async Task ReceiveAsync()
    {
        var message = new MemoryStream();
        byte[] buffer = new byte[64 * 1024];
        try
        {
            while (true)
            {
                ValueWebSocketReceiveResult part = await socket.ReceiveAsync(buffer.AsMemory(), CancellationToken.None);
                message.Write(buffer, 0, part.Count);
                if (!part.EndOfMessage) continue;
                Take(JsonElement.Parse(message.ToArray()));
                message.SetLength(0);
            }
        }
        catch (Exception closed) when (closed is WebSocketException or ObjectDisposedException or OperationCanceledException)
        {
            lock (gate) foreach (TaskCompletionSource<JsonElement> call in calls.Values) call.TrySetException(new InvalidOperationException("the browser has gone", closed));
        }
    }

    private void Take(JsonElement message)
    {
        if (message.TryGetProperty("id", out JsonElement id))
        {
            TaskCompletionSource<JsonElement>? call;
            lock (gate) calls.Remove(id.GetInt32(), out call);
            if (message.TryGetProperty("error", out JsonElement error)) call?.TrySetException(new InvalidOperationException(error.ToString()));
            else call?.TrySetResult(message.GetProperty("result"));
            return;
        }

        string method = message.GetProperty("method").GetString()!;
        JsonElement told = message.GetProperty("params");
        if (method == "Page.loadEventFired") Interlocked.Increment(ref loads);
        if (method == "Runtime.exceptionThrown") Faults.Add(told.ToString());
        if (method == "Log.entryAdded" && told.GetProperty("entry") is var entry && entry.GetProperty("source").GetString() is "security" or "javascript") Faults.Add(entry.ToString());
        if (method == "Page.javascriptDialogOpening") Faults.Add(string.Create(CultureInfo.InvariantCulture, $"a dialog opened: {told}"));
    }
}
