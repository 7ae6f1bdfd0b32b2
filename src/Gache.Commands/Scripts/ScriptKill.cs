using Gache.Store;

namespace Gache.Commands.Scripts;

/// <summary>Lets <c>SCRIPT KILL</c> stop a long script. A node runs one of them at a time. Any thread may use this.</summary>
public sealed class ScriptKill
{
    /// <summary>The reply of a script that was killed. It begins as in Redis.</summary>
    public const string Error = "ERR Script killed by user with SCRIPT KILL... It has changed nothing.";

    private readonly Lock gate = new();
    private Scope? running;
    private volatile bool isKilled;

    /// <summary>True if the running script must stop.</summary>
    public bool IsKilled => isKilled;

    /// <summary>Records that a script of a scope begins, and returns this object.</summary>
    public ScriptKill Begin(Scope owner)
    {
        lock (gate) (running, isKilled) = (owner, false);
        return this;
    }

    /// <summary>Records that the script has ended. Returns true if it was killed; then its changes must be taken back.</summary>
    public bool End()
    {
        lock (gate)
        {
            (bool wasKilled, running, isKilled) = (isKilled, null, false);
            return wasKilled;
        }
    }

    /// <summary>Kills the running script. Returns false if none runs in this scope (P13).</summary>
    public bool TryKill(Scope scope)
    {
        lock (gate)
        {
            if (running is not { } owner || !scope.Includes(owner)) return false;
            return isKilled = true;
        }
    }
}
