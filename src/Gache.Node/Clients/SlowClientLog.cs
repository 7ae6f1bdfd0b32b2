using Microsoft.Extensions.Logging;

namespace Gache.Node.Clients;

/// <summary>The reason why a node disconnects a client that is behind.</summary>
internal enum SlowReason
{
    /// <summary>Others need the memory that it holds.</summary>
    MemoryNeeded,

    /// <summary>Others need its connection, or its place among the watches.</summary>
    ConnectionNeeded,

    /// <summary>Others need its place among the backups or dumps.</summary>
    BackupNeeded,

    /// <summary>The node needs the disk space that it holds.</summary>
    DiskNeeded,

    /// <summary>Its machine acknowledges nothing.</summary>
    MachineGone,

    /// <summary>It has sent <c>QUIT</c>, and reads nothing.</summary>
    Quit,

    /// <summary>Its unread messages exceed its limit.</summary>
    SubscriberBuffer,

    /// <summary>Its waiting commands exceed its limit.</summary>
    CommandBuffer,

    /// <summary>A node has overwritten lines of <c>MONITOR</c> that it has not read.</summary>
    MonitorBuffer,

    /// <summary>The changes that its watch needs have left the history.</summary>
    WatchHistory,
}

/// <summary>Logs each disconnection of a slow client with its reason, at a bounded rate. Any thread may use it.</summary>
/// <param name="log">Gets the warnings.</param>
/// <param name="time">The clock.</param>
internal sealed partial class SlowClientLog(ILogger log, TimeProvider time)
{
    /// <summary>The most lines with one reason in a minute. Each line has the total, so it shows how many were left out.</summary>
    public const int MostInAMinute = 10;

    private readonly Dictionary<SlowReason, (long Total, long MinuteBegan, int InMinute)> counts = []; // also the lock

    /// <summary>Counts a disconnection, and logs it unless there were too many.</summary>
    /// <param name="client">The client's address.</param>
    /// <param name="reason">The reason.</param>
    public void Disconnected(string client, SlowReason reason)
    {
        (long Total, long MinuteBegan, int InMinute) count;
        lock (counts)
        {
            if (!counts.TryGetValue(reason, out count) || time.GetElapsedTime(count.MinuteBegan) >= TimeSpan.FromMinutes(1))
                count = (count.Total, time.GetTimestamp(), 0);

            counts[reason] = count = (count.Total + 1, count.MinuteBegan, count.InMinute + 1);
        }

        if (count.InMinute > MostInAMinute) return;
        string more = count.InMinute == MostInAMinute ? "; further ones in this minute are only counted" : "";
        LogDisconnected(log, client, TextOf(reason), count.Total, more);
    }

    private static string TextOf(SlowReason reason) => reason switch
    {
        SlowReason.MemoryNeeded => "other clients need the memory that it holds. Make it faster, or give the node more memory",
        SlowReason.ConnectionNeeded => "it has stopped reading, and the node has no free connection for another client",
        SlowReason.BackupNeeded => "it has stopped reading its backup, and another client asks for one",
        SlowReason.DiskNeeded => "it has stopped reading its backup, and the node needs that disk space",
        SlowReason.MachineGone => "its machine no longer answers. Check that machine and the network",
        SlowReason.Quit => "it has sent QUIT, and has not read its replies for a minute",
        SlowReason.SubscriberBuffer =>
            "the subscriber reads its messages too slowly. Make it faster, or raise client-output-buffer-limit",
        SlowReason.CommandBuffer =>
            "it has sent more commands than the node buffers while it reads no replies. Send shorter pipelines",
        SlowReason.MonitorBuffer => "it reads MONITOR too slowly, and would miss commands",
        SlowReason.WatchHistory =>
            "the changes that its watch needs are no longer in the history. Make it faster, or watch fewer keys",
        _ => throw new ArgumentOutOfRangeException(nameof(reason)),
    };

    [LoggerMessage(EventId = 562, Level = LogLevel.Warning,
        Message = "disconnected the slow client {Client}: {Reason} ({Total} for this reason since the start{More})")]
    private static partial void LogDisconnected(ILogger log, string client, string reason, long total, string more);
}
