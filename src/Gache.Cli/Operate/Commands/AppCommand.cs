using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.Cli.Terminals;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Replication.Past;

namespace Gache.Cli.Operate.Commands;

/// <summary>The command <c>gache app</c>: adds, lists, changes and removes applications.</summary>
internal sealed class AppCommand
{
    private const string Path = "/apps";

    private readonly Terminal terminal;
    private readonly TimeProvider clock;
    private readonly ClusterOptions cluster = new();
    private readonly AppLoginOptions logins = new();
    private readonly Argument<string> name = new("NAME") { Description = "The name of the application, which is also its user name" };
    private readonly Option<bool> rotate =
        new("--rotate") { Description = "Adds a second password, and prints it. The present one stays valid" };
    private readonly Option<bool> revokeOld = new("--revoke-old") { Description = "Revokes the older password, and ends its connections" };
    private readonly Option<bool> revokeNew = new("--revoke-new") { Description = "Revokes the newer password: undoes --rotate" };
    private readonly Option<bool> update = new("--update") { Description = "Changes an application that exists with other options" };
    private readonly Option<bool> yes = new("--yes") { Description = "Removes without asking" };

    private readonly Option<bool> spread = new("--spread")
    {
        Description = "Spreads the keys over all shards, for a cache that is larger than one. A transaction or script then needs a {tag}",
    };

    private readonly Option<string?> memory = new("--memory")
    {
        HelpName = "SIZE", Description = "The application's memory quota in each shard, as in 2GiB. 0 or none removes it [none]",
    };

    private readonly Option<string?> evict = new("--evict")
    {
        HelpName = "LIST",
        Description = "Evicts these keys when the quota or the node is full, as in cache:,db2 or volatile-lru or allkeys-lru [none]",
    };

    private readonly Option<string?> connections = new("--connections")
    {
        HelpName = "COUNT", Description = "The most connections of the application at each node. 0 is the default [half of the node's]",
    };

    private AppCommand(Terminal terminal, TimeProvider clock) => (this.terminal, this.clock) = (terminal, clock);

    /// <summary>Creates the command with all its subcommands.</summary>
    public static Command Create(Terminal terminal, TimeProvider clock) => new AppCommand(terminal, clock).Create();

    private static string Number(long count) => count.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Leaves out the titles of these refusals. They speak of bodies, paths and users, which the command line lacks.</summary>
    private static string WordsOf(Reply reply) =>
        reply.Detail is { } detail
        && (HttpStatusCode)reply.Status is HttpStatusCode.BadRequest or HttpStatusCode.NotFound or HttpStatusCode.PreconditionFailed
            ? $"{reply.From} refused: {detail}"
            : reply.Words;

    private static string Count(long count, string noun) => $"{Number(count)} {noun}{(count == 1 ? "" : "s")}";

    private static string[] RowOf(AppJson app, long allMicroseconds) =>
    [
        Printable.Line(app.Name), ByteSize.Describe(app.UsedBytes), app.MemoryBytes > 0 ? ByteSize.Format(app.MemoryBytes) : "none",
        Number(app.Keys), Number(app.OpenConnections), Number(app.Calls), Number(app.Refusals),
        $"{Number(100 * app.RunMicroseconds / Math.Max(1, allMicroseconds))} %",
        app.Hits + app.Misses == 0 ? "-" : $"{Number(100 * app.Hits / (app.Hits + app.Misses))} %",
        Number(app.EvictedKeys), Number(app.ExpiredKeys), ByteSize.Describe(app.ReceivedBytes + app.SentBytes),
        Printable.Line(app.Evict ?? ""),
        app.Slot is null ? "all" : app.Shard is { } shard ? Printable.Line(View.ClusterView.Short(shard)) : "unknown",
        Printable.Line(app.Removing ? "removal unfinished: run gache app remove" : string.Join("; ", NotesOf(app))),
    ];

    private static IEnumerable<string> NotesOf(AppJson app)
    {
        if (app.Suspended) yield return "suspended";
        if (app.Forbid is [_, ..] names) yield return $"forbidden: {string.Join(',', names)}";
        if (app.Passwords != 1) yield return app.Passwords == 0 ? "no password: run gache app add" : "two passwords";
        if (app.OldPasswordUse is not { } old) yield break;
        IEnumerable<string> clients = old.Clients.Select(static one =>
            $"{one.Address} ({(one.Connections > 0 ? Count(one.Connections, "connection") : $"{Number(one.IdleSeconds)} s ago")})");
        if (old.Clients.Length > 0) yield return $"the old one is used by {string.Join(", ", clients)}";
        if (old.SilentNodes.Length > 0) yield return $"clients of the old one are unknown at {string.Join(", ", old.SilentNodes)}";
        else if (old.Clients.Length == 0) yield return "no client has used the old one since the rotation, or since its node's start";
    }

