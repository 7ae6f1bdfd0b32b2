using Gache.Store;

namespace Gache.Server.Http.Access;

/// <summary>Marks a request in an application. The node that the client asked finds the scope, and tells it to the next one.</summary>
/// <param name="Scope">The application.</param>
internal sealed record RequestScope(Scope Scope)
{
    /// <summary>Returns the scope of a request that has passed the gate, or was forwarded.</summary>
    public static Scope Of(HttpContext context) => context.Features.Get<RequestScope>()?.Scope ?? Scope.Ordinary;
}
