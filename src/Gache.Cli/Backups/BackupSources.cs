using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.Json;
using Gache.Archive;
using Gache.Archive.Replays;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.Client;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication.Past;
using Gache.Server.Hosting;
using Gache.Server.Http;
using Gache.Server.Http.Backups;
using Gache.Server.Http.Cluster;
using Gache.Store.Slots;

namespace Gache.Cli.Backups;

/// <summary>A shard that a backup copies from.</summary>
/// <param name="Shard">The shard's id.</param>
/// <param name="Leader">The API address of its leader; empty if it has none.</param>
/// <param name="Members">The API addresses to copy from, the best first: followers, so that the leader is free for clients.</param>
/// <param name="Slots">Its slots.</param>
internal sealed record BackupSource(string Shard, string Leader, IReadOnlyList<string> Members, SlotSet Slots)
{
    /// <summary>The API addresses of members without a vote. A spare may have a longer past than any voter.</summary>
    public IReadOnlyList<string> Learners { get; init; } = [];
}

/// <summary>Finds the shards of a cluster, and asks their members for slots.</summary>
/// <param name="at">The API address of a node.</param>
/// <param name="login">The login of the caller; null for a cluster without a key.</param>
internal sealed class BackupSources(string at, Login? login) : IDisposable
{
    /// <summary>How long a node may send nothing.</summary>
    public static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(10);

    /// <summary>Stands in <c>/cluster</c> for the cluster of a shard whose nodes are unknown.</summary>
    private static readonly string UnknownCluster = default(ClusterId).ToString();

    private readonly GacheClient client = new ClusterTarget([at], login).Connect();
    private readonly List<string> known = [at]; // the nodes to ask for the shards, in that order
    private readonly ConcurrentDictionary<string, bool> answersDirectly = []; // for each member whose last request succeeded

    /// <summary>The cluster's id; empty if no node has answered yet.</summary>
    public string Cluster { get; private set; } = "";

    /// <summary>The size of the largest store in the cluster, with its data on disk, in bytes.</summary>
    public long LargestStoreBytes { get; private set; }

    /// <summary>The last thing that went wrong, in words.</summary>
    public string Trouble { get; private set; } = "no known shard owns these slots";

    /// <summary>How long a node may take to list the shards.</summary>
    public TimeSpan FindTimeout { get; set; } = LongestSilence;

    /// <summary>The node that has listed the shards last.</summary>
    public string PreferredNode => known[0];

    /// <inheritdoc/>
    public void Dispose() => client.Dispose();

    /// <summary>Returns the shards, as the first node that answers knows them.</summary>
    /// <exception cref="BackupFailedException">The first answer shows a cluster that is too old.</exception>
    public async Task<IReadOnlyList<BackupSource>> FindAsync(CancellationToken stop)
    {
        for (int left = known.Count; left > 0; left--, PreferNextNode())
        {
            if (await GetClusterAsync(PreferredNode, stop).ConfigureAwait(false) is not { Count: > 0 } shards) continue;

            // Only a node that knows all leaders is believed about who has left.
            if (shards.TrueForAll(static shard => shard.Leader.Length > 0)) known.RemoveRange(1, known.Count - 1);
            known.AddRange([.. shards.SelectMany(static shard => shard.Members.Concat(shard.Learners)).Append(at).Except(known)]);
            return shards;
        }

        return [];
    }

    /// <summary>Returns true if members are reached only through the node that the user named.</summary>
    public bool IsRelayed() => answersDirectly.Any(static member => !member.Value);

    /// <summary>Lets the next search begin at this node.</summary>
    public void Prefer(string node)
    {
        known.Remove(node);
        known.Insert(0, node);
    }

    /// <summary>Lets the next search begin at another node.</summary>
    public void PreferNextNode()
    {
        known.Add(known[0]);
        known.RemoveAt(0);
    }

