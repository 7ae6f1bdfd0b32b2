using System.Buffers;
using System.Text.Json;
using Gache.Cluster;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Replication;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster;

/// <summary>Answers <c>/nodes</c>, from which clients learn the addresses of new nodes.</summary>
/// <remarks>The cluster's id needs no login. So a client can check an address before it sends its password there.</remarks>
internal static class NodesPage
{
    /// <summary>The path of the page.</summary>
    public const string Path = "/nodes";

    /// <summary>Sends the page. A node that is cut off refuses, because its list may be old.</summary>
    public static Task AnswerAsync(HttpContext context, Grant grant, ReplicaStatus? status, ClusterNode? cluster, ApiSettings settings)
    {
        if (Page.RefuseUnlessRead(context) is { } refused) return refused;
        bool isInTouch = cluster is { RoutesOnly: true } ? cluster.Map.HasLeader : status is { IsLeaderHeard: true };
        ShardView[] shards = isInTouch ? [.. ShardView.All(status, cluster, settings)] : [];
        if (Array.Find(shards, static shard => !shard.Cluster.IsNone) is not { } first)
            return ProblemAnswer.SendAsync(context, ProblemTable.NotServing, "this node is not in contact with a leader. Try another node");

        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            json.WriteString("cluster", first.Cluster.ToString());
            if (grant.HasKeys || grant.For(Rights.Observe) is not null) json.WriteStrings("nodes", AddressesOf(shards));
            json.WriteEndObject();
        }

        body.Write("\n"u8);
        return Page.SendAsync(context, Headers.Json, body.WrittenMemory);
    }

    /// <summary>Members that do not answer are listed, too. They may be back when the others are gone.</summary>
    private static string[] AddressesOf(ShardView[] shards) =>
    [
        .. shards.SelectMany(static shard => shard.Members).Select(static member => member.ApiAddress)
            .Where(static address => address.Length > 0).Distinct(),
    ];
}
