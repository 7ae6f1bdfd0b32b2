using Microsoft.Extensions.Logging;

namespace Gache.Node.Scans;

/// <summary>Writes the line that a flush or a deletion by prefix leaves. It is written also on a node without logins.</summary>
internal static partial class DeletionLog
{
    /// <summary>Writes the line.</summary>
    /// <param name="log">Takes it.</param>
    /// <param name="request">Names the request.</param>
    /// <param name="user">The user's name; null on a node without logins.</param>
    /// <param name="address">The client's address.</param>
    /// <param name="count">The number of keys that are known to be removed.</param>
    /// <param name="isExact">False if the outcome of some part is unknown.</param>
    public static void Write(ILogger log, string request, string? user, string address, long count, bool isExact) =>
        LogRemoved(log, request, count, isExact ? "" : " or more", user ?? "(anyone)", address);

    [LoggerMessage(EventId = 443, Level = LogLevel.Information,
        Message = "{Request} removed {Count}{OrMore} keys, for {User} from {Address}")]
    private static partial void LogRemoved(ILogger log, string request, long count, string orMore, string user, string address);
}
