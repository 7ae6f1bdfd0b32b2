namespace Gache.Store.Effects;

/// <summary>Lets a long request read a follower's store, on another thread than the replica's step.</summary>
/// <param name="store">The store.</param>
public sealed class FollowerKeys(KeyValueStore store) : AppliedKeys(store)
{
    private volatile bool isRecalled;

    /// <inheritdoc/>
    public override bool IsOfFollower => true;

    /// <summary>True if the replica needs its store back. The running command then ends. Any thread may use it.</summary>
    public bool IsRecalled
    {
        get => isRecalled;
        set => isRecalled = value;
    }

    /// <inheritdoc/>
    public override ulong NextMicrosecond() => Store.ScriptClock.AtFollower(Now);

    private protected override void CheckLimits()
    {
        if (isRecalled) Refuse(CommandEnd.NeedsLeader);
        base.CheckLimits();
    }
}
