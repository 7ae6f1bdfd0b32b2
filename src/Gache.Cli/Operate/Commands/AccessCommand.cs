using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;

namespace Gache.Cli.Operate.Commands;

/// <summary>The command <c>gache access</c>: shows and changes the users and their rights.</summary>
internal sealed class AccessCommand
{
    private const string Path = "/access";
    private const string Anyone = "anyone";

    /// <summary>How long to wait until all nodes that answer have the change. It takes less than a second.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(100);

    private readonly Terminal terminal;
    private readonly TimeProvider clock;
    private readonly ClusterOptions cluster = new();
    private readonly Argument<string> name = new("NAME")
    {
        Description = "The user name, without spaces. The user 'anyone' stands for all clients that have not logged in",
    };
    private readonly Option<string?> ttl = new("--ttl") { HelpName = "TIME", Description = "The time after which the token expires, as in 90d [never]" };
    private readonly Option<string?> output = new("--out")
    {
        HelpName = "FILE",
        Description = "Writes the token to this file, which only you can read. FILE is not changed if no token is created [stdout]",
    };

    private readonly Option<string?> passwordFile = new("--password-file")
    {
        HelpName = "FILE",
        Description = "Gives the user the password in FILE, instead of a random token. To read the password from a pipe, use /dev/stdin",
    };

    private readonly Option<bool> yes = new("--yes") { Description = "Signs without asking" };

    private string? password;

    private AccessCommand(Terminal terminal, TimeProvider clock) => (this.terminal, this.clock) = (terminal, clock);

    /// <summary>Creates the command with all its subcommands.</summary>
    public static Command Create(Terminal terminal, TimeProvider clock) => new AccessCommand(terminal, clock).Create();

    private Command Create() => new(
        "access",
        "Shows and changes users and their permissions.\n"
        + "To have users on more than one node, start the nodes with --requirepass or a cluster key. "
        + "To allow or deny single commands, use ACL SETUSER.\n"
        + "A change takes effect at all nodes within a second. Revoking a permission also cancels the requests that use it.\n"
        + "Exit codes: 0 done; 1 refused or failed; 64 the command line is not valid; 69 no node answers.")
    {
        Subcommand("list", "Lists the users, their permissions, and the id and creation time of each token",
            (_, client, cancel) => ListAsync(client, cancel)).WithExamples("gache access list --as cluster.key"),
        Add().WithExamples("gache access add shop --read shop/ --write shop/ --out shop.curl --as cluster.key"),
        Subcommand("token", "Creates another token for a user, and prints a login file for curl -K and --as",
            TokenAsync, name, ttl, output, passwordFile)
            .WithExamples("gache access token shop --ttl 90d --out shop.curl --as cluster.key"),
        Revoke().WithExamples("gache access revoke shop --as cluster.key"),
        Subcommand("remove", "Removes a user with all its tokens", RemoveAsync, name)
            .WithExamples("gache access remove shop --as cluster.key"),
        Subcommand("sign", "Approves the users created before the cluster key was added, by signing the user list", SignAsync, yes)
            .WithExamples("gache access sign --as cluster.key"),
    };

