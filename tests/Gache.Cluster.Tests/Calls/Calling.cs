using System.Diagnostics;
using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication.Tests.Transport;
using Xunit;

namespace Gache.Cluster.Tests.Calls;

/// <summary>The calling side of a test.</summary>
internal static class Calling
{
    public static readonly TimeSpan Long = PatientTime.Long;

    public static readonly ClusterIdentity Me = new(new NodeId(9), Port.Cluster, 42);

    public static CallClient Client(ClusterIdentity? identity = null, TimeProvider? time = null, RecordingLogger? log = null, ClusterKey? key = null, bool allowsClearText = false) => new(new CallClientOptions
    {
        Identity = () => identity ?? Me,
        Time = time ?? PatientTime.Instance,
        Logger = log ?? new RecordingLogger(),
        Keys = key is null ? null : new ClusterKeys(key),
        AllowClearText = allowsClearText,
    });

    public static Task<CallResult> CallAsync(
        this ICalls calls, string address, CallKind kind, ReadOnlyMemory<byte> body, NodeId expected = default, TimeSpan? timeout = null)
    {
        var end = new TaskCompletionSource<CallResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        calls.Call(address, expected, kind, body, timeout ?? Long, end.SetResult); // throws if the call completes twice
        return end.Task;
    }

    public static void Until(Func<bool> condition, string what)
    {
        long begin = Stopwatch.GetTimestamp();
        while (!condition())
        {
            Assert.True(Stopwatch.GetElapsedTime(begin) < Long, $"timed out waiting until {what}");
            Thread.Sleep(1); // sleeps instead of yielding, so that the awaited threads get the processor
        }
    }

    public static byte[] Bytes(int length, int seed = 1)
    {
        byte[] bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }
}
