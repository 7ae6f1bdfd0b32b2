using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Primitives.Keys;
using Gache.Replication.Node;
using Gache.Server.Http.Cluster;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Store;

namespace Gache.Server.Http.Access;

/// <summary>
/// Answers requests for <c>/access</c> and the paths below it, which read and change rights. Administrators may ask any node.
/// </summary>
internal sealed class AccessEndpoint(AccessOptions? options, AccessKeeper keeper, Func<AccessLog?> log, TimeProvider time)
{
    private const int TokenBytes = 32;
    private const int IdBytes = 4;
    private const string Me = "me";

    private static readonly Declined UnknownUser =
        new(ProblemTable.UserUnknown, "there is no user with this name. Run gache access list to see all users");

    /// <summary>Answers the request. The gate has already checked its rights.</summary>
    /// <param name="context">The request.</param>
    /// <param name="grant">The rights of the client.</param>
    /// <param name="path">The path, <c>/access</c> or below it.</param>
    /// <param name="query">The query, which must be empty.</param>
    public Task AnswerAsync(HttpContext context, Grant grant, ReadOnlySpan<char> path, ReadOnlySpan<char> query)
    {
        if (!query.IsEmpty) return ProblemAnswer.SendAsync(context, ProblemTable.ParameterUnknown, "/access takes no parameters");
        string[] parts = [.. path.ToString().Split('/', StringSplitOptions.RemoveEmptyEntries).Select(Uri.UnescapeDataString)];
        string method = context.Request.Method;
        bool isRead = method == HttpMethods.Get || method == HttpMethods.Head;
        bool isName = parts.Length > 1 && AccessDocument.IsName(parts[1]) && parts[1] != Me;
        return parts switch
        {
            ["access"] when method == HttpMethods.Post => SignAsync(context),
            ["access"] => isRead ? ListAsync(context) : RefuseMethod(context, "GET, HEAD, POST"),
            ["access", Me] => isRead ? TellMeAsync(context, grant) : RefuseMethod(context, "GET, HEAD"),
            ["access", ..] when !isName => ProblemAnswer.SendAsync(
                context, ProblemTable.BodyMalformed,
                $"{AccessDocument.NameForm}, and is not '{Me}'"),
            ["access", var name] when method == HttpMethods.Put => PutAsync(context, name),
            ["access", var name] when method == HttpMethods.Delete => RemoveAsync(context, name),
            ["access", _] => RefuseMethod(context, "PUT, DELETE"),
            ["access", var name, "tokens"] when method == HttpMethods.Post => AddTokenAsync(context, name),
            ["access", var name, "tokens"] when method == HttpMethods.Delete => RevokeAsync(context, name, null),
            ["access", _, "tokens"] => RefuseMethod(context, "POST, DELETE"),
            ["access", var name, "tokens", var id] =>
                method == HttpMethods.Delete ? RevokeAsync(context, name, id) : RefuseMethod(context, "DELETE"),
            _ => ProblemAnswer.SendAsync(context, ProblemTable.PathUnknown, "users are at /access/{name}"),
        };
    }

    private Task ListAsync(HttpContext context)
    {
        AccessDocument document = keeper.Rules?.Document ?? AccessDocument.Empty;
        return Page.SendAsync(context, Headers.Json, AccessText.Write(json =>
        {
            json.WriteStartObject();
            json.WriteNumber("revision"u8, keeper.Revision);
            if (keeper.IsUnsigned) json.WriteString("unsigned"u8, DigestOf(document));
            if (keeper.Alarm is { } alarm) json.WriteString("warning"u8, alarm.Text);
            json.WriteStartArray("users"u8);
            foreach (string name in document.Users.Keys) AccessText.WriteUser(json, name, document);
            json.WriteEndArray();
            json.WriteEndObject();
        }));
    }

