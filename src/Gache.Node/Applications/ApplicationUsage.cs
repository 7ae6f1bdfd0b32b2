using System.Collections.Concurrent;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Node.Applications;

/// <summary>Counts what each application uses at this node, and adds up the figures of all nodes. Any thread may use it.</summary>
internal sealed class ApplicationUsage
{
    private readonly ConcurrentDictionary<int, ApplicationCounters> counters = new();
    private readonly AllNodes nodes;
    private readonly Func<IShard?> shard;

    /// <summary>Creates the object, and replies to other nodes from now on.</summary>
    /// <param name="nodes">Asks other nodes.</param>
    /// <param name="shard">Returns this node's shard, or null while the node starts.</param>
    public ApplicationUsage(AllNodes nodes, Func<IShard?> shard)
    {
        (this.nodes, this.shard) = (nodes, shard);
        nodes.ReplyTo(NodeQuestion.ApplicationUsage, _ => Encode());
        nodes.ReplyTo(NodeQuestion.ApplicationTraffic, _ => EncodeTraffic());
    }

    /// <summary>Returns the counters of an application at this node.</summary>
    public ApplicationCounters CountersOf(int application) => counters.GetOrAdd(application, static _ => new ApplicationCounters());

    /// <summary>Returns the figures of an application at this node and in its shard.</summary>
    public ApplicationFigures Here(int application)
    {
        ApplicationSize? size = shard()?.Status.Applications.GetValueOrDefault(application);
        ApplicationFigures figures = counters.GetValueOrDefault(application)?.Figures ?? default;
        return size is null ? figures : figures with { Keys = size.Keys, Bytes = size.Bytes, MostBytes = size.Bytes };
    }

    /// <summary>Returns the figures of all nodes that reply, by the ids of the applications. Each shard counts once.</summary>
    public async Task<IReadOnlyDictionary<int, ApplicationFigures>> OfClusterAsync()
    {
        Dictionary<int, ApplicationFigures> sums = [];
        HashSet<UInt128> countedShards = [];
        NodeReply[] replies = await nodes.AskAsync(NodeQuestion.ApplicationUsage, default).ConfigureAwait(false);
        foreach (NodeReply reply in replies.OrderByDescending(static one => new ByteReader(one.Body.Span).ReadUInt64()))
        {
            var reader = new ByteReader(reply.Body.Span);
            reader.ReadUInt64();
            bool isNewest = countedShards.Add(reader.ReadUInt128());
            while (reader is { IsValid: true, Remaining: > 0 })
            {
                int id = (int)reader.ReadUInt32();
                var one = ApplicationFigures.Read(ref reader);
                sums[id] = sums.GetValueOrDefault(id).Plus(isNewest ? one : one with { Keys = 0, Bytes = 0, MostBytes = 0 });
            }
        }

        return sums;
    }

    /// <summary>Returns the traffic of an application at this node.</summary>
    public ApplicationTraffic TrafficHere(Scope application)
    {
        IShard? own = shard();
        return (counters.GetValueOrDefault(application.Application)?.Traffic ?? default) with
        {
            EvictedKeys = own?.Counters.EvictedKeysByApplication.GetValueOrDefault(application.Application) ?? 0,
            ExpiredKeys = own?.Status.ExpiredKeysByApplication?.GetValueOrDefault(application) ?? 0,
        };
    }

    /// <summary>Returns the traffic at all nodes that reply, by the ids of the applications.</summary>
    public async Task<IReadOnlyDictionary<int, ApplicationTraffic>> TrafficOfClusterAsync()
    {
        List<(int Id, UInt128 Shard, ApplicationTraffic Figures)> all = [];
        foreach (NodeReply reply in await nodes.AskAsync(NodeQuestion.ApplicationTraffic, default).ConfigureAwait(false))
        {
            var reader = new ByteReader(reply.Body.Span);
            UInt128 ofNode = reader.ReadUInt128();
            while (reader is { IsValid: true, Remaining: > 0 })
                all.Add(((int)reader.ReadUInt32(), ofNode, ApplicationTraffic.Read(ref reader)));
        }

        return all.GroupBy(static one => one.Id, static one => (one.Shard, one.Figures))
            .ToDictionary(static one => one.Key, static one => ApplicationTraffic.Sum([.. one]));
    }

    /// <summary>The reply is the shard (16 bytes), then the id (4) and the traffic of each application.</summary>
    private ReadOnlyMemory<byte> EncodeTraffic()
    {
        IShard? own = shard();
        var writer = new ByteWriter();
        writer.WriteUInt128(own?.Status.Shard.Value ?? 0);
        IEnumerable<int> withExpiries = own?.Status.ExpiredKeysByApplication?.Keys.Select(static one => one.Application) ?? [];
        foreach (int id in counters.Keys.Union(withExpiries).Union(own?.Counters.EvictedKeysByApplication.Keys ?? []).Order())
        {
            writer.WriteUInt32((uint)id);
            TrafficHere(Scope.Of(id)).WriteTo(writer);
        }

        return writer.WrittenMemory;
    }