    private Command Create() => new(
        "app",
        "Adds and changes applications. Each sees a Redis server of its own.\n"
        + "An application has its own password, databases 0 to 15, channels and limits. The nodes need a password or a cluster key.\n"
        + "Exit codes: 0 done; 1 refused or failed; 64 the command line is not valid; 69 no node answers.")
    {
        Subcommand("add", "Adds an application, and prints its URL with the password. A repeat changes nothing",
            (parse, client, cancel) => ChangeAsync(parse, client, HttpMethod.Put, cancel),
            [name, memory, evict, connections, spread, .. logins.All, update])
            .WithExamples("gache app add shop --memory 2GiB"),
        Subcommand("list", "Lists the applications with their memory, keys, connections and commands", ListAsync)
            .WithExamples("gache app list"),
        Subcommand("set", "Changes an application while it runs",
            (parse, client, cancel) => ChangeAsync(parse, client, HttpMethod.Patch, cancel),
            [name, memory, evict, connections, .. logins.All, rotate, revokeOld, revokeNew])
            .WithExamples("gache app set shop --rotate", "gache app set shop --forbid keys,flushall"),
        AppMoveSubcommand.Create(terminal, clock).WithExamples("gache app move shop 127.0.0.1:8004"),
        Subcommand("remove", "Removes an application with all its keys", RemoveAsync, name, yes).WithExamples("gache app remove shop"),
    };

    private Command Subcommand(
        string subcommand, string description, Func<ParseResult, ClusterClient, CancellationToken, Task<int>> act, params Symbol[] symbols)
    {
        Command command = cluster.AddTo(new Command(subcommand, description), symbols);
        command.SetAction(async (parse, cancel) =>
        {
            if (cluster.Read(parse, out ClusterTarget target) is { } fault) return terminal.Refuse(ToolExitCode.Usage, fault);
            if (symbols.Contains(name) && !Application.IsName(NameOf(parse)))
                return terminal.Refuse(ToolExitCode.Usage, Application.NameForm);

            using ClusterClient client = await ClusterClient.OpenAsync(target).ConfigureAwait(false);
            return await new VersionCheck(client, clock).RefuseAsync(terminal, cancel).ConfigureAwait(false)
                ?? await act(parse, client, cancel).ConfigureAwait(false);
        });
        return command;
    }

    private async Task<int> ChangeAsync(ParseResult parse, ClusterClient client, HttpMethod method, CancellationToken cancel)
    {
        bool adds = method == HttpMethod.Put;
        if ((ReadLimits(parse, out AppRequest change) ?? logins.Read(parse, ref change)) is { } wrong)
            return terminal.Refuse(ToolExitCode.Usage, wrong);

        if (adds && parse.GetValue(spread)) change = change with { Spread = true };
        if (!adds && parse.GetValue(rotate)) change = change with { Rotate = true };
        if (!adds && parse.GetValue(revokeOld)) change = change with { RevokeOld = true };
        if (!adds && parse.GetValue(revokeNew)) change = change with { RevokeNew = true };
        if (!adds && change == new AppRequest()) return terminal.Refuse(ToolExitCode.Usage, "give an option to change, such as --memory");
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(change, Wire.Default.AppRequest);
        var request = new Request(method, PathOf(parse), body) { OnlyAdds = adds && !parse.GetValue(update) };
        Reply reply = await client.SendAsync(request, cancel).ConfigureAwait(false);
        if (reply.Read(Wire.Default.AppJson) is not { } app || !reply.IsSuccess) return Refuse(reply);
        if (app.Warning is { } warning) await terminal.Errors.WriteLineAsync($"Warning: {Printable.Line(warning)}", CancellationToken.None)
            .ConfigureAwait(false);

        string scheme = client.UsesTls ? "rediss" : "redis";
        string? url = app.Password is { } password ? $"{scheme}://{app.Name}:{password}@{client.At}" : null;
        if (terminal.IsJson) terminal.WriteJson(WriteFields);
        else if (url is not null) await terminal.Output.WriteLineAsync(Printable.Line(url), CancellationToken.None).ConfigureAwait(false);

        // The only password is never revoked. "Changed" would hide that it still works.
        string changed = change is { RevokeOld: true } or { RevokeNew: true }
            ? $"{app.Name} has one password, which works: its {(change.RevokeOld is true ? "newest" : "oldest")}"
            : "changed";
        string kept = $"{app.Name} exists and keeps its password. It has the given options now. "
            + $"To get another password, run gache app set {app.Name} --rotate";
        string note = app.Password is null && change.Password is null
            ? adds ? kept : changed
            : app.Passwords == 1
                ? url is null ? $"{app.Name} has the given password, and no other" : "Keep this URL: the password is shown only once"
            : $"The older password still works. When gache app list shows no client of it, run gache app set {app.Name} --revoke-old";
        await terminal.Errors.WriteLineAsync(Printable.Line(note), CancellationToken.None).ConfigureAwait(false);
        return ToolExitCode.Done;

        void WriteFields(Utf8JsonWriter json)
        {
            foreach (JsonProperty field in JsonElement.Parse(reply.Body).EnumerateObject()) field.WriteTo(json);
            if (url is not null) json.WriteString("url"u8, url);
        }
    }

