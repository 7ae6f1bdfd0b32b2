namespace Gache.Commands.Scripts;

/// <summary>Lets <c>SCRIPT KILL</c> stop a long script. A node runs one of them at a time. Any thread may use this.</summary>
public sealed class ScriptKill
{
    /// <summary>The reply of a script that was killed. It begins as in Redis.</summary>
    public const string Error = "ERR Script killed by user with SCRIPT KILL... It has changed nothing.";

    private volatile State state;

    private enum State
    {
        Idle,
        Running,
        Killed,
    }

    /// <summary>True if the running script must stop.</summary>
    public bool IsKilled => state == State.Killed;

    /// <summary>Records that a script begins, and returns this object.</summary>
    public ScriptKill Begin()
    {
        state = State.Running;
        return this;
    }

    /// <summary>Records that the script has ended. Returns true if it was killed; then its changes must be taken back.</summary>
    public bool End() => Interlocked.Exchange(ref state, State.Idle) == State.Killed;

    /// <summary>Kills the running script. Returns false if none runs.</summary>
    public bool TryKill() => Interlocked.CompareExchange(ref state, State.Killed, State.Running) != State.Idle;
}
