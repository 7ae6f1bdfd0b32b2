using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Server.Http.Cluster;
using Gache.Server.Http.Problems;
using Gache.Store.Commands;
using Gache.Store.Eviction;

namespace Gache.Server.Http.Access;

/// <summary>Answers requests for <c>/apps</c> and the paths below it, which list and change applications. Any node takes them.</summary>
internal sealed class ApplicationEndpoint(NodeParts node)
{
    /// <summary>The path of the list.</summary>
    public const string Path = "/apps";

    private const int PasswordBytes = 32;

    /// <summary>Answers the request. The gate has already checked its rights.</summary>
    public Task AnswerAsync(HttpContext context, Grant grant, ReadOnlySpan<char> path, ReadOnlySpan<char> query)
    {
        if (ForwardedHop.CountOf(context) > 0)
            return ProblemAnswer.SendAsync(context, ProblemTable.PathUnknown, $"{Path} requests cannot be forwarded between nodes");
        if (!query.IsEmpty) return ProblemAnswer.SendAsync(context, ProblemTable.ParameterUnknown, $"{Path} takes no parameters");

        string method = context.Request.Method, name = path.Length == Path.Length ? "" : Uri.UnescapeDataString(path[(Path.Length + 1)..]);
        if (path.Length == Path.Length)
            return method is "GET" or "HEAD" ? ListAsync(context, name: null) : AccessEndpoint.RefuseMethod(context, "GET, HEAD");
        if (method is not ("GET" or "HEAD" or "PUT" or "PATCH" or "DELETE"))
            return AccessEndpoint.RefuseMethod(context, "GET, HEAD, PUT, PATCH, DELETE");
        if (!Application.IsName(name)) return ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, Application.NameForm);
        if (method is "GET" or "HEAD") return ListAsync(context, name);
        var caller = new Operator(grant, ConnectionLogin.PermitOf(context), context.Connection.RemoteIpAddress?.ToString() ?? "unknown");
        return method == "DELETE" ? RemoveAsync(context, caller, name) : ChangeAsync(context, caller, name, adds: method == "PUT");
    }

    private static void WriteOptions(Utf8JsonWriter json, Application application)
    {
        json.WriteString("name"u8, application.Name);
        json.WriteNumber("passwords"u8, application.PasswordHashes.Count);
        json.WriteNumber("memoryBytes"u8, application.Options.MaxBytes);
        json.WriteString("evict"u8, application.Options.Evict switch
        {
            null => "none",
            { NamesAllKeys: true, Policy: CacheKeys.AllKeysLru } => CacheKeys.AllKeysLru,
            var list => list.ToString(),
        });
        json.WriteNumber("connections"u8, application.MaxConnections);
        json.WriteBoolean("spread"u8, application.Slot is null);
        if (application.Slot is { } slot) json.WriteNumber("slot"u8, slot);
        json.WriteBoolean("suspended"u8, application.IsSuspended);
        json.WriteStrings("forbid", application.Forbidden);
        if (application.IsRemoved) json.WriteBoolean("removing"u8, true);
    }

    private static void WriteTraffic(Utf8JsonWriter json, in ApplicationTraffic traffic)
    {
        json.WriteNumber("hits"u8, traffic.Hits);
        json.WriteNumber("misses"u8, traffic.Misses);
        json.WriteNumber("evictedKeys"u8, traffic.EvictedKeys);
        json.WriteNumber("expiredKeys"u8, traffic.ExpiredKeys);
        json.WriteNumber("receivedBytes"u8, traffic.BytesIn);
        json.WriteNumber("sentBytes"u8, traffic.BytesOut);
    }

    private static void WriteOldPassword(Utf8JsonWriter json, OldPasswordReport report, int id)
    {
        json.WriteStartObject("oldPasswordUse"u8);
        json.WriteNumber("connections"u8, report.Clients[id].Sum(static client => client.Connections));
        json.WriteStartArray("clients"u8);
        foreach (OldPasswordClient client in report.Clients[id].Take(PasswordSenders.MaxAddresses))
        {
            json.WriteStartObject();
            json.WriteString("address"u8, client.Address);
            json.WriteNumber("connections"u8, client.Connections);
            json.WriteNumber("idleSeconds"u8, client.IdleSeconds);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStrings("silentNodes", report.SilentNodes);
        json.WriteEndObject();
    }

    private ShardId ShardOf(Application application) =>
        application.Slot is { } slot ? node.Router.Cluster?.Map.OwnerOf(slot).Shard ?? node.Shard?.Status.Shard ?? default : default;

    /// <summary>Answers with the list of all applications, or with the one that has a name.</summary>
    private async Task ListAsync(HttpContext context, string? name)
    {
        IReadOnlyCollection<Application> all = node.Access?.Rules?.Document.Applications ?? [];
        if (name is not null && (all = [.. all.Where(one => one.Name == name)]).Count == 0)
        {
            await ApplicationChanges.Unknown.SendAsync(context).ConfigureAwait(false);
            return;
        }

        Task<IReadOnlyDictionary<int, ApplicationTraffic>>? asking = all.Count > 0 ? node.Usage.TrafficOfClusterAsync() : null;
        OldPasswordReport? old = all.Any(static one => one.PasswordHashes.Count > 1)
            ? await OldPasswordUse.AskAsync(node.AllNodes).ConfigureAwait(false)
            : null;
        IReadOnlyDictionary<int, ApplicationFigures> usage = all.Count > 0
            ? await node.Usage.OfClusterAsync().ConfigureAwait(false)
            : new Dictionary<int, ApplicationFigures>();
        IReadOnlyDictionary<int, ApplicationTraffic>? traffic = asking is null ? null : await asking.ConfigureAwait(false);
        await Page.SendAsync(context, Headers.Json, AccessText.Write(json =>
        {
            if (name is null)
            {
                json.WriteStartObject();
                json.WriteStartArray("applications"u8);
            }

            foreach (Application application in all.OrderBy(static one => one.Name, StringComparer.Ordinal))
            {
                ApplicationFigures figures = usage.GetValueOrDefault(application.Id);
                json.WriteStartObject();
                WriteOptions(json, application);
                if (application.PasswordHashes.Count > 1) WriteOldPassword(json, old!, application.Id);
                if (ShardOf(application) is { IsNone: false } shard) json.WriteString("shard"u8, shard.ToString());
                json.WriteNumber("keys"u8, figures.Keys);
                json.WriteNumber("usedBytes"u8, figures.Bytes);
                json.WriteNumber("usedBytesOfFullestShard"u8, figures.MostBytes);
                json.WriteNumber("openConnections"u8, figures.Connections);
                json.WriteNumber("calls"u8, figures.Calls);
                json.WriteNumber("refusals"u8, figures.Refusals);
                json.WriteNumber("runMicroseconds"u8, figures.Microseconds);
                WriteTraffic(json, traffic!.GetValueOrDefault(application.Id));
                json.WriteEndObject();
            }

            if (name is not null) return;
            json.WriteEndArray();
            json.WriteEndObject();
        })).ConfigureAwait(false);
    }

    private async Task ChangeAsync(HttpContext context, Operator caller, string name, bool adds)
    {
        if (await JsonBody.TakeAsync(context).ConfigureAwait(false) is not { } body) return;
        var request = ApplicationRequest.Read(body, takesPasswords: !adds);
        string password = AccessToken.Prefix + Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(PasswordBytes));
        string? wrong = request.Wrong ?? await FindSharedPasswordAsync(name, request.Passwords).ConfigureAwait(false);
        bool onlyAdds = context.Request.Headers.IfNoneMatch == "*";
        (Application? application, Declined? why) = wrong is not null ? new(null, new(ProblemTable.BodyMalformed, wrong))
            : adds ? await node.Applications.AddAsync(caller, name, password, request.Configure, request.Spreads, onlyAdds)
                .ConfigureAwait(false)
            : await node.Applications.ChangeAsync(caller, name, present => request.Change(present, password)).ConfigureAwait(false);
        if (application is null)
        {
            await why!.SendAsync(context).ConfigureAwait(false);
            return;
        }

        // A stored change is answered as a success even if some shard is late. The client could never learn its password otherwise.
        await Page.SendAsync(context, Headers.Json, AccessText.Write(json =>
        {
            json.WriteStartObject();
            WriteOptions(json, application);
            if (application.PasswordHashes.Contains(AccessRules.HashOf(password))) json.WriteString("password"u8, password);
            string? ofPlace = adds && request.Spreads is null ? WarningOfPlace(application) : null;
            if ((why?.Detail ?? WarningOfQuotas() ?? ofPlace) is { } warning) json.WriteString("warning"u8, warning);
            json.WriteEndObject();
        })).ConfigureAwait(false);
    }

    /// <summary>Returns the mistake if a new password is one that the change itself cannot find in the document; else null.</summary>
    private async Task<string?> FindSharedPasswordAsync(string name, string[] passwords)
    {
        IReadOnlyList<string> present = node.Access?.Rules?.Document.FindApplication(name)?.PasswordHashes ?? [];
        foreach (string password in passwords.Where(one => !present.Contains(AccessRules.HashOf(one))))
            if (await node.Logins.IsHiddenPasswordAsync(password).ConfigureAwait(false)) return ApplicationLogins.SharedPassword;

        return null;
    }

    private string? WarningOfPlace(Application application) =>
        application.Slot is null && node.Router.LowestFeatureLevel(node.Shard) < FeatureGates.OneSlotApplications
            ? "its keys are spread over the slots, so on several shards its transactions and scripts may fail. "
                + "After gache cluster upgrade, a new application has all its keys in one slot"
            : null;

    private string? WarningOfQuotas()
    {
        double sum = node.Access?.Rules?.Document.Applications.Sum(static one => (double)one.Options.MaxBytes) ?? 0;
        return node.Shard?.Status.MaxStoreBytes is > 0 and var limit && sum > limit
            ? $"the quotas add up to {ByteSize.Describe(sum)}, but this node holds only {ByteSize.Describe(limit)}. "
                + "A quota reserves nothing, so the applications together can fill the memory"
            : null;
    }

    private async Task RemoveAsync(HttpContext context, Operator caller, string name)
    {
        (bool isComplete, Declined? why) = await node.Applications.RemoveAsync(caller, name).ConfigureAwait(false);
        if (why is not null) await why.SendAsync(context).ConfigureAwait(false);
        else context.Response.StatusCode = isComplete ? StatusCodes.Status204NoContent : StatusCodes.Status202Accepted;
    }
}
