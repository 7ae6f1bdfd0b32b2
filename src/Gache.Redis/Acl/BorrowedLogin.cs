using Gache.Node.Access;
using Gache.Replication.Node;

namespace Gache.Redis.Acl;

/// <summary>The login of an administrator who acts as an application, as <c>gache import --app</c> does.</summary>
/// <remarks>It ends when the administrator loses any right, and when the application is removed (P13).</remarks>
internal sealed class BorrowedLogin : IDisposable
{
    private readonly Permit own;
    private readonly Grant application;
    private readonly CancellationTokenRegistration withOwn;
    private readonly CancellationTokenRegistration withApplication;

    /// <summary>Begins the login.</summary>
    /// <param name="administrator">The administrator's login.</param>
    /// <param name="own">The administrator's permit.</param>
    /// <param name="application">The rights of the application.</param>
    public BorrowedLogin(Grant administrator, Permit own, Grant application)
    {
        (this.own, this.application, Grant) = (own, application, application.Copy(administrator));
        (withOwn, withApplication) = (own.Ended.Register(Grant.End), application.Present.Ended.Register(Grant.End));
    }

    /// <summary>The rights of the connection.</summary>
    public Grant Grant { get; }

    /// <summary>Ends the grant if that is due. The callbacks do so for waiting commands, but a moment later.</summary>
    public void Check()
    {
        if (own.Ended.IsCancellationRequested || application.HasEnded) Grant.End();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        withOwn.Unregister();
        withApplication.Unregister();
        Grant.End();
    }
}
