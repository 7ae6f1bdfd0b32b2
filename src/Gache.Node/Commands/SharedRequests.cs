using Gache.Cluster.Calls;
using Gache.Cluster.Routing;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Requests;

namespace Gache.Node.Commands;

/// <summary>Forwards the writes of several connections to this follower's leader as one request. See DESIGN.md.</summary>
/// <param name="router">Finds and calls the leader.</param>
/// <param name="timeout">How long the leader may take.</param>
/// <param name="replies">The memory of replies. Nothing is sent while it is exceeded.</param>
internal sealed class SharedRequests(Router router, TimeSpan timeout, ByteBudget replies)
{
    /// <summary>The most bytes of the calls of a request. With their heads, the leader should still find the request small.</summary>
    private const int MaxBytes = 10 * 1024;

    private readonly Lock gate = new();
    private readonly Dictionary<Gathering, List<Part>> gathering = [];

    /// <summary>Sends a connection's operations once, with those that others bring meanwhile, if they are few and of this shard.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="operations">The open operations, with their calls. Any of them may stay open.</param>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public async ValueTask TryAsync(IShard own, List<CommandOperation> operations)
    {
        if (own.Status.Role == ReplicaRole.Leader) return;
        if (operations.Count > ManyLimits.LinesAtOnce || replies.Taken > replies.LimitBytes) return;
        long bytes = 0;
        bool isIndexed = false;
        foreach (CommandOperation operation in operations)
        {
            if (operation.MustRunLong || router.RouteOf(operation.Slot).Kind != RouteKind.Here) return;
            if (operation.MayBeHeld) return; // the other connections must not wait with it
            if ((bytes += operation.Bytes) > MaxBytes) return;
            if (SplitCall.ByLeader(router, own, operation.Call!) is not null) return;
            isIndexed = isIndexed || MayWaitForIndexes(operation.Call!, own.Status.IndexedPrefixes);
        }

        var group = new Gathering(CallerThread.Current, own, isIndexed);
        Memory<ShardResult> ends = await SendAsync(group, operations, (int)bytes).ConfigureAwait(false);
        _ = CommandOperation.DeferHandedBack(operations, ends.Span, out _);
        if (BatchRun.Settle(operations, ends.Span, mayGoElsewhere: true) is not Declined why) return;
        foreach (CommandOperation operation in operations) operation.WaitsBecause = why;
    }

    /// <summary>Adds operations to the next request, and returns a result for each.</summary>
    private Task<Memory<ShardResult>> SendAsync(Gathering group, List<CommandOperation> operations, int bytes)
    {
        var part = new Part(operations, bytes);
        lock (gate)
        {
            if (gathering.TryGetValue(group, out List<Part>? parts))
            {
                parts.Add(part);
                return part.Task;
            }

            gathering.Add(group, [part]);
        }

        _ = GatherAsync(group);
        return part.Task;
    }

    /// <summary>Returns true if a call may write a hash or a document with one of the prefixes.</summary>
    private static bool MayWaitForIndexes(CommandCall call, IReadOnlyDictionary<Store.Scope, byte[][]> indexed)
    {
        for (int i = 0; indexed.Count > 0 && i < call.Commands.Length; i++)
        {
            (CommandRow row, RespArgs args) = call.Commands[i];
            if (row.Group is not (CommandGroup.Hashes or CommandGroup.Json or CommandGroup.Keys or CommandGroup.Scripts)) continue;
            if (!indexed.TryGetValue(Store.Scope.OfDatabase(call.Commands[i].Database), out byte[][]? prefixes)) continue;
            foreach (int key in row.Keys.In(args))
            {
                for (int prefix = 0; prefix < prefixes.Length; prefix++)
                    if (args.Span(key).StartsWith(prefixes[prefix])) return true;
            }
        }

        return false;
    }

    /// <summary>Returns true if the leader has refused the whole request, perhaps for the script or the size of only one part.</summary>
    private static bool MayPassAlone(ShardResult[] ends) => Array.TrueForAll(ends, static end => end.IsOverloaded);

    /// <summary>Copies replies out of a large answer. Otherwise a client that does not read would hold those of all others (P10).</summary>
    private static void Separate(ShardResult[] ends)
    {
        long bytes = 0;
        for (int i = 0; i < ends.Length; i++) bytes += ends[i].Value.Length;
        for (int i = 0; bytes > MaxBytes && i < ends.Length; i++)
            if (ends[i].Value.Length < bytes / 2) ends[i] = ends[i] with { Value = ends[i].Value.ToArray() };
    }

    private async Task GatherAsync(Gathering group)
    {
        await router.Gather(group.Caller);
        List<Part>? gathered;
        lock (gate) gathering.Remove(group, out gathered);
        (List<Part> parts, List<CommandCall> calls, int bytes) = ([], [], 0);
        foreach (Part part in gathered!)
        {
            // The process may have stood still. A client that was told "outcome unknown" meanwhile may have written newer values.
            if (part.Operations[0].Deadline is { IsFresh: false })
            {
                part.SetResult(new ShardResult[part.Operations.Count]);
                continue;
            }

            if (bytes + part.Bytes > MaxBytes || calls.Count + part.Operations.Count > ManyLimits.LinesAtOnce)
            {
                _ = RunAsync(group.Own, parts, calls);
                (parts, calls, bytes) = ([], [], 0);
            }

            parts.Add(part);
            bytes += part.Bytes;
            foreach (CommandOperation operation in part.Operations) calls.Add(operation.Call!);
        }

        if (parts.Count > 0) _ = RunAsync(group.Own, parts, calls);
    }

    private async Task RunAsync(IShard own, List<Part> parts, List<CommandCall> calls)
    {
        try
        {
            ShardResult[] ends = router.Find(own, calls[0].Slot).Peer is { } leader && Router.IsOfOwnShard(leader, own.Status)
                ? await RequestHandler.CallAsync(router, own, leader, calls, CallKind.Commands, timeout, default).ConfigureAwait(false)
                : [];
            if (parts.Count > 1 && MayPassAlone(ends)) ends = [];
            if (parts.Count > 1) Separate(ends);
            Array.Resize(ref ends, calls.Count); // the rest is deferred
            int at = 0;
            foreach (Part part in parts)
            {
                Memory<ShardResult> ofPart = ends.AsMemory(at, part.Operations.Count);
                at += ofPart.Length;
                part.SetResult(ofPart);
            }
        }
        catch (Exception fault)
        {
            foreach (Part part in parts) part.TrySetException(fault);
        }
    }

    /// <summary>Names the parts that may share a request. A lock must not wait with a write that is held for an index (P18).</summary>
    private readonly record struct Gathering(CallerThread? Caller, IShard Own, bool IsIndexed);

    /// <summary>The operations of one connection.</summary>
    private sealed class Part(List<CommandOperation> operations, int bytes) : TaskCompletionSource<Memory<ShardResult>>
    {
        public List<CommandOperation> Operations => operations;

        public int Bytes => bytes;
    }
}
