using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Store;

namespace Gache.Simulation.Redis;

/// <summary>An application in which <see cref="Searches"/> run. Its first client adds it.</summary>
/// <param name="redis">The clients of the world.</param>
/// <param name="name">Its name.</param>
/// <param name="spreads">True if its keys are spread over the slots.</param>
internal sealed class SearchingApplication(RedisWorld redis, string name, bool spreads)
{
    private static readonly TimeSpan BetweenTries = TimeSpan.FromSeconds(1);

    private TimeSpan nextTry;

    /// <summary>Its scope; null until it is added.</summary>
    public Scope? Scope { get; private set; }

    private string Password => $"{AccessToken.Prefix}{name}";

    /// <summary>Logs a new connection in. Returns false if its node does not know the application yet.</summary>
    public async Task<bool> TryLogInAsync(RedisSocket connection)
    {
        if (connection.Node.Host.Access is not { Rules: not null }) return false;
        if (Scope is not null) return !(await connection.SendAsync($"AUTH {name} {Password}").ConfigureAwait(false))[0].IsError;
        if (redis.Now >= nextTry) Add(connection.Node);
        return false;
    }

    private void Add(RedisProcess node)
    {
        nextTry = redis.Now + BetweenTries;
        node.Process.After(TimeSpan.Zero, () => redis.Launch(async () =>
        {
            var caller = new Operator(Grant.Administrator, Grant.Administrator.Present, "operator");
            ChangedApplication added =
                await node.Host.Node.Applications.AddAsync(caller, name, Password, static one => one, spreads).ConfigureAwait(false);
            if (added.Application is { } application) Scope = Store.Scope.Of(application.Id);
        }));
    }
}
