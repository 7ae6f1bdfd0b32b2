using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Requests;
using Gache.Replication.Node;
using Gache.Replication.Requests;

namespace Gache.Node.Commands;

/// <summary>Forwards the writes of several connections to this follower's leader as one request. See DESIGN.md.</summary>
/// <param name="router">Finds and calls the leader.</param>
/// <param name="timeout">How long the leader may take.</param>
internal sealed class SharedRequests(Router router, TimeSpan timeout)
{
    /// <summary>The most bytes of one connection's calls.</summary>
    public const int MaxBytes = 16 * 1024;

    /// <summary>The most bytes of the calls of several. A leader whose queue is full of large writes still takes such a request.</summary>
    private const int MaxJoinedBytes = 4 * 1024;

    private readonly Lock gate = new();
    private readonly List<Request> gathering = []; // at most one for each socket loop, and one for all other threads

    /// <summary>Sends a connection's operations once, with those that others bring meanwhile.</summary>
    /// <param name="own">This node's shard. It has all their slots.</param>
    /// <param name="operations">The operations, with their calls. They fit into one request.</param>
    /// <param name="bytes">The size of their calls.</param>
    /// <returns>A result for each operation. The task completes on a thread that must not block.</returns>
    public Task<Memory<ShardResult>> SendAsync(IShard own, List<CommandOperation> operations, int bytes)
    {
        var part = new Part(operations);
        CallerThread? caller = CallerThread.Current;
        Request request;
        lock (gate)
        {
            for (int i = 0; i < gathering.Count; i++)
            {
                if (gathering[i].Caller != caller) continue;
                if (gathering[i].Own == own && gathering[i].TryAdd(part, bytes)) return part.Task;
                gathering.RemoveAt(i);
                break;
            }

            gathering.Add(request = new Request(caller, own));
            request.TryAdd(part, bytes);
        }

        _ = RunAsync(request);
        return part.Task;
    }

    /// <summary>Copies replies out of a large answer. Otherwise a client that does not read would hold those of all others (P10).</summary>
    private static void Separate(ShardResult[] ends)
    {
        long bytes = 0;
        for (int i = 0; i < ends.Length; i++) bytes += ends[i].Value.Length;
        for (int i = 0; bytes > MaxBytes && i < ends.Length; i++)
            if (ends[i].Value.Length < bytes / 2) ends[i] = ends[i] with { Value = ends[i].Value.ToArray() };
    }

    private async Task RunAsync(Request request)
    {
        await router.Gather(request.Caller);
        lock (gate) gathering.Remove(request);
        try
        {
            var calls = new List<CommandCall>(request.Count);
            foreach (Part part in request.Parts)
            {
                // The process may have stood still. A client that was told "outcome unknown" meanwhile may have written newer values.
                part.IsSent = part.Operations[0].Deadline is not { IsFresh: false };
                for (int i = 0; part.IsSent && i < part.Operations.Count; i++) calls.Add(part.Operations[i].Call!);
            }

            ShardResult[] ends = await AskAsync(request.Own, calls).ConfigureAwait(false);
            Array.Resize(ref ends, calls.Count); // the rest is deferred
            if (request.Parts.Count > 1) Separate(ends);
            int at = 0;
            foreach (Part part in request.Parts)
            {
                int count = part.Operations.Count;
                part.SetResult(part.IsSent ? ends.AsMemory(at, count) : new ShardResult[count]);
                if (part.IsSent) at += count;
            }
        }
        catch (Exception fault)
        {
            foreach (Part part in request.Parts) part.TrySetException(fault);
        }
    }

    private async ValueTask<ShardResult[]> AskAsync(IShard own, List<CommandCall> calls)
    {
        if (calls.Count == 0 || router.Find(own, calls[0].Slot).Peer is not { } leader) return [];
        if (!Router.IsOfOwnShard(leader, own.Status)) return []; // the slot has just moved
        ShardResult[] ends = await RequestHandler.CallAsync(router, own, leader, calls, isLong: false, timeout, CancellationToken.None)
            .ConfigureAwait(false);

        // The leader could not compile a script, and has executed nothing. That script may be another connection's than the first.
        return ends is [var only] && only == RequestHandler.NotCompiled ? [] : ends;
    }

    /// <summary>The operations of one connection.</summary>
    private sealed class Part(List<CommandOperation> operations) : TaskCompletionSource<Memory<ShardResult>>
    {
        public List<CommandOperation> Operations => operations;

        public bool IsSent { get; set; }
    }

    private sealed class Request(CallerThread? caller, IShard own)
    {
        private int bytes;

        public CallerThread? Caller => caller;

        public IShard Own => own;

        public List<Part> Parts { get; } = [];

        public int Count { get; private set; }

        public bool TryAdd(Part part, int partBytes)
        {
            bool fits = bytes + partBytes <= MaxJoinedBytes && Count + part.Operations.Count <= ManyLimits.LinesAtOnce;
            if (!fits && Parts.Count > 0) return false;
            Parts.Add(part);
            (bytes, Count) = (bytes + partBytes, Count + part.Operations.Count);
            return true;
        }
    }
}