    private Command Add()
    {
        var read = new Option<string[]>("--read")
        {
            HelpName = "PREFIX",
            Description = "Lets the user read keys that begin with PREFIX; '' means all keys. You can repeat this option",
        };
        var write = new Option<string[]>("--write")
        {
            HelpName = "PREFIX",
            Description = "Lets the user write keys that begin with PREFIX. You can repeat this option",
        };
        var observe = new Option<bool>("--observe") { Description = "Lets the user view the cluster and its metrics" };
        var operate = new Option<bool>("--operate") { Description = "Lets the user change the cluster: members, leaders, slots" };
        var admin = new Option<bool>("--admin") { Description = "Lets the user do everything, and grant permissions to other users" };
        var app = new Option<string?>("--app")
        {
            HelpName = "NAME", Description = "Makes it a user of this application. Its prefixes then name the application's keys",
        };
        return Subcommand(
            "add", "Creates a user, and prints a login file for curl -K and --as. "
                + "If the user already has a token, only the permissions are replaced",
            async (parse, client, cancel) =>
            {
                var rights = new RightsRequest(parse.GetValue(read) ?? [], parse.GetValue(write) ?? [], parse.GetValue(observe), parse.GetValue(operate), parse.GetValue(admin));
                if (parse.GetValue(app) is { } application) rights = rights with { App = TypedText.Clean(application) };
                if (rights.Read.Concat(rights.Write).FirstOrDefault(static one => one.EndsWith('*')) is { } pattern)
                    return terminal.Refuse(ToolExitCode.Usage, Values.ValueCommand.HintAtStar(pattern)!);

                byte[] body = JsonSerializer.SerializeToUtf8Bytes(rights, Wire.Default.RightsRequest);
                string user = parse.GetRequiredValue(name);
                Reply made = await client.SendAsync(new Request(HttpMethod.Put, $"{Path}/{Escaped(parse)}", body), cancel).ConfigureAwait(false);
                if (!made.IsSuccess) return terminal.Refuse(made.ExitCode, made.Words);
                if (made.Read(Wire.Default.UserJson) is not { } now) return terminal.Refuse(ToolExitCode.Failed, $"{client.At} does not answer like a gache node: check the address");
                foreach (string prefix in rights.Read.Concat(rights.Write).Distinct().Where(HasNoEnd))
                    await terminal.Errors.WriteLineAsync(
                        $"Note: '{Printable.Line(prefix)}' also allows keys such as '{Printable.Line(prefix)}2'. "
                        + "To avoid that, end the prefix with /", CancellationToken.None).ConfigureAwait(false);
                if (password is not null || (now.Tokens.Length == 0 && user != Anyone))
                    return await TokenAsync(parse, client, cancel).ConfigureAwait(false);
                if (user != Anyone)
                    await terminal.Errors.WriteLineAsync(NoteOfKeptTokens(user, parse.GetValue(output)), CancellationToken.None)
                        .ConfigureAwait(false);
                return await TellForceAsync(client, made.Revision, $"{user} has {RightsOf(now) switch { "" => "no permissions now", var all => $"only these permissions now: {all}" }}", cancel).ConfigureAwait(false);
            },
            name, read, write, observe, operate, admin, app, ttl, output, passwordFile);
    }

    private Command Revoke()
    {
        var id = new Argument<string?>("ID")
        {
            Description = "The id of the token, as gache access list shows it [all tokens of the user]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return Subcommand("revoke", "Revokes one token of a user, or all of them", (parse, client, cancel) =>
        {
            string one = parse.GetValue(id) is { } token ? $"/{Uri.EscapeDataString(token)}" : "";
            return ChangeAsync(client, HttpMethod.Delete, $"{Path}/{Escaped(parse)}/tokens{one}", null, "revoked", cancel);
        }, name, id);
    }

    private Command Subcommand(string word, string description, Func<ParseResult, ClusterClient, CancellationToken, Task<int>> act, params Symbol[] symbols)
    {
        Command command = cluster.AddTo(new Command(word, description), symbols);
        command.SetAction(async (parse, cancel) =>
        {
            if (cluster.Read(parse, out ClusterTarget target) is { } fault) return terminal.Refuse(ToolExitCode.Usage, fault);
            if (ReadPassword(parse) is { } wrong) return terminal.Refuse(ToolExitCode.Usage, wrong);
            using ClusterClient client = await ClusterClient.OpenAsync(target).ConfigureAwait(false);
            return await new VersionCheck(client, clock).RefuseAsync(terminal, cancel).ConfigureAwait(false)
                ?? await act(parse, client, cancel).ConfigureAwait(false);
        });
        return command;
    }

    private async Task<int> ListAsync(ClusterClient client, CancellationToken cancel)
    {
        Reply reply = await client.GetAsync(Path, cancel).ConfigureAwait(false);
        if (!reply.IsSuccess) return terminal.Refuse(reply.ExitCode, reply.Words);
        if (reply.Read(Wire.Default.AccessJson) is not { } access) return terminal.Refuse(ToolExitCode.Failed, $"{client.At} does not answer like a gache node: check the address");
        await ShowAsync(reply, access).ConfigureAwait(false);
        return ToolExitCode.Done;
    }

    /// <summary>The node also confirms the removal of a user that it does not have. A mistyped name must not pass for a removal.</summary>
    private async Task<int> RemoveAsync(ParseResult parse, ClusterClient client, CancellationToken cancel)
    {
        Reply reply = await client.GetAsync(Path, cancel).ConfigureAwait(false);
        string wanted = parse.GetValue(name)!;
        if (reply.IsSuccess && reply.Read(Wire.Default.AccessJson) is { } access && access.Users.All(user => user.Name != wanted))
            return terminal.Refuse(ToolExitCode.Failed, $"there is no user '{wanted}', so nothing was removed (gache access list)");
        return await ChangeAsync(client, HttpMethod.Delete, $"{Path}/{Escaped(parse)}", null, "removed", cancel).ConfigureAwait(false);
    }

