using Gache.Primitives;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster.Calls;

/// <summary>The log lines of the two ends of a cluster port. Events 320 to 339.</summary>
internal static partial class CallsLog
{
    [LoggerMessage(EventId = 320, Level = LogLevel.Warning, Message = "cluster port: refused a connection from {Peer}: {Reason}")]
    public static partial void RefusedDialler(this ILogger log, string peer, string reason);

    [LoggerMessage(EventId = 321, Level = LogLevel.Warning, Message = "cluster port: closed the connection from {Peer}: {Reason}")]
    public static partial void CutOff(this ILogger log, string peer, string reason);

    [LoggerMessage(EventId = 322, Level = LogLevel.Warning, Message = "cluster port: refused requests from {Peer}: {Reason}")]
    public static partial void RefusedRequest(this ILogger log, string peer, string reason);

    [LoggerMessage(EventId = 323, Level = LogLevel.Error,
        Message = "cluster port: a {Kind} request from {Peer} failed on this node, so the connection was closed")]
    public static partial void HandlerFailed(this ILogger log, Exception failure, CallKind kind, string peer);

    [LoggerMessage(EventId = 330,
        Message = "cannot connect to the cluster port at {Address}: {Reason}. If that node should be running, check it and the network")]
    public static partial void DialFailed(this ILogger log, LogLevel level, string address, string reason);

    [LoggerMessage(EventId = 331, Level = LogLevel.Information, Message = "lost the connection to node {Peer} at {Address} while {Calls} calls were pending: {Reason}")]
    public static partial void ConnectionLost(this ILogger log, NodeId peer, string address, int calls, string reason);

    [LoggerMessage(EventId = 332, Level = LogLevel.Error, Message = "failed to handle the result of a {Kind} call")]
    public static partial void EndFailed(this ILogger log, Exception failure, CallKind kind);
}
