namespace Gache.Client.Transport;

/// <summary>Reads the cluster's list of nodes in the background, so that an idle client outlives its given nodes, too.</summary>
internal sealed class NodeDiscovery(RouteTable routes, NodePages pages, TimeProvider clock) : IDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CalmInterval = TimeSpan.FromSeconds(5);

    /// <summary>A refused password counts as a guess at the node, so it must be rare.</summary>
    private static readonly TimeSpan AfterRefusedLogin = TimeSpan.FromMinutes(1);

    private readonly Lock gate = new();
    private volatile PeriodicTimer? timer;
    private bool isDisposed;
    private long? readAt, refusedAt;

    /// <summary>Begins to read the list, unless that has begun. The first answer of a node calls it.</summary>
    public void Start()
    {
        if (timer is not null) return;
        lock (gate)
        {
            if (timer is not null || isDisposed) return;
            (WeakReference<NodeDiscovery> Owner, PeriodicTimer Ticks) loop = (new(this), timer = new PeriodicTimer(Tick, clock));

            // This carries no execution context, so the loop does not join the trace of the call that starts it.
            ThreadPool.UnsafeQueueUserWorkItem(static loop => _ = RunAsync(loop.Owner, loop.Ticks), loop, preferLocal: false);
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            isDisposed = true;
            timer?.Dispose();
        }
    }

    /// <summary>The reference is weak, so that a client that nobody has disposed can still be collected, and then asks no more.</summary>
    private static async Task RunAsync(WeakReference<NodeDiscovery> owner, PeriodicTimer ticks)
    {
        using (ticks)
        {
            while (await TryPollAsync(owner).ConfigureAwait(false))
            {
                if (!await ticks.WaitForNextTickAsync().ConfigureAwait(false)) return;
            }
        }
    }

    private static async Task<bool> TryPollAsync(WeakReference<NodeDiscovery> owner)
    {
        if (!owner.TryGetTarget(out NodeDiscovery? discovery)) return false;
        await discovery.PollAsync().ConfigureAwait(false);
        return true;
    }

    private async Task PollAsync()
    {
        if (IsRecent(readAt, CalmInterval) && !routes.HasChangedRecently) return;
        readAt = clock.GetTimestamp();
        ApiNode node = routes.Choose(null).Node;

        // The address may belong to another cluster by now, so the first question has no login.
        NodePage page = await pages.ReadAsync(node, withLogin: false).ConfigureAwait(false);
        if (page.Status is 0 or >= 500) routes.Failed(node, null, hasAnswered: page.Status != 0);
        if (page.Cluster is not { } cluster) return;
        if (!await routes.AdmitAsync(node, cluster).ConfigureAwait(false) && !MayChangeTo(node, page)) return;
        if (page.Nodes is null && pages.HasLogin && !IsRecent(refusedAt, AfterRefusedLogin))
        {
            page = await pages.ReadAsync(node, withLogin: true).ConfigureAwait(false);
            if (page is { Cluster: not null, Nodes: null }) refusedAt = clock.GetTimestamp();
        }

        if (page.Nodes is { } listed && page.Cluster == cluster) routes.Update(node, cluster, listed);
    }

    /// <summary>
    /// Returns true if another cluster may take the place of the client's own, as after a restore. A login goes to its nodes only if
    /// the cluster shows that it knows the login, or has a trusted certificate.
    /// </summary>
    private bool MayChangeTo(ApiNode node, NodePage withoutLogin) =>
        node.IsGiven && !routes.HasMemberUp && (!pages.HasLogin || node.UsesTls || withoutLogin.Nodes is null);

    private bool IsRecent(long? timestamp, TimeSpan time) => timestamp is { } known && clock.GetElapsedTime(known) < time;
}
