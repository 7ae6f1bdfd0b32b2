using System.Diagnostics.Metrics;
using Gache.Server.Http.Top;

namespace Gache.Server.Metrics;

/// <summary>Counts answers by method and status. Each answer costs one increment, and the counters are read only for the metrics page.</summary>
internal sealed class HttpCounters
{
    private const int FirstStatus = 100;
    private const int Statuses = 500;

    private static readonly string[] Methods = ["GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "other"];

    private readonly long[] answers = new long[Methods.Length * Statuses];
    private long connections;
    private long slowRequests;

    /// <summary>The number of requests that took longer than <c>--slow-request</c>.</summary>
    public long SlowRequests => Interlocked.Read(ref slowRequests);

    /// <summary>The number of open connections.</summary>
    public long Connections => Interlocked.Read(ref connections);

    /// <summary>The counters of watches.</summary>
    public WatchCounters Watches { get; } = new();

    /// <summary>The open connections that speak HTTP.</summary>
    public HttpSampling Sampling { get; } = new();

    /// <summary>Counts a connection that was accepted.</summary>
    public void ConnectionOpened() => Interlocked.Increment(ref connections);

    /// <summary>Counts a connection that has ended.</summary>
    public void ConnectionClosed() => Interlocked.Decrement(ref connections);

    /// <summary>Counts a slow request.</summary>
    public void CountSlow() => Interlocked.Increment(ref slowRequests);

    /// <summary>Counts an answer.</summary>
    public void Count(string method, int status)
    {
        int code = status - FirstStatus;
        if ((uint)code < Statuses) Interlocked.Increment(ref answers[(IndexOf(method) * Statuses) + code]);
    }

    /// <summary>Returns all counters that are not zero.</summary>
    public IEnumerable<Measurement<long>> Read()
    {
        for (int at = 0; at < answers.Length; at++)
        {
            if (Interlocked.Read(ref answers[at]) is var count and > 0)
            {
                yield return new Measurement<long>(
                    count, new KeyValuePair<string, object?>("method", Methods[at / Statuses]),
                    new KeyValuePair<string, object?>("status", (at % Statuses) + FirstStatus));
            }
        }
    }

    private static int IndexOf(string method) =>
        method == HttpMethods.Get ? 0
        : method == HttpMethods.Post ? 2
        : method == HttpMethods.Put ? 3
        : method == HttpMethods.Delete ? 4
        : method == HttpMethods.Head ? 1
        : method == HttpMethods.Patch ? 5 : 6;
}