    /// <summary>
    /// Returns a place in the shard's log that covers every write that was acknowledged so far. Only the leader knows one.
    /// </summary>
    public async Task<BackupPoint?> PointOfAsync(BackupSource shard, CancellationToken stop)
    {
        string asked = shard.Leader.Length > 0 ? shard.Leader : shard.Members.Count > 0 ? shard.Members[0] : at;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(LongestSilence);
        try
        {
            using HttpResponseMessage answer = await AskAsync(HttpMethod.Head, asked, $"shard={shard.Shard}", limit.Token)
                .ConfigureAwait(false);
            if (answer.IsSuccessStatusCode && NumberOf(answer, Headers.Index) is { } index
                && NumberOf(answer, Headers.Ownership) is { } ownership)
            {
                return new BackupPoint(index, ownership, TextOf(answer, Headers.Settings));
            }

            if (answer.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden) // only the answer to GET names the right
                (await OpenAsync(shard.Shard, asked, SlotSet.Of(0, 0), 0, limit.Token).ConfigureAwait(false))?.Dispose();
            Trouble = $"shard {shard.Shard} has no leader that answers ({asked}: HTTP {(int)answer.StatusCode})";
        }
        catch (Exception failure) when (!stop.IsCancellationRequested && failure is HttpRequestException or OperationCanceledException)
        {
            Note(asked, failure);
        }

        return null;
    }

    /// <summary>Asks a member to hand no slot over for some seconds. Ignores failures, and may run beside the other methods.</summary>
    public async Task HoldMovesAsync(string shard, string member, int seconds, CancellationToken cancel)
    {
        try
        {
            string query = string.Create(CultureInfo.InvariantCulture, $"shard={shard}&min-index=0&hold-moves={seconds}");
            (await AskAsync(HttpMethod.Head, member, query, cancel).ConfigureAwait(false)).Dispose();
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            // A member that does not answer hardly leads.
        }
    }

    /// <summary>Asks a member for slots. It names the shard, because another cluster may have a node at this address by now.</summary>
    /// <returns>The answer, of which only the head was read; null if the member refuses.</returns>
    /// <exception cref="HttpRequestException">It does not answer.</exception>
    /// <exception cref="BackupFailedException">The login is not valid, or lacks a right.</exception>
    public Task<HttpResponseMessage?> OpenAsync(string shard, string member, SlotSet wanted, ulong index, CancellationToken cancel) =>
        OpenAsync(shard, member, $"&slots={wanted}", index, cancel);

