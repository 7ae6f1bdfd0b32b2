using System.Net;
using System.Text;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Redis.Acl;
using Gache.Replication.Node;
using Gache.Server.Http.Docs;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Watch;

namespace Gache.Server.Http.Access;

/// <summary>Finds out who sent a request, and checks the right to send it (P13). A node without logins skips the gate.</summary>
/// <remarks>
/// The table of requests says which rights each needs. Rights for keys are checked where the keys are read from the request. The gate only
/// refuses clients without a right for any key, before it reads the body.
/// </remarks>
/// <param name="logins">Checks tokens and passwords.</param>
/// <param name="log">Returns the log that counts requests without a login.</param>
/// <param name="route">Takes a request again after it has waited for the check of its password.</param>
internal sealed class AccessGate(Authenticator logins, Func<AccessLog?> log, RequestDelegate route)
{
    /// <summary>The rights that a backup needs, for all keys. <see cref="Rights.Operate"/> counts in place of the second.</summary>
    public const Rights ToBackUp = Rights.Read | Rights.Observe;

    private const string Basic = "Basic ";
    private const string Bearer = "Bearer ";

    /// <summary>Stands for the rows of all methods on a key. It saves those requests the search in the table.</summary>
    private static readonly (Rights, Apps)? OfKey = Operations.AccessOf("", Dispatcher.KeyPrefix + "k");

    private static readonly Declined Unknown = new(
        ProblemTable.AccessUnknown,
        "this node has just started, and has not yet loaded the permissions from the shard that stores them. "
        + "Try again, or log in with the cluster key (--as)");

    private static readonly Declined NotForApplications = new(
        ProblemTable.Forbidden, "an application cannot send this request, because it concerns the cluster. Use the login of an operator");

    /// <summary>Checks the rights of a request.</summary>
    /// <param name="context">The request.</param>
    /// <param name="path">Its path.</param>
    /// <param name="isKey">True if the request is for one key.</param>
    /// <param name="grant">The rights of the client.</param>
    /// <param name="permit">The permit for the request, if the table names all rights that it needs; null if the rights depend on its
    /// keys.</param>
    /// <returns>Null if the request may continue, else the task that answers it.</returns>
    public Task? Check(HttpContext context, ReadOnlySpan<char> path, bool isKey, out Grant grant, out Permit? permit)
    {
        permit = null;
        (Rights Needs, Apps Apps)? row = isKey ? OfKey : Operations.AccessOf(context.Request.Method, path);
        Rights? needed = row?.Needs;
        ConnectionLogin login = ConnectionLogin.Of(context);
        Declined? fault = Identify(context, login, out grant, out Task<LoginResult>? pending);
        if (pending is not null) return RouteAfterAsync(context, pending);
        if (logins.IsProtected && logins.KeepsOut(context.Connection.RemoteIpAddress))
            (fault, grant) = (Refused.Protected, login.Keep(null, Grant.Nobody));

        if (fault is null && ApplicationGate.IsNamedIn(context)) fault = ApplicationGate.Borrow(context, logins.Keeper.Rules, ref grant);
        login.Permit = grant.Present;
        // Nodes repeat this request until they have joined.
        bool isJoin = (login.Trust.HasClusterKey || !logins.Keeper.HasKey) && path.StartsWith("/join", StringComparison.Ordinal);
        login.IsAudited = needed is { } all && (all == ToBackUp || (all & (Rights.Operate | Rights.Admin)) != 0) && !isJoin;
        if (needed is not { } needs)
            return ProblemAnswer.SendAsync(context, ProblemTable.PathUnknown,
                "unknown path. Use /key/{key} for keys, or GET / for an overview of the API");
        bool isForAll = needs == Rights.None && path is not "/access/me";
        if (fault is null && grant.IsAnonymous && needs != Rights.None) log()?.CountAnonymous(); // probes never log in
        logins.CountUse(login.Grant!, grant.OldPassword is null ? null : context.Connection.RemoteIpAddress);
        if (fault is not null && !isForAll) return Refuse(context, login, fault);
        if (grant.Application != 0 && row is not { Apps: Apps.Yes }) return Refuse(context, login, NotForApplications);
        if (grant == Grant.Nobody && needs != Rights.None) return Refuse(context, login, Refused.NoPassword);
        if (needs == Rights.Observe && grant.Scope.IsApplication)
        {
            // Such a page shows an application only its own part, so it needs no role.
            permit = grant.For(Rights.None);
            Declined? refused = permit is null ? EndedRights.OfLogin : Refused.OfCommands(grant, RouteCommands.Metrics);
            return refused is null ? null : Refuse(context, login, refused);
        }

        if ((needs & ~(Rights.Read | Rights.Write)) != 0)
        {
            bool isOfBackup = needs == ToBackUp || (path is "/cluster" && grant.User.Rules is not null); // the tool finds the shards there
            permit = grant.ForAll(needs, default) ?? (isOfBackup ? OtherPermitToBackUp(grant) : null);
            if (permit is null && path is "/metrics" && grant.User.Rules is not null)
            {
                permit = grant.ForCommand(needs);
                if (Refused.OfCommands(grant, RouteCommands.Metrics) is { } forbidden) return Refuse(context, login, forbidden);
            }

            return permit is null ? Refuse(context, login, Refused.OfRole(grant, needs)) : null;
        }

        if (!grant.HasKeys && RedisPath.Of(path) is not null && RedisLogin.IsKnown(grant)) return null; // INFO needs no keys
        return needs == Rights.None || grant.HasKeys ? null : Refuse(context, login, Refused.OfKeys(grant, needs));
    }

