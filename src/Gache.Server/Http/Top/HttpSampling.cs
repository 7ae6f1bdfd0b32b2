using System.Collections.Concurrent;
using Gache.Node.Top;
using Gache.Primitives.Keys;
using Gache.Server.Http.Access;
using Gache.Server.Http.Keys;
using Gache.Server.Http.Requests;
using Gache.Store;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.WebUtilities;

namespace Gache.Server.Http.Top;

/// <summary>Tells <see cref="NodeTop"/> about the connections and requests of HTTP clients.</summary>
internal sealed class HttpSampling
{
    private readonly ConcurrentDictionary<ClientLabel, bool> open = new();

    /// <summary>Counts an answered request on keys. Only the client's last node does so, after all redirects.</summary>
    public static void Count(RequestSample sample, HttpContext context, Scope scope, long microseconds)
    {
        if (ForwardedHop.CountOf(context) > 0 || context.Features.Get<ClientLabel>() is not { } label) return;
        string user = ConnectionLogin.Of(context).Grant?.Name ?? Passwords.DefaultUser;
        byte[] client = label.With(user, "", context.Request.Headers.UserAgent.ToString());
        (string method, int status) = (context.Request.Method, context.Response.StatusCode);
        if (status == StatusCodes.Status307TemporaryRedirect) return;
        if (method is not ("GET" or "HEAD" or "POST" or "PUT" or "PATCH" or "DELETE")) return;

        Target target = Target.Parse(RawTarget.Of(context));
        bool isKey = target.Path.StartsWith(Dispatcher.KeyPrefix, StringComparison.Ordinal);
        if (!isKey && target.Path is not ("/keys" or "/batch" or "/txn")) return;
        string command = $"{method} {(isKey ? "/key" : target.Path)}";
        sample.CountRequest(command, client, RequestLog.WithoutWaits(context, microseconds));
        sample.CountApplication(scope, runMicroseconds: 0);
        if (IsError(status))
            sample.CountError(new ErrorLabel(command, $"{status}", ReasonPhrases.GetReasonPhrase(status)), scope);
        if (isKey && status is not (StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden)
            && KeyPath.Check(target.Path[Dispatcher.KeyPrefix.Length..], out KeyPath key) is null
            && KeyQuery.Parse(target.Query, method, out KeyQuery query, out _) is null)
        {
            sample.CountKey(scope.DatabaseOf(query.Database), key.ToArray(), isWrite: method is not ("GET" or "HEAD"));
        }
    }

    /// <summary>Lists the open connections. None belongs to an application, because each request has its own login.</summary>
    public IEnumerable<TopRow> Connections(Scope scope) =>
        scope.IsApplication ? [] : open.Select(static one => new TopRow(one.Key.Last, new TopFigures(Count: 1)));

    /// <summary>Serves a connection, and lists it meanwhile.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate http)
    {
        var label = new ClientLabel("http", connection.RemoteEndPoint);
        connection.Features.Set(label);
        open[label] = true;
        try
        {
            await http(connection).ConfigureAwait(false);
        }
        finally
        {
            open.TryRemove(label, out _);
        }
    }

    /// <summary>A missing key and a false condition are answers, as they are in Redis.</summary>
    public static bool IsError(int status) => status is >= StatusCodes.Status400BadRequest
        and not (StatusCodes.Status404NotFound or StatusCodes.Status412PreconditionFailed or StatusCodes.Status499ClientClosedRequest);
}