    /// <summary>Answers <c>/access/me</c>.</summary>
    private Task TellMeAsync(HttpContext context, Grant grant) => Page.SendAsync(context, Headers.Json, AccessText.Write(json =>
    {
        json.WriteStartObject();
        json.WriteString("name"u8, grant.Name);
        if (grant.Token.Length > 0) json.WriteString("token"u8, grant.Token);
        if (grant.Ends is { } ends) json.WriteString("ends"u8, AccessText.TimeOf(ends));
        if (keeper.Rules?.Document.FindApplication(grant.Application) is { } owner) json.WriteString("app"u8, owner.Name);
        AccessUser user = grant.User;
        if (user.Rules?.Rights is { } keys) // /ui looks for keys there, so the mere beginning of a glob is left out
        {
            CommandRules commands = user.Rules.Commands;
            bool mayWrite = AclCommand.All.Any(one => one.Categories.Contains("write") && commands.Allows(one));
            user = user with
            {
                Read = [.. keys.Read.Where(one => keys.Allows(Commands.KeyAccess.Read, one))],
                Write = [.. keys.Write.Where(one => mayWrite && keys.Allows(Commands.KeyAccess.Write, one))],
            };
        }

        AccessText.WriteRights(json, user);
        json.WriteEndObject();
    }));

    /// <summary>Changes the rights, unless the client has meanwhile lost its own right to do so.</summary>
    /// <returns>Null if the change was stored, else why it was not.</returns>
    private async Task<Declined?> ChangeAsync(
        HttpContext context, Func<AccessDocument, (AccessDocument? Next, Declined? Why)> change, bool signs = false)
    {
        Permit permit = ConnectionLogin.PermitOf(context);
        string? pair = ConnectionLogin.Of(context).Trust.Pair;
        (AccessDocument? before, AccessDocument? after) = (null, null);
        (ulong revision, Declined? why) = await keeper.ChangeAsync(
            document =>
            {
                if (permit.Ended.IsCancellationRequested) return (null, EndedRights.Of(permit));
                if (pair is not null && !options!.Key().Digits.Contains(pair)) return (null, EndedRights.OfLogin);
                (after, Declined? declined) = change(before = document);
                return (after, declined);
            },
            ConnectionLogin.Of(context).Grant, signs).ConfigureAwait(false);
        string address = context.Connection.RemoteIpAddress?.ToString() ?? "unknown";
        if (why is null) log()?.Changed(ConnectionLogin.Of(context).Grant ?? Grant.Open, address, before!, after!);

        // The change is in force at each node that has this revision or a later one. This node may not have it yet.
        if (why is null) context.Response.Headers[Headers.Revision] = revision.ToString(CultureInfo.InvariantCulture);
        return why;
    }

    private static string DigestOf(AccessDocument document) => Convert.ToHexStringLower(SHA256.HashData(document.Write(key: null)));

    /// <summary>Signs exactly the users that the client has listed. An unsigned administrator must not sign itself.</summary>
    private async Task SignAsync(HttpContext context)
    {
        if (await JsonBody.TakeAsync(context).ConfigureAwait(false) is not { } body) return;
        string? listed = JsonText.Read(body, otherwise: null, static root => root.GetProperty("unsigned"u8).GetString());
        var changed = new Declined(ProblemTable.PreconditionFailed,
            "the user list has changed since you read it, so it was not signed. Review the list again");
        Declined? declined = listed is null
            ? new(ProblemTable.BodyMalformed, """the body must be {"unsigned":"…"}, with the digest from GET /access""")
            : !keeper.IsUnsigned
                ? new(ProblemTable.PreconditionFailed,
                    "there is nothing to sign. Signing is needed only for users created before the cluster key was added")
            : !ConnectionLogin.Of(context).Trust.HasClusterKey
                ? new(ProblemTable.Forbidden, "signing the user list requires the cluster key. Pass the key file with --as")
            : await ChangeAsync(
                context, document => DigestOf(document) == listed ? (document.WithLeastNumber(document.Number + 1), null) : (null, changed),
                signs: true).ConfigureAwait(false);
        await AnswerAsync(context, declined, null).ConfigureAwait(false);
    }

