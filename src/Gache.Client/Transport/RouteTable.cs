using Gache.Store.Slots;

namespace Gache.Client.Transport;

/// <summary>Remembers the nodes and the owner of each slot, and chooses the node for a request. DESIGN.md has the rules.</summary>
/// <param name="given">The addresses from the user.</param>
/// <param name="clock">The clock.</param>
/// <param name="pages">Checks that a node answers at its address and belongs to this cluster.</param>
internal sealed class RouteTable(IReadOnlyList<Uri> given, TimeProvider clock, NodePages pages)
{
    private const int MaxNodes = 4_096;
    private const int ChecksOfSearch = 16;
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan BetweenChecks = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan BetweenSearches = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestWaitForSearch = TimeSpan.FromMilliseconds(500);

    /// <summary>A learned node that was not used for this time needs a new check. Another cluster may have got its address.</summary>
    private static readonly TimeSpan TrustedFor = TimeSpan.FromSeconds(30);

    /// <summary>Machines are often replaced one after the other. The list is read more often for this time after a change.</summary>
    private static readonly TimeSpan AfterChange = TimeSpan.FromSeconds(30);

    private readonly Lock gate = new();
    private readonly long began = clock.GetTimestamp();
    private readonly List<ApiNode> nodes = [.. given.Select(root => new ApiNode(root, isGiven: true))];
    private ApiNode?[]? owners;
    private int current;
    private string? cluster;
    private TimeSpan calmAt, waitsForSearchUntil;
    private Task search = Task.CompletedTask;

    /// <summary>The number of addresses from the user.</summary>
    public int GivenCount => given.Count;

    /// <summary>True if the list of nodes has changed, or a listed node has failed, a short time ago.</summary>
    public bool HasChangedRecently
    {
        get
        {
            lock (gate) return Now < calmAt;
        }
    }

    /// <summary>True if a node is up that has named the client's cluster.</summary>
    public bool HasMemberUp
    {
        get
        {
            lock (gate) return nodes.Exists(node => node.IsUp && node.Cluster == cluster);
        }
    }

    private TimeSpan Now => clock.GetElapsedTime(began);

    /// <summary>Returns true if the user has named this <c>host:port</c>.</summary>
    public bool IsGiven(string name) => given.Any(root => AddressList.NameOf(root) == name);

    /// <summary>Returns true if the node has named another cluster than the client's.</summary>
    public bool IsForeign(ApiNode node) => node.Cluster is { } named && named != cluster;

    /// <summary>Returns the node for a request, and whether that node should forward it instead of naming the owner.</summary>
    public (ApiNode Node, bool MustForward) Choose(int? slot)
    {
        lock (gate)
        {
            ApiNode? owner = slot is { } known ? owners?[known] : null;
            if (owner is not null && IsUsable(owner)) return (owner, false);
            return (nodes[current], slot is null || owner?.AvoidedUntil > Now || IsForeign(nodes[current]));
        }
    }