    private async Task<int> SignAsync(ParseResult parse, ClusterClient client, CancellationToken cancel)
    {
        Reply reply = await client.GetAsync(Path, cancel).ConfigureAwait(false);
        if (!reply.IsSuccess) return terminal.Refuse(reply.ExitCode, reply.Words);
        if (reply.Read(Wire.Default.AccessJson) is not { Unsigned: { } digest } access)
            return terminal.Refuse(
                ToolExitCode.Failed,
                $"{client.At} has no unsigned users. If another node has users from before the cluster key, name that node in --at");

        await ShowAsync(reply, access with { Warning = null }).ConfigureAwait(false);
        if (!parse.GetValue(yes))
        {
            if (!terminal.CanAsk)
                return terminal.Refuse(ToolExitCode.Failed, "nothing was signed: if you trust all these users, add --yes");
            await terminal.Output.WriteAsync(
                "After signing, nodes without the cluster key will refuse these users. Sign them? [y/N] ", CancellationToken.None)
                .ConfigureAwait(false);
            string? answer = await terminal.Input.ReadLineAsync(cancel).ConfigureAwait(false);
            if (answer?.Trim().ToLowerInvariant() is not ("y" or "yes")) return terminal.Refuse(ToolExitCode.Failed, "nothing was signed");
        }

        byte[] body = Encoding.UTF8.GetBytes($$"""{"unsigned":"{{JsonEncodedText.Encode(digest)}}"}""");
        return await ChangeAsync(client, HttpMethod.Post, Path, body, "signed", cancel).ConfigureAwait(false);
    }

    private async Task ShowAsync(Reply reply, AccessJson access)
    {
        if (terminal.IsJson)
        {
            terminal.WriteJson(Encoding.UTF8.GetString(reply.Body).Trim());
            return;
        }

        if (access.Warning is { } warning)
            await terminal.Errors.WriteLineAsync($"Warning: {Printable.Line(warning)}").ConfigureAwait(false);
        if (access.Users.Length == 0) await terminal.Output.WriteLineAsync("There are no users").ConfigureAwait(false);
        foreach (UserJson user in access.Users)
        {
            await terminal.Output.WriteLineAsync(Printable.Line($"{user.Name}  {RightsOf(user)}")).ConfigureAwait(false);
            foreach (TokenJson token in user.Tokens.OrderBy(token => token.Made, StringComparer.Ordinal))
            {
                string kind = token.Password ? "password" : "token";
                string times = $"created {token.Made ?? "at an unknown time"}{(token.Ends is { } ends ? $", expires {ends}" : "")}";
                await terminal.Output.WriteLineAsync($"    {kind} {token.Id}, {times}").ConfigureAwait(false);
            }
        }
    }

    /// <summary>Reads the file of <c>--password-file</c> before anything is changed. Returns why it cannot be used, or null.</summary>
    private string? ReadPassword(ParseResult parse)
    {
        password = null;
        if (parse.GetValue(passwordFile) is not { } path) return null;
        if (parse.GetValue(output) is not null) return "--out is for a random token, so it cannot be combined with --password-file";
        if (parse.GetValue(name) == Anyone)
            return $"'{Anyone}' stands for all clients that have not logged in, so it cannot have a password";
        if (!Passwords.TryRead(path, out Passwords? read, out string? fault)) return fault;
        if (read is not { All: [var only], IsOptional: false }) return $"{path} has two lines: add one password at a time";
        password = only;
        return null;
    }