    /// <summary>The reply is the applied index (8 bytes) and the shard (16), then the id (4) and the figures of each application.</summary>
    private ReadOnlyMemory<byte> Encode()
    {
        ReplicaStatus? status = shard()?.Status;
        var writer = new ByteWriter();
        writer.WriteUInt64(status?.AppliedIndex ?? 0);
        writer.WriteUInt128(status?.Shard.Value ?? 0);
        foreach (int id in counters.Keys.Union(status?.Applications.Keys ?? []).Order())
        {
            writer.WriteUInt32((uint)id);
            Here(id).WriteTo(writer);
        }

        return writer.WrittenMemory;
    }
}

/// <summary>The connections and commands of one application at one node. Any thread may use it.</summary>
internal sealed class ApplicationCounters
{
    private int connections;
    private long calls, refusals, microseconds, logins, rejections, errors;
    private long hits, misses, bytesIn, bytesOut;

    /// <summary>The number of open connections.</summary>
    public int Connections => Volatile.Read(ref connections);

    /// <summary>The present counts.</summary>
    public ApplicationFigures Figures => new()
    {
        Connections = Connections,
        Calls = Volatile.Read(ref calls),
        Refusals = Volatile.Read(ref refusals),
        Microseconds = Volatile.Read(ref microseconds),
    };

    /// <summary>The part of the traffic that the client's node counts.</summary>
    public ApplicationTraffic Traffic => new()
    {
        Hits = Volatile.Read(ref hits),
        Misses = Volatile.Read(ref misses),
        BytesIn = Volatile.Read(ref bytesIn),
        BytesOut = Volatile.Read(ref bytesOut),
    };

    /// <summary>The connections that have logged in, those that the limit has refused, and the commands that have failed.</summary>
    public (long Logins, long Rejections, long Errors) Totals =>
        (Volatile.Read(ref logins), Volatile.Read(ref rejections), Volatile.Read(ref errors));

    /// <summary>Counts a connection that has logged in (1) or gone (-1). Returns the new number.</summary>
    public int CountConnection(int change)
    {
        if (change > 0) Interlocked.Increment(ref logins);
        return Interlocked.Add(ref connections, change);
    }

    /// <summary>Counts an HTTP request on keys that has begun (1) or ended (-1) as a connection. Returns the new number.</summary>
    public int CountRequest(int change) => Interlocked.Add(ref connections, change);

    /// <summary>Counts a command that has held its shard for so many microseconds.</summary>
    public void CountCall(long runMicroseconds, bool hasFailed, bool isRefused)
    {
        Interlocked.Increment(ref calls);
        if (runMicroseconds > 0) Interlocked.Add(ref microseconds, runMicroseconds);
        if (hasFailed) Interlocked.Increment(ref errors);
        if (isRefused) Interlocked.Increment(ref refusals);
    }

    /// <summary>Counts keys that a command has found, or has not found.</summary>
    public void CountLookups(bool areFound, long keys) => Interlocked.Add(ref areFound ? ref hits : ref misses, keys);

    /// <summary>Counts bytes that a client has sent.</summary>
    public void CountIn(long bytes) => Interlocked.Add(ref bytesIn, bytes);

    /// <summary>Counts bytes that a client is sent.</summary>
    public void CountOut(long bytes) => Interlocked.Add(ref bytesOut, bytes);

    /// <summary>Counts a login or an HTTP request beyond the limit of connections.</summary>
    public void CountRejection()
    {
        Interlocked.Increment(ref rejections);
        Interlocked.Increment(ref refusals);
    }
}

/// <summary>The figures of one application. The counts of commands begin when a node starts.</summary>
/// <param name="Keys">The number of its keys.</param>
/// <param name="Bytes">Their memory, at one member of each shard.</param>
/// <param name="MostBytes">Their memory in the shard that has the most.</param>
/// <param name="Connections">The number of its connections.</param>
/// <param name="Calls">The number of its commands.</param>
/// <param name="Refusals">The number of commands and logins that were refused for a right or a limit.</param>
/// <param name="Microseconds">The time for which its commands have run.</param>
internal readonly record struct ApplicationFigures(
    long Keys, long Bytes, long MostBytes, long Connections, long Calls, long Refusals, long Microseconds)
{
    /// <summary>Reads what <see cref="WriteTo"/> wrote.</summary>
    public static ApplicationFigures Read(ref ByteReader reader)
    {
        Span<long> all = stackalloc long[7];
        foreach (ref long one in all) one = (long)reader.ReadUInt64();
        return new(all[0], all[1], all[2], all[3], all[4], all[5], all[6]);
    }

    /// <summary>Encodes the figures for another node.</summary>
    public void WriteTo(ByteWriter writer)
    {
        foreach (long one in (ReadOnlySpan<long>)[Keys, Bytes, MostBytes, Connections, Calls, Refusals, Microseconds])
            writer.WriteUInt64((ulong)one);
    }

    /// <summary>Adds the figures of another node.</summary>
    public ApplicationFigures Plus(in ApplicationFigures other) => new(
        Keys + other.Keys, Bytes + other.Bytes, Math.Max(MostBytes, other.MostBytes), Connections + other.Connections,
        Calls + other.Calls, Refusals + other.Refusals, Microseconds + other.Microseconds);
}