    /// <summary>Reads the options that both <c>add</c> and <c>set</c> have. Returns the mistake, or null.</summary>
    private string? ReadLimits(ParseResult parse, out AppRequest limits)
    {
        limits = new AppRequest(Evict: parse.GetValue(evict));
        if (parse.GetValue(memory) is { } typed)
        {
            string size = TypedText.Clean(typed);
            if (size.Equals("none", StringComparison.OrdinalIgnoreCase)) size = "0";
            if (!ByteSize.TryParse(size, out long bytes)) return $"--memory takes a size, such as 2GiB{ByteSize.WhyNot(size)}";
            limits = limits with { MemoryBytes = bytes };
        }

        if (parse.GetValue(connections) is not { } text) return null;
        if (!int.TryParse(TypedText.Clean(text), NumberStyles.None, CultureInfo.InvariantCulture, out int most))
            return "--connections takes a whole number";

        limits = limits with { Connections = most };
        return null;
    }

    private async Task<int> ListAsync(ParseResult parse, ClusterClient client, CancellationToken cancel)
    {
        Reply reply = await client.GetAsync(Path, cancel).ConfigureAwait(false);
        if (reply.Read(Wire.Default.AppsJson)?.Applications is not { } all || !reply.IsSuccess) return Refuse(reply);
        if (terminal.IsJson)
        {
            terminal.WriteJson(Encoding.UTF8.GetString(reply.Body).Trim());
            return ToolExitCode.Done;
        }

        long allMicroseconds = all.Sum(static app => app.RunMicroseconds);
        string[] head =
        [
            "NAME", "MEMORY", "QUOTA", "KEYS", "CONNECTIONS", "CALLS", "REFUSALS", "TIME",
            "HITS", "EVICTED", "EXPIRED", "TRAFFIC", "EVICT", "SHARD", "",
        ];
        string[][] rows = all.Length == 0 ? [["There are no applications"]] : [head, .. all.Select(app => RowOf(app, allMicroseconds))];
        int[] widths = [.. rows[0].Select((_, column) => rows.Max(row => row[column].Length))];
        foreach (string[] row in rows)
            await terminal.Output.WriteLineAsync(string.Join("  ", row.Zip(widths, Pad)).TrimEnd(), CancellationToken.None)
                .ConfigureAwait(false);

        return ToolExitCode.Done;

        static string Pad(string cell, int width) => cell.PadRight(width);
    }

    private async Task<int> RemoveAsync(ParseResult parse, ClusterClient client, CancellationToken cancel)
    {
        string wanted = NameOf(parse);
        Reply list = await client.GetAsync(Path, cancel).ConfigureAwait(false);
        if (list.Read(Wire.Default.AppsJson)?.Applications is not { } all || !list.IsSuccess) return Refuse(list);
        if (Array.Find(all, one => one.Name == wanted) is not { } app)
            return terminal.Refuse(ToolExitCode.Failed, $"there is no application '{Printable.Line(wanted)}'. Run gache app list");

        if (!parse.GetValue(yes))
        {
            string loss = $"This deletes {Count(app.Keys, "key")} of {wanted}, and ends {Count(app.OpenConnections, "connection")}.";
            if (!terminal.CanAsk) return terminal.Refuse(ToolExitCode.Failed, $"nothing was removed. {loss} To do that, add --yes");
            await terminal.Output.WriteAsync($"{loss} Remove it? [y/N] ", CancellationToken.None).ConfigureAwait(false);
            string? answer = await terminal.Input.ReadLineAsync(cancel).ConfigureAwait(false);
            if (answer?.Trim().ToLowerInvariant() is not ("y" or "yes")) return terminal.Refuse(ToolExitCode.Failed, "nothing was removed");
        }

        // A restore point surely has only the writes that are a second older (P16).
        if (!app.Removing) await Task.Delay(TimeSpan.FromSeconds(1), clock, cancel).ConfigureAwait(false);
        string before = PastMoment.NameDate((ulong)clock.GetUtcNow().ToUnixTimeMilliseconds());
        Reply reply;
        do reply = await client.SendAsync(new Request(HttpMethod.Delete, PathOf(parse), []), cancel).ConfigureAwait(false);
        while (reply.Status == (int)HttpStatusCode.Accepted);

        if (!reply.IsSuccess) return terminal.Refuse(reply.ExitCode, $"{WordsOf(reply)}. Repeat the command to finish the removal");
        string restorePoint = app.Removing ? ""
            : $" To get its keys back, add it again, and run gache import --as-of {before} --app {wanted}"
            + $"{Environment.NewLine}That restore point is of this machine's clock, and has the writes from before this command. "
            + "For later ones, too, take the command from the nodes' log (event 193)";
        await terminal.Errors.WriteLineAsync($"{wanted} is removed.{restorePoint}", CancellationToken.None).ConfigureAwait(false);
        return ToolExitCode.Done;
    }

    private int Refuse(Reply reply) => reply.IsSuccess
        ? terminal.Refuse(ToolExitCode.Failed, $"{reply.From} does not answer like a gache node: check the address")
        : terminal.Refuse(reply.ExitCode, WordsOf(reply));

    private string NameOf(ParseResult parse) => TypedText.Clean(parse.GetRequiredValue(name));

    private string PathOf(ParseResult parse) => $"{Path}/{NameOf(parse)}";
}