    private async Task<int> AddPasswordAsync(ParseResult parse, ClusterClient client, CancellationToken cancel)
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new TokenRequest(parse.GetValue(ttl), password), Wire.Default.TokenRequest);
        var request = new Request(HttpMethod.Post, $"{Path}/{Escaped(parse)}/tokens", body);
        Reply reply = await client.SendAsync(request, cancel).ConfigureAwait(false);
        if (!reply.IsSuccess) return terminal.Refuse(reply.ExitCode, reply.Words);
        if (reply.Read(Wire.Default.TokenJson) is not { } made)
            return terminal.Refuse(ToolExitCode.Failed, $"{client.At} does not answer like a gache node: check the address");
        if (terminal.IsJson) terminal.WriteJson(Encoding.UTF8.GetString(reply.Body).Trim());
        string done = $"{parse.GetRequiredValue(name)} has a new password with the id {made.Id}, and any earlier passwords stay valid";
        return await TellForceAsync(client, reply.Revision, done, cancel).ConfigureAwait(false);
    }

    /// <summary>Makes a token, and prints a file with which curl and the tools log in. Notes for the person go to stderr.</summary>
    private async Task<int> TokenAsync(ParseResult parse, ClusterClient client, CancellationToken cancel)
    {
        if (password is not null) return await AddPasswordAsync(parse, client, cancel).ConfigureAwait(false);
        string? path = parse.GetValue(output);
        try
        {
            // The file is opened first, because a token that cannot be written is lost.
            using OutputFile? file = path is null ? null
                : await Task.Run(() => OutputFile.Open(path, isSecret: true)).WaitAsync(cancel).ConfigureAwait(false);
            return await TokenAsync(parse, client, file, cancel).ConfigureAwait(false);
        }
        catch (Exception failure) when (path is not null && failure is IOException or UnauthorizedAccessException)
        {
            return terminal.Refuse(ToolExitCode.Failed, $"{path} cannot be written, so there is no new token: {failure.Message}");
        }
    }

    private async Task<int> TokenAsync(ParseResult parse, ClusterClient client, OutputFile? file, CancellationToken cancel)
    {
        string user = parse.GetRequiredValue(name), tokens = $"{Path}/{Escaped(parse)}/tokens";
        byte[] body = parse.GetValue(ttl) is { } time ? JsonSerializer.SerializeToUtf8Bytes(new TokenRequest(time), Wire.Default.TokenRequest) : [];
        Reply reply = await client.SendAsync(new Request(HttpMethod.Post, tokens, body), cancel).ConfigureAwait(false);
        if (!reply.IsSuccess) return terminal.Refuse(reply.ExitCode, reply.Words);
        if (reply.Read(Wire.Default.TokenJson) is not { Token: not null } made)
            return terminal.Refuse(ToolExitCode.Failed, $"{client.At} does not answer like a gache node: check the address");
        string ownLogin = parse.GetValue(cluster.As) ?? Environment.GetEnvironmentVariable(Login.Variable) ?? "";
        string text = CurlFile(user, made, client.At, ownLogin);
        try
        {
            if (file is null && terminal.IsJson) terminal.WriteJson(Encoding.UTF8.GetString(reply.Body).Trim());
            else if (file is null) await terminal.Output.WriteAsync(text, CancellationToken.None).ConfigureAwait(false);
            file?.Write(Encoding.UTF8.GetBytes(text));
            file?.Finish();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            var revoke = new Request(HttpMethod.Delete, $"{tokens}/{Uri.EscapeDataString(made.Id)}", []);
            await client.SendAsync(revoke, cancel).ConfigureAwait(false);
            throw;
        }

        return await TellForceAsync(client, reply.Revision, $"{user} has the token {made.Id}", cancel).ConfigureAwait(false);
    }

    /// <summary>Returns the text of a user's file.</summary>
    /// <param name="user">The user's name.</param>
    /// <param name="made">Its new token.</param>
    /// <param name="at">The address of the node.</param>
    /// <param name="login">The caller's own login file. The file for clients has the name of a key file.</param>
    private static string CurlFile(string user, TokenJson made, string at, string login)
    {
        string head = $"# {user}, token {made.Id}. Keep this file secret.", line = $"user = \"{user}:{made.Token}\"";
        if (made.Keyless && made.Host is null && login.Length == 0)
            return $"{head} For gache commands, put the token in {Passwords.Variable}. Usage: curl -K THIS-FILE {at}/...\n"
                + $"{line}\nlocation-trusted\n";

        if ((made.Host ?? (made.Keyless ? at[..at.LastIndexOf(':')] : null)) is { } host)
        {
            return $"{head} Usage: curl -K THIS-FILE https://{Printable.Line(host)}{at[at.LastIndexOf(':')..]}/...\n{line}\n"
                + "# The node presents its own certificate (--api-certificate). "
                + "If your system does not trust its CA, add the line cacert = \"FILE\" to this file.\n"
                + "location-trusted\n";
        }

        string authority = login.EndsWith(".key", StringComparison.Ordinal)
            ? System.IO.Path.GetFileName(login[..^"key".Length] + "ca")
            : "cluster.ca";
        return $"{head} Usage, in the directory with {authority}: curl -K THIS-FILE https://{at}/...\n"
            + $"{line}\ncacert = \"{authority}\"\nlocation-trusted\n";
    }

    private static string NoteOfKeptTokens(string user, string? path) =>
        $"Note: {user} already has a token, so {(path is null ? "nothing is printed" : $"{path} is not written")}. "
        + $"To create another token, run: gache access token {user} --out FILE";

    private async Task<int> ChangeAsync(ClusterClient client, HttpMethod method, string path, byte[]? body, string done, CancellationToken cancel)
    {
        Reply reply = await client.SendAsync(new Request(method, path, body ?? []), cancel).ConfigureAwait(false);
        return reply.IsSuccess ? await TellForceAsync(client, reply.Revision, done, cancel).ConfigureAwait(false) : terminal.Refuse(reply.ExitCode, reply.Words);
    }

    /// <summary>Waits until every node has the change, and says how many have it.</summary>
    /// <param name="client">The node that was asked for the change.</param>
    /// <param name="wanted">The revision of the change.</param>
    /// <param name="done">What was done.</param>
    /// <param name="cancel">Ends the wait.</param>
    private async Task<int> TellForceAsync(ClusterClient client, ulong wanted, string done, CancellationToken cancel)
    {
        Reply cluster = await client.GetAsync("/cluster", cancel).ConfigureAwait(false);
        string[] nodes = [.. (cluster.IsSuccess ? cluster.Read(Wire.Default.ShardJsonArray) ?? [] : []).SelectMany(shard => shard.Members).Select(member => member.Api).OfType<string>().Where(api => api.Length > 0).Distinct()];
        long began = clock.GetTimestamp();
        int have;
        while (true)
        {
            bool[] each = await Task.WhenAll(nodes.Select(async node =>
            {
                if (await client.RelayViewAsync(node, cancel).ConfigureAwait(false) is { Source.AccessRevision: { } has })
                    return has >= wanted;
                using ClusterClient one = client.To(node);
                return await RevisionAsync(one, cancel).ConfigureAwait(false) >= wanted;
            })).ConfigureAwait(false);
            have = each.Count(has => has);
            if (have == nodes.Length || clock.GetElapsedTime(began) > Patience) break;
            await Task.Delay(LookAgain, clock, cancel).ConfigureAwait(false);
        }

        string missing = have == nodes.Length ? "" : ". A node that is unreachable gets the change before it serves clients again";
        await terminal.Errors.WriteLineAsync(
            string.Create(CultureInfo.InvariantCulture, $"{done}: in effect at {have} of {nodes.Length} nodes{missing}"),
            CancellationToken.None).ConfigureAwait(false);
        return ToolExitCode.Done;
    }

    private static async Task<ulong?> RevisionAsync(ClusterClient client, CancellationToken cancel)
    {
        Reply reply = await client.GetAsync(Path, cancel).ConfigureAwait(false);
        return reply.IsSuccess ? reply.Read(Wire.Default.AccessJson)?.Revision : null;
    }

    private string Escaped(ParseResult parse) => Uri.EscapeDataString(parse.GetRequiredValue(name));

    private static bool HasNoEnd(string prefix) => prefix.Length > 0 && char.IsLetterOrDigit(prefix[^1]);

    /// <summary>Returns the rights of a user as a person types them; empty if there are none.</summary>
    private static string RightsOf(UserJson user)
    {
        IEnumerable<string> keys = (user.Read ?? []).Select(prefix => $"--read {Shown(prefix)}").Concat((user.Write ?? []).Select(prefix => $"--write {Shown(prefix)}"));
        (string Name, bool IsGiven)[] roles = [("--observe", user.Observe), ("--operate", user.Operate), ("--admin", user.Admin)];
        string rights = user.Rules ?? string.Join(' ', keys.Concat(roles.Where(role => role.IsGiven).Select(role => role.Name)));
        if (user.App is { } application) rights = $"--app {application} {rights}".TrimEnd();
        return $"{(user.Off ? "off " : "")}{(user.Nopass ? "nopass " : "")}{rights}";
    }

    /// <summary>Returns a prefix as a person types it in a shell.</summary>
    private static string Shown(JsonElement prefix) => prefix.ValueKind == JsonValueKind.String
        ? new StringBuilder("'").Append(Printable.Line(prefix.GetString()!).Replace("'", "'\\''", StringComparison.Ordinal)).Append('\'').ToString()
        : prefix.GetRawText();
}
