using System.Collections.Concurrent;
using System.Net.WebSockets;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>A running Chromium or Firefox, driven over WebDriver BiDi. Firefox speaks it itself, and Chromium through its driver.</summary>
internal sealed partial class Browser : IAsyncDisposable
{
    private readonly ChildProcess process;
    private readonly ClientWebSocket socket = new();
    private readonly ConcurrentDictionary<int, TaskCompletionSource<JsonElement>> calls = [];
    private int lastCall;

    private Browser(ChildProcess process) => this.process = process;

    /// <summary>Reports each subscribed event, with its name and its parameters.</summary>
    public event Action<string, JsonElement>? Received;

    /// <summary>Starts the browser of <see cref="BrowserSetup.Current"/>.</summary>
    /// <param name="folder">The folder of the browser's profile.</param>
    /// <param name="language">The language that the browser's user reads.</param>
    public static async Task<Browser> StartAsync(string folder, string language)
    {
        Directory.CreateDirectory(folder);
        var capabilities = new Dictionary<string, object> { ["unhandledPromptBehavior"] = new { @default = "ignore" } };
        if (!BrowserSetup.Current.IsFirefox) capabilities["goog:chromeOptions"] = ChromiumOptions(folder, language);
        var browser = new Browser(BrowserSetup.Current.IsFirefox
            ? StartFirefox(folder, language)
            : new ChildProcess("chromium", "/usr/bin/chromedriver", ["--port=0"], folder));
        try
        {
            Match listening = await Wait.ForAsync("the browser can be driven", () =>
                Task.FromResult(Listening().Match(browser.process.Log.ToString()) is { Success: true } match ? match : null));
            var address = new Uri($"ws://127.0.0.1:{listening.Groups[1].Value}/session");
            await browser.socket.ConnectAsync(address, TestContext.Current.CancellationToken);
            _ = browser.ReceiveAsync();
            await browser.CallAsync("session.new", new { capabilities = new { alwaysMatch = capabilities } });
            return browser;
        }
        catch
        {
            await browser.DisposeAsync();
            throw;
        }
    }

    /// <summary>Sends a command of WebDriver BiDi, and returns its result.</summary>
    /// <exception cref="InvalidOperationException">The browser has refused the command, or has ended.</exception>
    public async Task<JsonElement> CallAsync(string method, object parameters)
    {
        var answer = new TaskCompletionSource<JsonElement>(TaskCreationOptions.RunContinuationsAsynchronously);
        int id = Interlocked.Increment(ref lastCall);
        calls[id] = answer;
        byte[] command = JsonSerializer.SerializeToUtf8Bytes(new { id, method, @params = parameters });
        await socket.SendAsync(command, WebSocketMessageType.Text, true, TestContext.Current.CancellationToken);
        return await answer.Task.WaitAsync(Wait.Deadline, TestContext.Current.CancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await process.DisposeAsync();
        socket.Dispose();
    }

    /// <summary>Root cannot use Chromium's sandbox. The page is the test's own, so it is safe without one.</summary>
    private static object ChromiumOptions(string folder, string language) => new
    {
        binary = "/usr/bin/chromium",
        args = (string[])
        [
            "--headless", "--no-sandbox", "--disable-gpu", "--disable-component-update",
            $"--user-data-dir={folder}", $"--accept-lang={language}",
        ],
    };

    private static ChildProcess StartFirefox(string folder, string language)
    {
        // Without names and proxies, Firefox cannot call its maker's services. Spare processes would only slow its start.
        File.WriteAllText(Path.Combine(folder, "user.js"), $"""
            user_pref("intl.accept_languages", "{language}");
            user_pref("network.dns.disabled", true);
            user_pref("network.proxy.type", 0);
            user_pref("dom.ipc.processPrelaunch.enabled", false);
            """);
        string[] arguments = ["--headless", "--no-remote", "--profile", folder, "--remote-debugging-port=0", "about:blank"];
        return new ChildProcess("firefox", "/usr/bin/firefox-esr", arguments, folder, new Dictionary<string, string> { ["HOME"] = folder });
    }

    [GeneratedRegex(@"(?:BiDi listening on ws://127\.0\.0\.1:|started successfully on port )(\d+)")]
    private static partial Regex Listening();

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
                if (!part.EndOfMessage || part.MessageType == WebSocketMessageType.Close) continue;
                Take(JsonElement.Parse(message.ToArray()));
                message.SetLength(0);
            }
        }
        catch (Exception closed) when (closed is WebSocketException or ObjectDisposedException or OperationCanceledException)
        {
            var gone = new InvalidOperationException("the browser has gone", closed);
            foreach (TaskCompletionSource<JsonElement> call in calls.Values) call.TrySetException(gone);
        }
    }

    private void Take(JsonElement message)
    {
        if (!message.TryGetProperty("id", out JsonElement id))
        {
            Received?.Invoke(message.GetProperty("method").GetString()!, message.GetProperty("params"));
            return;
        }

        calls.TryRemove(id.GetInt32(), out TaskCompletionSource<JsonElement>? call);
        if (message.TryGetProperty("result", out JsonElement result)) call?.TrySetResult(result);
        else call?.TrySetException(new InvalidOperationException(message.ToString()));
    }
}
