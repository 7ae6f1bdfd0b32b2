using System.Buffers;
using System.Text.Json;
using Gache.Cluster;
using Gache.Cluster.Calls;
using Gache.Cluster.Gossip.Records;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Archives;
using Gache.Replication.Node;
using Gache.Replication.Past;
using Gache.Replication.Transport;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;
using Gache.Store.Slots;

namespace Gache.Server.Http.Cluster;

/// <summary>Answers <c>/cluster</c> with an array that has one object a shard. The five fields of the original program come first.</summary>
internal sealed class ClusterPage(ApiSettings settings, AccessKeeper? access, LiveSettings live)
{
    private static readonly string NodeIs = $"{QueryParameters.ShownBy.Name}=";

    /// <summary>Sends the page, or that of another node if the query names one. This node knows other nodes only from gossip.</summary>
    public Task AnswerAsync(HttpContext context, Permit permit, IShard? shard, RequestRouter router, ReadOnlySpan<char> query)
    {
        // All other parameters are ignored, as they always were here.
        if (!query.StartsWith(NodeIs, StringComparison.Ordinal)) return AnswerAsync(context, shard, router.Cluster);
        string node = Uri.UnescapeDataString(query[NodeIs.Length..].ToString());
        return node == settings.AdvertisedApi
            ? AnswerAsync(context, shard, router.Cluster)
            : Page.RefuseUnlessRead(context) ?? AskAsync(context, permit, router, node);
    }

