namespace Gache.Primitives;

/// <summary>The exit codes of the tool. Scripts rely on these numbers.</summary>
public static class ToolExitCode
{
    /// <summary>The request was carried out, or explained because of <c>--dry-run</c>.</summary>
    public const int Done = 0;

    /// <summary>The cluster or the user refused, or the command failed on the way.</summary>
    public const int Failed = 1;

    /// <summary>For <c>get</c>: there is no such key. For <c>set</c> and <c>del</c>: the condition does not hold.</summary>
    public const int NoMatch = 2;

    /// <summary>The command line is invalid, or needs <c>--yes</c>.</summary>
    public const int Usage = 64;

    /// <summary>For <c>lock</c>: the lock was not available in time.</summary>
    public const int NotHad = 75;

    /// <summary>For <c>lock</c>: the lock was lost, and the command was ended.</summary>
    public const int LockLost = 79;

    /// <summary>For <c>lock</c>: the command exists but cannot be run.</summary>
    public const int CannotRun = 126;

    /// <summary>For <c>lock</c>: the command does not exist.</summary>
    public const int NotFound = 127;

    /// <summary>Nobody answers at the address, or a requested port is in use.</summary>
    public const int Unreachable = 69;
}
