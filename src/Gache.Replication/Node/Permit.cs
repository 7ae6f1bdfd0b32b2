namespace Gache.Replication.Node;

/// <summary>
/// Proves that the rights of a request were checked (P13). Each method that reads, changes, lists or watches keys for a client takes one.
/// </summary>
/// <remarks>Only the server has a class for it, and makes instances only where it checks rights.</remarks>
public abstract class Permit
{
    /// <summary>Cancelled when the right has ended. Requests that still wait, and watches, must then end.</summary>
    public abstract CancellationToken Ended { get; }

    /// <summary>
    /// Returns true if the right is still valid. Ask this after a wait: before a change, and after a read. <see cref="Ended"/> may lag behind if this
    /// process was paused; this method then waits for the present rights.
    /// </summary>
    public virtual ValueTask<bool> HoldsAsync() => new(!Ended.IsCancellationRequested);

    /// <summary>
    /// True if this process was paused and does not know yet whether the right is still valid. It knows soon. Code that cannot wait for
    /// <see cref="HoldsAsync"/> asks again later.
    /// </summary>
    public virtual bool IsInDoubt => false;

    /// <summary>True if <see cref="HoldsAsync"/> would return true at once.</summary>
    public bool SurelyHolds => !IsInDoubt && !Ended.IsCancellationRequested;

    /// <summary>True if the login is still valid. If the permit has ended all the same, the user's rights have changed.</summary>
    public virtual bool HasLogin => false;
}