    private async Task PutAsync(HttpContext context, string name)
    {
        if (await JsonBody.TakeAsync(context).ConfigureAwait(false) is not { } body) return;
        (AccessUser? rights, string wrong) = AccessText.ReadRights(body);
        if (rights is null)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, wrong).ConfigureAwait(false);
            return;
        }

        string? application = AccessText.ReadApplication(body);
        AccessDocument next = AccessDocument.Empty;
        Declined? declined = await ChangeAsync(context, document =>
        {
            Application? owner = application is null ? null : document.FindApplication(application);
            if (application is not null && owner is not { IsRemoved: false }) return (null, ApplicationChanges.Unknown);
            Scope scope = owner is null ? Scope.Ordinary : Scope.Of(owner.Id);
            AccessUser present = document.Users.GetValueOrDefault(name) ?? new AccessUser { Scope = scope };
            if (present.Scope != scope) return (null, new(ProblemTable.BodyMalformed, ApplicationLogins.OfOtherScope(document, name)));
            if (present.Rules is not null)
            {
                return (null, new Declined(
                    ProblemTable.BodyMalformed,
                    $"cannot set the permissions of '{name}', because they would replace the user's ACL rules. "
                    + "Change the user with ACL SETUSER, or remove the user first"));
            }

            next = document.With(name, present with { Read = rights.Read, Write = rights.Write, Roles = rights.Roles });
            return (next, null);
        }).ConfigureAwait(false);
        await AnswerAsync(context, declined, json => AccessText.WriteUser(json, name, next)).ConfigureAwait(false);
    }

    private async Task RemoveAsync(HttpContext context, string name) =>
        await AnswerAsync(context, await ChangeAsync(context, document => (document.With(name, null), null)).ConfigureAwait(false), null)
            .ConfigureAwait(false);

    private async Task AddTokenAsync(HttpContext context, string name)
    {
        if (await JsonBody.TakeAsync(context).ConfigureAwait(false) is not { } body) return;
        if (!TryReadToken(body, out TimeSpan? ttl, out string? password))
        {
            await ProblemAnswer.SendAsync(
                context, ProblemTable.BodyMalformed,
                """the body must be empty, or {"ttl":"90d","password":"…"}. Both fields are optional""").ConfigureAwait(false);
            return;
        }

        if (password is not null && Passwords.FaultOf(password) is { } fault)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, fault).ConfigureAwait(false);
            return;
        }

        string token = AccessToken.Prefix + Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(TokenBytes));
        (string Id, string Hash)? known = password is null ? null : await FindPasswordAsync(name, password).ConfigureAwait(false);
        string id = known?.Id ?? Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(IdBytes));
        string hash = password is null
            ? AccessRules.HashOf(token)
            : known?.Hash
                ?? await PasswordHash.CreateAsync(password, RandomNumberGenerator.GetBytes(PasswordHash.SaltBytes)).ConfigureAwait(false);
        DateTimeOffset now = time.GetUtcNow();
        var made = new AccessToken(hash, now + ttl, now);
        Declined? declined = await ChangeAsync(context, document =>
        {
            if (name == AccessDocument.Anyone)
                return (null, new Declined(ProblemTable.BodyMalformed,
                    "the user 'anyone' cannot have a token, because it stands for all clients that do not log in"));
            if (!document.Users.TryGetValue(name, out AccessUser? user)) return (null, UnknownUser);
            if (password is not null && document.Applications.Any(one => one.PasswordHashes.Contains(AccessRules.HashOf(password))))
                return (null, new Declined(ProblemTable.BodyMalformed, ApplicationLogins.SharedPassword));
            bool isNew = !user.Tokens.ContainsKey(id);
            if (isNew && user.Tokens.Count >= AccessDocument.MaxTokens)
            {
                return (null, new Declined(
                    ProblemTable.ValueTooLarge,
                    $"'{name}' already has the maximum of {AccessDocument.MaxTokens} tokens. Revoke a token first"));
            }

            if (isNew && made.IsPassword && user.Tokens.Values.Count(one => one.IsPassword) >= Passwords.MaxCount)
                return (null, new Declined(ProblemTable.ValueTooLarge,
                    $"'{name}' already has the maximum of {Passwords.MaxCount} passwords. Revoke a password first"));

            var tokens = new SortedDictionary<string, AccessToken>(user.Tokens.ToDictionary(), StringComparer.Ordinal) { [id] = made };
            user = user with { Tokens = tokens, TakesAnyPassword = user.TakesAnyPassword && !made.IsPassword };
            return (document.With(name, user), null);
        }).ConfigureAwait(false);
        if (declined is null) context.Response.StatusCode = StatusCodes.Status201Created;
        await AnswerAsync(context, declined, json =>
        {
            json.WriteStartObject();
            json.WriteString("id"u8, id);
            if (!made.IsPassword) json.WriteString("token"u8, token);
            if (made.Ends is { } ends) json.WriteString("ends"u8, AccessText.TimeOf(ends));
            if (options?.OwnHost() is { } host) json.WriteString("host"u8, host);
            if (options is null) json.WriteBoolean("keyless"u8, true);
            json.WriteEndObject();
        }).ConfigureAwait(false);
    }

    /// <summary>Finds a password that a user has already. With a second id it would stay valid after the first is revoked.</summary>
    private async Task<(string Id, string Hash)?> FindPasswordAsync(string name, string password)
    {
        AccessUser user = keeper.Rules?.Document.Users.GetValueOrDefault(name) ?? AccessUser.Nobody;
        foreach ((string id, AccessToken token) in user.Tokens)
        {
            bool isSame = PasswordHash.Is(token.Hash)
                ? await PasswordHash.MatchesAsync(password, token.Hash).ConfigureAwait(false)
                : token.RedisHash == AccessRules.HashOf(password);
            if (isSame) return (id, token.Hash);
        }

        return null;
    }

    /// <summary>Revokes one token, or all tokens of a user.</summary>
    private async Task RevokeAsync(HttpContext context, string name, string? id)
    {
        Declined? declined = await ChangeAsync(context, document =>
        {
            if (!document.Users.TryGetValue(name, out AccessUser? user)) return (null, UnknownUser);
            return (document.With(name, user.Revoke(id)), null);
        }).ConfigureAwait(false);
        await AnswerAsync(context, declined, null).ConfigureAwait(false);
    }

    private static Task AnswerAsync(HttpContext context, Declined? declined, Action<Utf8JsonWriter>? body)
    {
        if (declined is not null) return declined.SendAsync(context);
        if (body is not null) return Page.SendAsync(context, Headers.Json, AccessText.Write(body));
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }

    private static bool TryReadToken(ReadOnlyMemory<byte> body, out TimeSpan? ttl, out string? password)
    {
        (ttl, password) = (null, null);
        if (!body.Span.ContainsAnyExcept(" \t\r\n"u8)) return true;
        try
        {
            using var json = JsonDocument.Parse(body);
            if (json.RootElement.ValueKind != JsonValueKind.Object) return false;
            foreach (JsonProperty field in json.RootElement.EnumerateObject())
            {
                if (field.NameEquals("password"u8) && field.Value.ValueKind == JsonValueKind.String)
                {
                    password = field.Value.GetString();
                    continue;
                }

                if (!field.NameEquals("ttl"u8) || field.Value.ValueKind != JsonValueKind.String
                    || !Ttl.TryParse(field.Value.GetString()!, mayKeep: false, out Ttl read))
                {
                    return false;
                }

                ttl = TimeSpan.FromMilliseconds(read.Milliseconds);
            }

            return true;
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Answers a request whose path takes other methods.</summary>
    public static Task RefuseMethod(HttpContext context, string allowed)
    {
        context.Response.Headers.Allow = allowed;
        return ProblemAnswer.SendAsync(context, ProblemTable.MethodNotAllowed, $"this path takes {allowed}");
    }
}
