using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Sends the requests that <c>/docs</c> offers, in the order of the page, from a follower that would redirect them.</summary>
public sealed class DocsPageTests : IAsyncLifetime
{
    private const string Response = "section[aria-label=Response]";

    /// <summary>The operations that are clicked unless <c>GACHE_DOCS_CLICKS=all</c>. Scalar needs a second to draw each one.</summary>
    private static readonly string[] Clicked =
    [
        "POST /key/{key}", "GET /key/{key}", "PUT /key/{key}", "PATCH /key/{key}", "DELETE /keys", "POST /batch",
        "POST /cluster/maintenance", "DELETE /apps/{name}", "POST /redis/{command}",
    ];

    private static readonly string[] Mine = ["greeting", "shop", "user:1", "tmp:1", "a", "visits", "name"];

    private readonly List<string> questions = [];
    private Shard shard = null!;
    private Node follower = null!;
    private BrowserPage page = null!;
    private Operation[] operations = [];

    private enum Offer
    {
        Works,
        NeedsName,
        NeedsConfirmation,
    }

    public async ValueTask InitializeAsync()
    {
        shard = await Shard.StartAsync(3, [.. Shard.Steady, "--routing", "redirect"]);
        Node leader = await shard.LeaderAsync();
        follower = shard.Nodes.First(node => node != leader);
        foreach (string key in Mine) await shard.WriteAsync(leader, key, "mine");
        JsonElement document = (await shard.Client.SendAsync(HttpMethod.Get, $"{follower.Url}/openapi.json")).Json;
        operations =
        [
            .. from path in document.GetProperty("paths").EnumerateObject()
               from method in path.Value.EnumerateObject()
               select new Operation(method.Name.ToUpperInvariant(), path.Name, method.Value.GetProperty("tags")[0].GetString()!),
        ];
        page = await BrowserPage.OpenAsync(shard.Folder["browser"]);
        page.AnswerDialog = question =>
        {
            questions.Add(question);
            return ""; // as a reader who only presses Enter
        };
    }

    public async ValueTask DisposeAsync()
    {
        if (page is not null) await page.DisposeAsync();
        if (shard is not null) await shard.DisposeAsync();
    }

    /// <summary>In Scalar's place, the test makes each request from the examples, and gives it to the page's script.</summary>
    [Fact]
    public async Task Every_operation_works_as_it_is_offered_or_needs_a_typed_value()
    {
        await page.BeforeEachPageAsync("""
            const Scalar = { createApiReference: (_, options) => window.send = options.customFetch };
            Object.defineProperty(window, 'Scalar', { get: () => Scalar, set() {} });
            window.offer = async (method, path) => {
              window.paths ??= (await (await send('/openapi.json')).json()).paths;
              const { parameters = [], requestBody } = paths[path][method.toLowerCase()], query = new URLSearchParams(), headers = {};
              for (const { name, in: place, example } of parameters.filter(one => 'example' in one)) {
                if (example === '') return 'Path parameters must have values';
                if (place === 'path') path = path.replace(`{${name}}`, encodeURIComponent(example));
                else if (place === 'query') query.set(name, example);
                else headers[name] = example;
              }
              const [type, content] = Object.entries(requestBody?.content ?? {})[0] ?? [], value = content?.examples[1].value;
              if (type) headers['Content-Type'] = type;
              const body = typeof value === 'object' ? JSON.stringify(value) : value;
              return send(new Request(`${path}?${query}`.replace(/\?$/, ''), { method, headers, body })).then(
                async answer => `Status: ${answer.status} ${await (answer.ok ? answer.body?.cancel() : answer.text())}`,
                refusal => refusal.message);
            };
            """);
        await page.GoToAsync($"{follower.Url}/docs");
        await TryAsync(operations, async one => (await page.RunAsync($"offer('{one.Method}', '{one.Path}')")).GetString()!);
    }

