namespace Gache.Simulation.Faults;

/// <summary>The kinds of faults in a world.</summary>
public enum FaultKind
{
    /// <summary>A process is killed (kill -9). The page cache stays.</summary>
    Kill,

    /// <summary>A machine loses power. Some of the data that was not synced is lost.</summary>
    PowerLoss,

    /// <summary>A machine loses power during one of its next disk operations.</summary>
    PowerLossInOperation,

    /// <summary>All machines lose power at once.</summary>
    BlackOut,

    /// <summary>
    /// A process is killed and started again at once, and soon after the power fails. What the new process read was never synced.
    /// </summary>
    KillThenPowerLoss,

    /// <summary>A process is paused.</summary>
    Pause,

    /// <summary>A fault hits a node when it sends a certain kind of message.</summary>
    AtMessage,

    /// <summary>A clock drifts, is set, or leaps.</summary>
    Clock,

    /// <summary>A disk is slow for a while.</summary>
    SlowDisk,

    /// <summary>A disk operation fails with EIO, or a scratch file has wrong bytes. The node ends, and is restarted.</summary>
    DiskError,

    /// <summary>A disk operation fails with ENOSPC. The node ends, and comes back with a disk that works.</summary>
    DiskFull,

    /// <summary>The machines are split into two groups.</summary>
    Split,

    /// <summary>One machine can reach no other.</summary>
    Isolate,

    /// <summary>Some lines are cut in one direction.</summary>
    OneWayCut,

    /// <summary>Messages are lost, doubled, delayed and reordered.</summary>
    BadNetwork,

    /// <summary>One connection for calls to a machine is reset or dropped. Its connections for Raft may be reset, too.</summary>
    Reset,

    /// <summary>A process is asked to stop (SIGTERM), and started again.</summary>
    Stop,

    /// <summary>A machine's data folder is emptied. It joins again under the same address.</summary>
    Wipe,

    /// <summary>A machine's data folder is replaced by an earlier copy of it.</summary>
    OldCopy,

    /// <summary>One byte of one file changes.</summary>
    Rot,

    /// <summary>Another machine joins.</summary>
    Join,

    /// <summary>A machine's large messages are lost, and its small ones arrive.</summary>
    LargeLoss,

    /// <summary>A machine's link has little bandwidth and a long delay.</summary>
    SlowLink,

    /// <summary>Every sync of a disk is slow, and each takes about as long.</summary>
    SlowSyncs,
}
