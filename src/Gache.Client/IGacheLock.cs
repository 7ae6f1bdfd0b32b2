namespace Gache.Client;

/// <summary>A lock that this process holds. The client renews it until it is released or lost. Disposing releases it.</summary>
public interface IGacheLock : IAsyncDisposable
{
    /// <summary>
    /// The fencing token. It rises from holder to holder. Send it with all that you write elsewhere, so that the receiver can refuse
    /// an earlier holder.
    /// </summary>
    ulong Token { get; }

    /// <summary>
    /// Fires before the lock can have expired, when a renewal finds it deleted or replaced, and when it is released. Stop the work then.
    /// </summary>
    CancellationToken Lost { get; }

    /// <summary>Why the lock was lost; null while it is held, and if it was released in time.</summary>
    string? LostReason { get; }

    /// <summary>How long the lock surely lives without another renewal. It is zero if the lock is known to be gone.</summary>
    TimeSpan TimeLeft { get; }

    /// <summary>
    /// Renews the lock once, now, with this time to live. Use it before the process is suspended. The next regular renewal goes back to
    /// <see cref="GacheLockOptions.Ttl"/>.
    /// </summary>
    /// <returns>False if no node confirmed it, or if an earlier renewal had no answer and could still shorten the time.</returns>
    Task<bool> RenewAsync(TimeSpan ttl);

    /// <summary>Releases the lock if it is still ours. It tries for five seconds, and throws no <see cref="GacheException"/>.</summary>
    /// <returns>False if no node confirmed it. The lock then expires by itself.</returns>
    Task<bool> ReleaseAsync();
}

/// <summary>The options of a lock.</summary>
public sealed class GacheLockOptions
{
    /// <summary>How long the lock lives without a renewal, at least a second. The client renews it three times in that time.</summary>
    public TimeSpan Ttl { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long before the lock can expire <see cref="IGacheLock.Lost"/> fires: the time that the work needs to stop. It is at most half
    /// of <see cref="Ttl"/>; null is a sixth.
    /// </summary>
    public TimeSpan? Margin { get; init; }

    /// <summary>The value of the lock's key, for people who look at it. Null is the machine's name and the id of this process.</summary>
    public string? Holder { get; init; }
}