    /// <summary>
    /// Finds out who sent a request. If there is a header, only the header counts. So wrong credentials never fall back to the rights of
    /// somebody else.
    /// </summary>
    /// <param name="context">The request.</param>
    /// <param name="login">The login of its connection.</param>
    /// <param name="grant">The rights of the client.</param>
    /// <param name="pending">The check of a password that has to wait; else null.</param>
    private Declined? Identify(HttpContext context, ConnectionLogin login, out Grant grant, out Task<LoginResult>? pending)
    {
        pending = null;
        string? header = context.Request.Headers.Authorization.Count == 0 ? null : context.Request.Headers.Authorization.ToString();
        if (login.Grant is { HasEnded: false } known && login.Header == header && header is not null)
        {
            grant = known;
            return null;
        }

        if (header is null && login.Trust.HasClusterKey)
        {
            grant = login.Keep(null, Grant.Administrator);
            return null;
        }

        grant = login.Keep(null, Grant.Nobody);
        if (header is null)
        {
            if (login.Certified is { HasEnded: true }) return EndedRights.OfLogin;
            if (logins.FindWithoutLogin(login.Trust.CertifiedName) is not { } anyone) return Unknown;
            if (anyone.Token == AccessRules.Certificate) login.Certified = anyone;
            grant = login.Keep(null, anyone);
            return null;
        }

        Task<LoginResult> check = context.Features.Get<Task<LoginResult>>() ?? CheckHeaderAsync(header, context.Connection.RemoteIpAddress);
        if (!check.IsCompletedSuccessfully)
        {
            pending = check;
            return null;
        }

        switch (check.Result)
        {
            case { Grant: { } found }:
                grant = login.Keep(header, found);
                return null;
            case { Outcome: LoginOutcome.UsersUnknown }: return Unknown;
            case { Outcome: LoginOutcome.Busy }: return Refused.Busy;
            default:
                login.Failures++;
                if (Parse(header)?.Name is { } name) login.Tried = logins.NameInLog(name);
                return check.Result.Why ?? logins.WrongLogin;
        }
    }

    private static Permit? OtherPermitToBackUp(Grant grant) => grant.ForAll(Rights.Read, default) is { } permit
        && (grant.User.Rules is null ? grant.User.Has(Rights.Operate) : grant.FindForbidden(RouteCommands.Backup) is null) ? permit : null;

    private async Task RouteAfterAsync(HttpContext context, Task<LoginResult> check)
    {
        await check.ConfigureAwait(false);
        context.Features.Set(check); // for this request only
        await route(context).ConfigureAwait(false);
    }

    private async Task<LoginResult> CheckHeaderAsync(string header, IPAddress? address) =>
        Parse(header) is { } sent ? await logins.CheckAsync(sent.Name, sent.Secret, address).ConfigureAwait(false) : LoginResult.Wrong;

    private static (string? Name, string Secret)? Parse(string header)
    {
        if (header.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase)) return (null, header[Bearer.Length..].Trim());
        if (!header.StartsWith(Basic, StringComparison.OrdinalIgnoreCase)) return null;
        ReadOnlySpan<char> encoded = header.AsSpan(Basic.Length).Trim();
        byte[] decoded = new byte[encoded.Length];
        if (!Convert.TryFromBase64Chars(encoded, decoded, out int length)) return null;
        return Encoding.UTF8.GetString(decoded, 0, length).Split(':', 2) is [var name, var secret]
            ? (name.Length > 0 ? name : null, secret)
            : null;
    }

    private static Task Refuse(HttpContext context, ConnectionLogin login, Declined why)
    {
        if (login.Failures >= ConnectionTrust.MaxFailedLogins || login.Certified is { HasEnded: true })
            context.Response.Headers.Connection = "close";

        bool isTransient = why == Unknown || why == Refused.Busy;
        return isTransient ? RetryStream.RefuseAsync(context, why.Problem, why.Detail, why.RetryAfter) : why.SendAsync(context);
    }
}