    /// <summary>Asks a member for its past in the same way, and gives the pieces to a function until that returns false.</summary>
    /// <exception cref="PastRefusedException">The member refuses, or breaks off.</exception>
    public async Task ReadPastAsync(
        string shard, string member, PastMoment moment, ulong index, bool follows, Func<ReadOnlyMemory<byte>, Task<bool>> take,
        CancellationToken stop)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(stop);
        try
        {
            silence.CancelAfter(LongestSilence);
            using HttpResponseMessage answer =
                await OpenAsync(shard, member, BackupQuery.Write(moment, follows), index, silence.Token).ConfigureAwait(false)
                ?? throw new PastRefusedException(PastFault.Unavailable, Trouble);
            using Stream stream = await answer.Content.ReadAsStreamAsync(silence.Token).ConfigureAwait(false);
            while (true)
            {
                silence.CancelAfter(LongestSilence);
                ReadOnlyMemory<byte> piece = await PastReplay.ReadPieceAsync(stream, silence.Token).ConfigureAwait(false);
                silence.CancelAfter(Timeout.InfiniteTimeSpan); // a large command or an upload takes its time
                if (!await take(piece).ConfigureAwait(false)) return;
            }
        }
        catch (Exception e) when (!stop.IsCancellationRequested && e is HttpRequestException or IOException or OperationCanceledException)
        {
            throw new PastRefusedException(PastFault.Unavailable, Note(member, e));
        }
    }

    /// <summary>Tells the first node that answers that a complete backup has ended.</summary>
    public async Task ReportDoneAsync(CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(LongestSilence);
        foreach (string node in answersDirectly.Where(static one => one.Value).Select(static one => one.Key).Prepend(at))
        {
            try
            {
                (await SendOnceAsync(HttpMethod.Post, new Uri($"http://{node}/backup/done"), limit.Token).ConfigureAwait(false)).Dispose();
                return;
            }
            catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
            {
                // The backup is good all the same. If no node hears of it, the alert for old backups fires.
            }
        }
    }

    private async Task<HttpResponseMessage?> OpenAsync(string shard, string member, string wanted, ulong index, CancellationToken cancel)
    {
        string query = string.Create(CultureInfo.InvariantCulture, $"shard={shard}{wanted}&min-index={index}");
        HttpResponseMessage answer = await AskAsync(HttpMethod.Get, member, query, cancel).ConfigureAwait(false);
        if (answer.IsSuccessStatusCode) return answer;
        Trouble = $"{member} refuses: {DetailOf(await answer.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false)) ?? $"HTTP {(int)answer.StatusCode}"}";
        answer.Dispose();
        return answer.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden // waiting does not bring a right
            ? throw new BackupFailedException(ServerExitCode.AddressUnavailable, Trouble)
            : null;
    }

    /// <summary>Remembers and returns why a node could not be used. The next request to it chooses its way again.</summary>
    public string Note(string node, Exception failure)
    {
        answersDirectly.TryRemove(node, out _);
        return Trouble = failure switch
        {
            HttpRequestException tls when ConnectFaults.IsOfTls(tls) => $"{node}: {ConnectFaults.Describe(tls)}",
            HttpRequestException { InnerException: not IOException } request =>
                $"{node} does not answer: {ConnectFaults.Describe(request)}",
            OperationCanceledException => $"{node} did not respond in time",
            _ => $"the connection to {node} was interrupted",
        };
    }

    /// <summary>Remembers that a shard must be copied again.</summary>
    public void NoteMoves(string shard) => Trouble = $"slots moved to or from shard {shard} while the backup ran";

    /// <summary>Remembers that a node ended its answer as usual, but within a slot.</summary>
    public void NoteUnfinishedSlot(string node) =>
        Trouble = $"{node} stopped sending a slot, because the slot moved or changed too fast. A faster backup destination may help";

    /// <summary>
    /// Sends <c>/backup</c> to a member: directly, which costs no other node anything, or else through the node that the user named.
    /// Each member has its own way. After a failure the member is probed again, so the next request takes the other way if it must.
    /// </summary>
    public async Task<HttpResponseMessage> AskAsync(HttpMethod method, string member, string query, CancellationToken cancel)
    {
        if (!answersDirectly.TryRemove(member, out bool isDirect))
            isDirect = await NodeHttp.ReachesAsync(GetAsync, member, Cluster, cancel).ConfigureAwait(false);
        try
        {
            if (!isDirect)
            {
                HttpResponseMessage answer = await SendAsync($"{at}/backup?{query}&node={Uri.EscapeDataString(member)}")
                    .ConfigureAwait(false);
                if (answer.StatusCode != HttpStatusCode.NotFound) return answer;
                answer.Dispose(); // that node does not know the member
            }
        }
        catch (HttpRequestException)
        {
            // That node may have ended, and the member may still be reached.
        }

        return await SendAsync($"{member}/backup?{query}").ConfigureAwait(false);

        async Task<HttpResponseMessage> SendAsync(string target)
        {
            HttpResponseMessage reply = await SendOnceAsync(method, new Uri($"http://{target}"), cancel).ConfigureAwait(false);
            if (reply.IsSuccessStatusCode) answersDirectly[member] = isDirect;
            return reply;
        }
    }

    /// <summary>Returns when the head of the answer is there. It fails with the same exception as the reading of the body.</summary>
    /// <exception cref="HttpRequestException">The node does not answer.</exception>
    public async Task<HttpResponseMessage> SendOnceAsync(HttpMethod method, Uri uri, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(method, uri);
        try
        {
            return await client.SendAsync(request, cancel).ConfigureAwait(false);
        }
        catch (GacheException failure)
        {
            throw failure.InnerException as HttpRequestException ?? new HttpRequestException(failure.Message, failure);
        }
    }

    private async Task<byte[]> GetAsync(Uri uri, CancellationToken cancel)
    {
        using HttpResponseMessage answer = await SendOnceAsync(HttpMethod.Get, uri, cancel).ConfigureAwait(false);
        return await answer.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false);
    }

    private async Task<List<BackupSource>> GetClusterAsync(string node, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(FindTimeout);
        var shards = new List<BackupSource>();
        try
        {
            using HttpResponseMessage answer =
                await SendOnceAsync(HttpMethod.Get, new Uri($"http://{node}/cluster"), limit.Token).ConfigureAwait(false);
            if (answer.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
            {
                Trouble = $"{node} refuses: {DetailOf(await answer.Content.ReadAsByteArrayAsync(limit.Token).ConfigureAwait(false)) ?? $"HTTP {(int)answer.StatusCode}"}";
                return shards;
            }

            byte[] body = await answer.Content.ReadAsByteArrayAsync(limit.Token).ConfigureAwait(false);
            if (Cluster.Length == 0) await RefuseOldAsync(new Reply(node, (int)answer.StatusCode, body), stop).ConfigureAwait(false);
            using JsonDocument page = JsonDocument.Parse(body);
            if (page.RootElement.GetArrayLength() == 0) Trouble = $"{node} has not joined a shard yet. To see why, check its /readyz";
            foreach (JsonElement shard in page.RootElement.EnumerateArray())
            {
                string cluster = shard.GetProperty("cluster").GetString()!;
                if (Cluster.Length == 0 || Cluster == UnknownCluster) Cluster = cluster;
                if (cluster == Cluster || cluster == UnknownCluster) shards.Add(Read(shard));
                else Trouble = $"{node} now belongs to another cluster"; // as a node may that was started at the address of an old one
            }
        }
        catch (Exception foreign) when (foreign is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            Trouble = $"{node} is not a gache node";
        }
        catch (Exception failure) when (!stop.IsCancellationRequested && failure is HttpRequestException or OperationCanceledException)
        {
            Note(node, failure);
        }

        return shards;
    }

    private async Task RefuseOldAsync(Reply page, CancellationToken stop)
    {
        using var node = new ClusterClient(page.From, login);
        if (await new VersionCheck(node, TimeProvider.System).FindRefusalAsync(page, stop).ConfigureAwait(false) is { } refusal)
            throw new BackupFailedException(ServerExitCode.AddressUnavailable, refusal);
    }

    private BackupSource Read(JsonElement shard)
    {
        string leader = shard.GetProperty("leader").GetString()!;
        _ = JoinText.ReadSlots(shard.GetProperty("slots"), out SlotSet? slots);
        string[] members = [.. AddressesOf("voter", "leader").OrderBy(address => address == leader)];
        foreach (JsonElement member in shard.GetProperty("members").EnumerateArray())
        {
            // Version 0.8.0 has no dataBytes, and its overflowBytes are no part of its storeBytes.
            long sumBytes = BytesOf(member, "storeBytes") + BytesOf(member, "overflowBytes");
            LargestStoreBytes = Math.Max(LargestStoreBytes, BytesOf(member, "dataBytes") is > 0 and var bytes ? bytes : sumBytes);
        }

        return new BackupSource(shard.GetProperty("shard").GetString()!, leader, members, slots ?? new SlotSet())
        {
            Learners = [.. AddressesOf("learner")],
        };

        static long BytesOf(JsonElement member, string name) => member.TryGetProperty(name, out JsonElement bytes) ? bytes.GetInt64() : 0;

        IEnumerable<string> AddressesOf(params string[] roles) => shard.GetProperty("members").EnumerateArray()
            .Where(member => roles.Contains(member.GetProperty("role").GetString()!))
            .Where(member => member.GetProperty("reachable").ValueKind != JsonValueKind.False)
            .Select(member => member.GetProperty("apiAddr").GetString()!).Where(address => address.Length > 0);
    }

    private static ulong? NumberOf(HttpResponseMessage answer, string header) =>
        ulong.TryParse(TextOf(answer, header), NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;

    private static string? TextOf(HttpResponseMessage answer, string header) =>
        answer.Headers.TryGetValues(header, out IEnumerable<string>? values) ? values.First() : null;

    /// <summary>Returns the text of a node's error; null if the body is none.</summary>
    public static string? DetailOf(byte[] problem) =>
        JsonText.Read(problem, otherwise: null, root => root.GetProperty("detail").GetString());
}
