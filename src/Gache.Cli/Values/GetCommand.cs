using System.CommandLine;
using System.Text.Json;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.Cli.Terminals;
using Gache.Client;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Cli.Values;

/// <summary>The command <c>gache get</c>.</summary>
internal static class GetCommand
{
    /// <summary>Creates the command with its options.</summary>
    public static Command Create(Terminal terminal)
    {
        Argument<string> key = ValueCommand.KeyArgument();
        return new Command(
            "get",
            "Prints the value of a key.\n"
            + "Output to a file or a pipe is exactly the bytes of the value. A collection is printed as JSON, one item per line.\n"
            + "Exit codes: 0 done; 2 there is no such key; 1 refused; 64 the command line is not valid; 69 no node answers.")
        {
            key,
        }.WithExamples("gache get app/color", "gache get app/logo > logo.png")
            .Runs(terminal, (parse, client) => GetAsync(terminal, client, parse.GetRequiredValue(key)));
    }

    private static async Task<int> GetAsync(Terminal terminal, GacheClient client, string key)
    {
        GacheEntry? entry;
        try
        {
            entry = await client.GetAsync(key).ConfigureAwait(false);
        }
        catch (GacheException failure) when (failure.Code == "key-is-collection")
        {
            return await WriteItemsAsync(terminal, client, key).ConfigureAwait(false);
        }

        if (entry is null) return terminal.Refuse(ToolExitCode.NoMatch, $"there is no key '{key}'");
        if (PackedValue.Is(entry.Value.Span) && await IsCollectionAsync(client, key).ConfigureAwait(false))
            return await WriteItemsAsync(terminal, client, key).ConfigureAwait(false);

        if (terminal.IsJson)
        {
            EntryText.WriteJson(terminal, json => EntryText.WriteFields(json, entry, withValue: true));
        }
        else if (terminal.IsScreen)
        {
            string text = EntryText.Escape(entry.Value.Span, keepsLines: true);
            EntryText.WriteLine(terminal, text.EndsWith('\n') ? text[..^1] : text);
        }
        else
        {
            await terminal.OutputBytes.WriteAsync(entry.Value.Memory).ConfigureAwait(false);
        }

        return ToolExitCode.Done;
    }

    /// <summary>Asks for the type of a key, because a string may have the bytes of a hash or a list.</summary>
    private static async Task<bool> IsCollectionAsync(GacheClient client, string key)
    {
        GacheResult read = (await client.BatchAsync([GacheOperation.Get(key)]).ConfigureAwait(false))[0];

        // A user who may not read hashes and lists gets only strings from a plain read.
        return read.Error is { Code: not "forbidden" } || read.Entry is { CollectionType: not null };
    }

    private static async Task<int> WriteItemsAsync(Terminal terminal, GacheClient client, string key)
    {
        string? next = null;
        do
        {
            string cursor = next is null ? "" : $"&cursor={Uri.EscapeDataString(next)}";
            string path = $"/key/{Uri.EscapeDataString(key)}?format=json&limit=1000{cursor}";
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(path, UriKind.Relative));
            using HttpResponseMessage answer = await client.SendAsync(request).ConfigureAwait(false);
            var reply = new Reply("the node", (int)answer.StatusCode, await answer.Content.ReadAsByteArrayAsync().ConfigureAwait(false));
            if (!reply.IsSuccess) return terminal.Refuse(reply.Status == 404 ? ToolExitCode.NoMatch : reply.ExitCode, reply.Words);
            using JsonDocument page = JsonDocument.Parse(reply.Body);
            foreach (JsonElement item in page.RootElement.GetProperty("items").EnumerateArray())
            {
                EntryText.WriteJson(terminal, json =>
                {
                    foreach (JsonProperty field in item.EnumerateObject()) field.WriteTo(json);
                });
            }

            next = page.RootElement.TryGetProperty("next", out JsonElement more) ? more.GetString() : null;
        }
        while (next is not null);
        return ToolExitCode.Done;
    }
}
