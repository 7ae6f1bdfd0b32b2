namespace Gache.Simulation.Redis;

/// <summary>One use of Redis commands, with the checks of its replies. All clients share the object.</summary>
internal interface IRedisWorkload
{
    /// <summary>Sends one request or a few, and checks what can be checked at once.</summary>
    /// <param name="connection">The client's connection.</param>
    /// <param name="focus">A random number that all clients of a burst share. It chooses their keys, so that they meet.</param>
    Task ActAsync(RedisSocket connection, int focus);

    /// <summary>Makes the last checks, after all clients have ended. Returns false if it must be called again.</summary>
    Task<bool> TryFinishAsync(RedisSocket connection) => Task.FromResult(true);
}
