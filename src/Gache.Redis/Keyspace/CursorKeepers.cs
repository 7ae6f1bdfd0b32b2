using System.Buffers.Binary;
using Gache.Cluster.Slots;
using Gache.Node.Requests;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Redis.Keyspace;

/// <summary>Asks the other nodes for the key of a SCAN cursor. The one that gave the cursor knows it, even after a deletion.</summary>
internal sealed class CursorKeepers
{
    /// <summary>So many nodes that have known a cursor are asked first. Otherwise each page would ask the whole cluster.</summary>
    private const int MaxRecent = 8;

    private readonly AllNodes nodes;
    private volatile string[] recent = []; // their API addresses

    /// <summary>Lets a node answer for its cursors, and ask for those of others.</summary>
    public CursorKeepers(ScanCursors own, AllNodes nodes)
    {
        this.nodes = nodes;
        nodes.ReplyTo(NodeQuestion.FindScanCursor, body =>
            body.Length == ScopeWire.Bytes + sizeof(ulong) && ScopeWire.Read(body) is { } scope
                ? own.Find(scope, BinaryPrimitives.ReadUInt64LittleEndian(body.Span[ScopeWire.Bytes..]), out _)?.After ?? default
                : default);
    }

    /// <summary>Returns the last key of a scope's cursor; empty if no other node remembers it.</summary>
    public async Task<ReadOnlyMemory<byte>> FindAsync(Scope scope, ulong cursor)
    {
        byte[] number = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(number, cursor);
        ReadOnlyMemory<byte> body = ScopeWire.Encode(scope, number);
        ILookup<bool, ClusterPeer> byRecent = nodes.Others().ToLookup(peer => recent.Contains(peer.ApiAddress));
        ReadOnlyMemory<byte> key = await AskAsync(byRecent[true], body).ConfigureAwait(false);
        return key.IsEmpty ? await AskAsync(byRecent[false], body).ConfigureAwait(false) : key;
    }

    /// <summary>Returns the first key that a node names. So a silent node delays only a cursor that no other one knows.</summary>
    private Task<ReadOnlyMemory<byte>> AskAsync(IEnumerable<ClusterPeer> asked, ReadOnlyMemory<byte> body)
    {
        var found = new TaskCompletionSource<ReadOnlyMemory<byte>>();
        int open = 1;
        foreach (ClusterPeer peer in asked)
        {
            Interlocked.Increment(ref open);
            _ = AskOneAsync(peer);
        }

        EndOne();
        return found.Task;

        async Task AskOneAsync(ClusterPeer peer)
        {
            try
            {
                NodeReply reply = await nodes.AskAsync(peer, NodeQuestion.FindScanCursor, body, AllNodes.Timeout).ConfigureAwait(false);
                if (reply.Body.IsEmpty) return;
                if (!recent.Contains(peer.ApiAddress)) recent = [peer.ApiAddress, .. recent.Take(MaxRecent - 1)];
                found.TrySetResult(reply.Body);
            }
            finally
            {
                EndOne();
            }
        }

        void EndOne()
        {
            if (Interlocked.Decrement(ref open) == 0) found.TrySetResult(default);
        }
    }
}