    private static async Task AskAsync(HttpContext context, Permit permit, RequestRouter router, string node)
    {
        if (router.Forwarding is not { } forwarding || router.Leaders.NodeAt(node) is not { } peer)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.NodeUnknown,
                "no known node has this API address. GET /cluster lists the nodes").ConfigureAwait(false);
            return;
        }

        // Without the parameter, so that the other node never asks a third one.
        var request = new ForwardedRequest(ForwardedHop.CountOf(context) + 1, context.Request.Method, "/cluster", [], default);
        (ForwardedAnswer? answer, CallResult result) = await forwarding.AskAsync(permit, peer, request).ConfigureAwait(false);
        await (answer is not null
            ? forwarding.PassBackAsync(context, answer)
            : ProblemAnswer.SendAsync(context, ProblemTable.NodeSilent,
                $"the request to {peer.ApiAddress} failed: {result.Detail}")).ConfigureAwait(false);
    }

    /// <summary>Sends the page. The array is empty while the node is in no shard and knows none.</summary>
    private Task AnswerAsync(HttpContext context, IShard? own, ClusterNode? cluster)
    {
        if (Page.RefuseUnlessRead(context) is { } refused) return refused;

        var body = new ArrayBufferWriter<byte>(1024);
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartArray();
            foreach (ShardView shard in ShardView.All(own?.Status, cluster, settings)) WriteShard(json, shard, own);
            json.WriteEndArray();
        }

        body.Write("\n"u8);
        return Page.SendAsync(context, Headers.Json, body.WrittenMemory);
    }

    private void WriteShard(Utf8JsonWriter json, ShardView shard, IShard? own)
    {
        json.WriteStartObject();
        json.WriteString("apiAddr", shard.ApiAddress);
        json.WriteString("addr", shard.RaftAddress);
        json.WriteNumber("slotBegin", shard.Slots.Count > 0 ? shard.Slots[0].First : -1);
        json.WriteNumber("slotEnd", shard.Slots.Count > 0 ? shard.Slots[0].Last : -1);
        json.WriteString("leader", shard.LeaderApi);
        json.WriteString("shard", shard.Shard.ToString());
        json.WriteString("cluster", shard.Cluster.ToString());
        json.WriteNumber("epoch", shard.Slots.Count > 0 ? shard.Slots.Max(range => range.Epoch) : 0);
        json.WriteNumber("term", shard.Term);
        json.WriteBoolean("founding", shard.IsFounding);
        if (shard.FeatureLevel is { } level) json.WriteNumber("featureLevel", level);
        if (shard.Size > 0) json.WriteNumber("size", shard.Size);
        json.WriteNumber("failuresTolerated", shard.FailuresTolerated);
        WriteArchives(json, [.. live.Archives.Where(archive => archive.Awaits(shard.Shard, settings.Time.GetUtcNow()))]);
        json.WritePropertyName("slots");
        WriteSlots(json, shard.Slots.Select(range => (range.First, range.Last)));
        json.WriteStartArray("members");
        foreach (MemberView member in shard.Members) WriteMember(json, member, own);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void WriteArchives(Utf8JsonWriter json, ArchiveReport[] archives)
    {
        if (archives is not [var oldest, ..]) return;
        json.WriteString("archivedUntil", PastMoment.NameDate(oldest.Date));
        json.WriteStartArray("archives");
        foreach (ArchiveReport archive in archives)
        {
            json.WriteStartObject();
            json.WriteString("address", archive.Address);
            json.WriteString("until", PastMoment.NameDate(archive.Date));
            if (archive.SnapshotDate != 0) json.WriteString("snapshot", PastMoment.NameDate(archive.SnapshotDate));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Writes slots as a list of pairs. Ranges that touch become one.</summary>
    internal static void WriteSlots(Utf8JsonWriter json, IEnumerable<(int First, int Last)> ranges)
    {
        var set = new SlotSet();
        foreach ((int first, int last) in ranges) set.AddRange(first, last);
        json.WriteStartArray();
        foreach ((int first, int last) in set.Ranges)
        {
            json.WriteStartArray();
            json.WriteNumberValue(first);
            json.WriteNumberValue(last);
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    private void WriteMember(Utf8JsonWriter json, MemberView member, IShard? own)
    {
        json.WriteStartObject();
        json.WriteString("id", member.Node.ToString());
        json.WriteString("addr", member.RaftAddress);
        json.WriteString("apiAddr", member.ApiAddress);
        if (member.ClusterAddress.Length > 0) json.WriteString("clusterAddr", member.ClusterAddress);
        json.WriteString("role", member.Role);
        if (member.LagEntries is { } lag) json.WriteNumber("lag", lag);
        else json.WriteNull("lag");
        if (member.IsReachable is { } reachable) json.WriteBoolean("reachable", reachable);
        else json.WriteNull("reachable");
        json.WriteString("zone", member.Zone);
        if (member.IsSpare) json.WriteBoolean("spare", true);
        if (member.Priority != PeerIdentity.DefaultPriority) json.WriteNumber("priority", member.Priority);
        if (member.IsMissing) json.WriteBoolean("missing", true);
        if (member.Traits.HasFlag(NodeTraits.HidesMoves)) json.WriteBoolean("hidesMoves", true);
        if (member.Fill is { } fill) WriteFill(json, fill);
        if (member.Fill?.Version is not null) WriteTrust(json, own);
        if (member.FeatureLevel is { } level) json.WriteNumber("featureLevel", level);
        json.WriteEndObject();
    }

    /// <summary>Writes what <c>gache key</c> and <c>gache access</c> must know of each node.</summary>
    private void WriteTrust(Utf8JsonWriter json, IShard? own)
    {
        if (settings.Access is not { } options || access is null) return;
        json.WriteStrings("trustedKeys", options.Key().Digits);
        json.WriteNumber("oldKeyConnections", own?.Peers?.OldKeyConnections ?? 0);
        json.WriteNumber("accessRevision", access.Revision);
    }

    private static void WriteFill(Utf8JsonWriter json, NodeFill fill)
    {
        json.WriteNumber("keys", fill.Keys);
        json.WriteNumber("storeBytes", fill.StoreBytes);
        if (fill.MaxStoreBytes is { } max) json.WriteNumber("maxStoreBytes", max);
        if (fill.Paging.OverflowBytes > 0)
        {
            json.WriteNumber("overflowBytes", fill.Paging.OverflowBytes);
            json.WriteNumber("dataBytes", fill.DataBytes);
            json.WriteNumber("residentBytes", fill.Paging.ResidentBytes);
            json.WriteNumber("hitPercent", (int)(100 * fill.Paging.HitRatio));
            json.WriteNumber("diskWaits", fill.Paging.DiskWaits);
        }

        if (fill.Paging.ColdBytes > 0) json.WriteNumber("coldBytes", fill.Paging.ColdBytes);
        if (fill.FreeDiskBytes is { } free) json.WriteNumber("freeDiskBytes", free);
        if (fill.EarliestDate != 0) json.WriteString("earliestMoment", PastMoment.NameDate(fill.EarliestDate));
        if (fill.IsLate is { } late) json.WriteBoolean("late", late);
        if (fill.IsImporting) json.WriteBoolean("importing", true);
        if (fill.Version is { } version) json.WriteString("version", version);
    }
}