    /// <summary>Waits briefly while no node is up and others are being checked. Returns true if the current node is up.</summary>
    public async ValueTask<bool> FindNodeAsync(CancellationToken cancel)
    {
        (Task Checks, TimeSpan Left) wait;
        lock (gate)
        {
            if (IsUsable(nodes[current])) return true;
            wait = (search, TimeMath.Max(waitsForSearchUntil - Now, TimeSpan.Zero));
        }

        await wait.Checks.WaitAsync(wait.Left, clock, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancel.ThrowIfCancellationRequested();
        lock (gate) return IsUsable(nodes[current]);
    }

    /// <summary>Notes that a redirect named the owner of a slot. Returns the owner if requests may go there now.</summary>
    public ApiNode? Learn(int slot, Uri location)
    {
        ApiNode? owner;
        lock (gate)
        {
            if ((owner = FindOrAdd(location)) is null) return null;
            (owners ??= new ApiNode?[Slot.Count])[slot] = owner;
            if (IsUsable(owner)) return owner;
            if (owner.AvoidedUntil > Now) return null;
            if (owner.IsGiven && !IsForeign(owner)) return owner;
            (owner.AvoidedUntil, owner.CheckableAt) = (Now + BetweenChecks, TimeSpan.MaxValue);
        }

        _ = CheckAsync(owner);
        return null;
    }

    /// <summary>Notes the cluster that a node has named. The first one becomes the client's cluster.</summary>
    /// <returns>False if it is another cluster. The search for a node of the client's own has then ended.</returns>
    public async Task<bool> AdmitAsync(ApiNode node, string named)
    {
        lock (gate)
        {
            (node.Cluster, node.HeardAt, cluster) = (named, Now, cluster ?? named);
            if (named == cluster) return true;
        }

        Failed(node, null, hasAnswered: false);
        await search.ConfigureAwait(false);
        return false;
    }

    /// <summary>Takes a cluster's list of nodes from one of them. Forgets the nodes that it lacks, unless the user gave them.</summary>
    public void Update(ApiNode source, string named, IReadOnlyList<Uri> listed)
    {
        lock (gate)
        {
            (cluster, source.IsUp) = (named, true);
            HashSet<ApiNode> before = [.. nodes.Where(static node => node.Listing == Listing.Listed)];
            HashSet<ApiNode> present = [.. listed.Select(FindOrAdd).OfType<ApiNode>()];
            if (before.Count > 0 && !before.SetEquals(present)) calmAt = Now + AfterChange;
            ApiNode chosen = nodes[current];
            foreach (ApiNode node in nodes)
            {
                bool hasLeft = before.Contains(node) && !present.Contains(node);
                node.Listing = present.Contains(node) ? Listing.Listed : hasLeft ? Listing.Gone : node.Listing;
                bool isTrusted = node.IsGiven ? !hasLeft : present.Contains(node) && Now - node.HeardAt < TrustedFor;
                if (!isTrusted && node != chosen) node.IsUp = false;
            }

            nodes.RemoveAll(node => !node.IsGiven && node.Listing != Listing.Listed && node != chosen);
            current = nodes.IndexOf(chosen);
        }
    }

    /// <summary>Notes that a node has served a request.</summary>
    public void Served(ApiNode node)
    {
        node.HeardAt = Now;
        if (node.IsUp || !node.IsGiven) return;
        lock (gate) node.IsUp = true;
    }

    /// <summary>Notes that a node could not serve a request, so that the next try goes to another one.</summary>
    /// <param name="node">The node.</param>
    /// <param name="slot">The slot of the request, or null.</param>
    /// <param name="hasAnswered">False if the node is silent, so that requests for its other slots avoid it too.</param>
    public void Failed(ApiNode node, int? slot, bool hasAnswered)
    {
        ApiNode[] candidates;
        TaskCompletionSource ended;
        lock (gate)
        {
            if (!hasAnswered) (node.IsUp, node.AvoidedUntil) = (false, Now + AfterFailure);
            else if (slot is { } known && owners is not null) owners[known] = null;
            if (!hasAnswered && node.Listing == Listing.Listed) calmAt = Now + AfterChange;
            if (nodes[current] != node) return;

            // A node that answers may be cut off, so then the given ones that have failed get their turn again.
            current = (hasAnswered ? null : Next(IsUsable))
                ?? Next(other => IsUsable(other) || (MayBeBack(other) && other.AvoidedUntil <= Now))
                ?? Next(MayBeBack)
                ?? Next(static other => other.IsGiven)!.Value;
            candidates = [.. nodes.Where(other => other != node && IsDueForSearch(other)).OrderBy(static other => other.CheckableAt)
                .Take(ChecksOfSearch)];
            if (candidates.Length == 0) return;
            foreach (ApiNode candidate in candidates) candidate.CheckableAt = TimeSpan.MaxValue;
            ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            (search, waitsForSearchUntil) = (ended.Task, Now + LongestWaitForSearch);
        }

        _ = SearchAsync(candidates, ended);
    }

    /// <summary>Goes on to the next given node, whatever its state.</summary>
    public void UseNextGiven()
    {
        lock (gate) current = Next(static other => other.IsGiven)!.Value;
    }

    private bool IsUsable(ApiNode node) => node.IsUp && !IsForeign(node);

    private bool MayBeBack(ApiNode node) => node is { IsGiven: true, Listing: not Listing.Gone } && !IsForeign(node);

    private bool IsDueForSearch(ApiNode node) => node.Listing == Listing.Listed && !IsUsable(node) && node.CheckableAt <= Now;

    private ApiNode? FindOrAdd(Uri root)
    {
        string name = AddressList.NameOf(root);
        ApiNode? node = nodes.Find(known => known.Name == name);
        if (node is null && nodes.Count < MaxNodes) nodes.Add(node = new ApiNode(root, isGiven: false));
        return node;
    }

    private int? Next(Predicate<ApiNode> fits)
    {
        for (int step = 1; step <= nodes.Count; step++)
        {
            if (fits(nodes[(current + step) % nodes.Count])) return (current + step) % nodes.Count;
        }

        return null;
    }

    /// <summary>Checks nodes at once. Ends when one has passed, or when all have failed.</summary>
    private async Task SearchAsync(ApiNode[] candidates, TaskCompletionSource ended)
    {
        await foreach (Task<bool> check in Task.WhenEach(candidates.Select(CheckAsync)).ConfigureAwait(false))
        {
            if (await check.ConfigureAwait(false)) break;
        }

        ended.SetResult();
    }

    private async Task<bool> CheckAsync(ApiNode node)
    {
        string? expected = cluster;
        bool belongs = await pages.BelongsAsync(node, expected, Choose(null).Node).ConfigureAwait(false);
        lock (gate)
        {
            node.CheckableAt = Now + BetweenSearches;
            if (!belongs || nodes.IndexOf(node) is not (>= 0 and var index)) return false;
            (node.IsUp, node.Cluster, node.HeardAt, node.AvoidedUntil) = (true, expected, Now, TimeSpan.Zero);
            if (!IsUsable(nodes[current])) current = index;
            return true;
        }
    }
}