    [Fact]
    public async Task Test_Request_and_Send_work_as_they_are_offered_and_a_text_is_shown_as_text()
    {
        bool clicksAll = Environment.GetEnvironmentVariable("GACHE_DOCS_CLICKS") == "all";
        await page.GoToAsync($"{follower.Url}/docs");
        await page.UntilAsync("document.querySelector('.show-api-client-button')");
        await TryAsync([.. operations.Where(one => clicksAll || Clicked.Contains($"{one}"))], async one =>
        {
            await OpenAsync(one);
            string shown = await SendAsync();
            if ($"{one}" == "GET /key/{key}") await page.ShowsAsync(Response, "some value");
            if ($"{one}" == "DELETE /keys") await page.ShowsAsync(Response, "\"dry_run\": true");
            if ($"{one}" == "POST /batch") await page.ShowsAsync(Response, "\"revision\"");
            await page.ClickAsync(".app-exit-button");
            return shown;
        });
        Assert.Equal("""{"limits":{"cart":50}}""", await shard.ReadAsync(await shard.LeaderAsync(), "example:shop"));

        page.AnswerDialog = _ => "maintenance";
        await OpenAsync(operations.Single(one => one.Path == "/cluster/maintenance"));
        await page.ClickAsync("[data-addressbar-action=send]");
        await page.ShowsAsync(Response, "\"seconds\": 1800");
    }

    /// <summary>Tries operations, and checks that each has done what its kind promises, and that none has changed another key.</summary>
    private async Task TryAsync(Operation[] tried, Func<Operation, Task<string>> send)
    {
        List<string> wrong = [];
        foreach (Operation one in tried)
        {
            string shown = await send(one);
            string expected = one.Offer switch
            {
                Offer.Works when one.Path == "/access/me" => "Status: 404", // these nodes have no logins
                Offer.Works => "Status: 20",
                Offer.NeedsName => "Path parameters must have values",
                _ => "Not sent.",
            };
            if (!shown.Contains(expected, StringComparison.Ordinal)) wrong.Add($"{one}: {shown}");
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.Equal(tried.Count(one => one.Offer == Offer.NeedsConfirmation), questions.Count);
        Answer listed = await shard.Client.FollowAsync(HttpMethod.Get, $"{follower.Url}/keys?values=true");
        IEnumerable<string> others = listed.Json.GetProperty("keys").EnumerateArray()
            .Where(key => !key.GetProperty("key").GetString()!.StartsWith("example:", StringComparison.Ordinal))
            .Select(key => $"{key.GetProperty("key")}={key.GetProperty("value")}");
        Assert.Equal(Mine.Select(key => $"{key}=mine").Order(), others.Order());
    }

    /// <summary>Goes to an operation, and clicks its "Test Request".</summary>
    private async Task OpenAsync(Operation one)
    {
        string id = $"tag/{one.Group.ToLowerInvariant().Replace(' ', '-')}/{one.Method}{one.Path}";
        await page.RunAsync($"location.hash = '#{id}'");
        await page.ClickAsync($"[id='api-1/{id}'] .show-api-client-button");
        await page.UntilAsync($$"""
            (button => button?.checkVisibility() && /{{one.Method}} request to/i.test(button.textContent)
              && button.textContent.endsWith(location.host + '{{one.Path}}')
            )([...document.querySelectorAll('[data-addressbar-action=send]')].find(button => button.checkVisibility()))
            """);
    }

    /// <summary>Clicks "Send", and returns the text of the response, or the message that says why there is none.</summary>
    private async Task<string> SendAsync()
    {
        await page.RunAsync("for (const message of document.querySelectorAll('[data-sonner-toast]')) message.dataset.old = true");
        await page.ClickAsync("[data-addressbar-action=send]");
        return await Wait.ForAsync("the page shows an outcome", async () => (await page.RunAsync($"""
            document.querySelector('[data-sonner-toast]:not([data-old])')?.textContent
              ?? document.querySelector('{Response}')?.innerText.replace(/\s+/g, ' ').match(/Status: .*/)?.[0]
            """)).GetString());
    }

    private sealed record Operation(string Method, string Path, string Group)
    {
        public Offer Offer => Path.Contains("{name}", StringComparison.Ordinal) ? Offer.NeedsName
            : Group is "Keys" or "Redis commands" || (Method is "GET" or "HEAD" && $"{this}" != "GET /join") ? Offer.Works
            : Offer.NeedsConfirmation;

        public override string ToString() => $"{Method} {Path}";
    }
}
