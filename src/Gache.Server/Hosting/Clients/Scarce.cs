using Gache.Node.Clients;

namespace Gache.Server.Hosting.Clients;

/// <summary>A limited resource without a budget that a slow client may hold (P10). <see cref="SlowClients"/> frees it.</summary>
/// <param name="reason">The reason in the log.</param>
/// <param name="seconds">How long a client must have read nothing before it may lose the resource.</param>
internal sealed class Scarce(SlowReason reason, int seconds)
{
    /// <summary>The tools pause while they store a part of a backup, and a new start costs much.</summary>
    private const int BackupSeconds = 30;

    private const int ConnectionSeconds = 10;
    private const int MemorySeconds = 2;

    /// <summary>The connections of the API port.</summary>
    public static Scarce Connections { get; } = new(SlowReason.ConnectionNeeded, ConnectionSeconds);

    /// <summary>The places of watches.</summary>
    public static Scarce Watches { get; } = new(SlowReason.ConnectionNeeded, ConnectionSeconds);

    /// <summary>The places of backups.</summary>
    public static Scarce Backups { get; } = new(SlowReason.BackupNeeded, BackupSeconds);

    /// <summary>The places of the requests of archives.</summary>
    public static Scarce Archives { get; } = new(SlowReason.BackupNeeded, BackupSeconds);

    /// <summary>The places of dumps.</summary>
    public static Scarce Dumps { get; } = new(SlowReason.BackupNeeded, BackupSeconds);

    /// <summary>The disk space of files that stay open for a client.</summary>
    public static Scarce DiskSpace { get; } = new(SlowReason.DiskNeeded, BackupSeconds);

    /// <summary>The memory of the store, which keeps a removed value until its last client has it.</summary>
    public static Scarce StoreMemory { get; } = new(SlowReason.MemoryNeeded, MemorySeconds);

    /// <summary>The reason in the log.</summary>
    public SlowReason Reason => reason;

    /// <summary>How long a client must have read nothing before it may lose the resource.</summary>
    public TimeSpan LongestStandstill => TimeSpan.FromSeconds(seconds);
}
