using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Replication.Node;
using Gache.Store;

namespace Gache.Redis.Tracking;

/// <summary>A session's part of client tracking. It sends invalidations between commands, so none overtakes a reply.</summary>
internal sealed class ClientTracking(RedisSession session)
{
    private readonly TrackingHub hub = session.Host.Tracking;
    private RedisCommand? cachingBy; // the row of CLIENT after CLIENT CACHING. Further such commands keep the choice
    private Permit? rights; // when invalidations were last sent

    /// <summary>The client in the hub; null while tracking is off.</summary>
    public Tracker? Tracker { get; private set; }

    /// <summary>The connection that gets the invalidations; null for this one.</summary>
    public RedirectTarget? Target { get; private set; }

    /// <summary>True if an invalidation has found the <see cref="Target"/> gone.</summary>
    public bool IsRedirectBroken { get; private set; }

    /// <summary>True if <c>CLIENT CACHING</c> holds for the next command or transaction.</summary>
    public bool HasCachingChoice => cachingBy is not null;

    /// <summary>The number that <c>CLIENT GETREDIR</c> returns.</summary>
    public long RedirectId => Tracker is null ? -1 : Target?.Id ?? 0;

    /// <summary>The invalidations that other clients redirect to this one.</summary>
    public RedirectTarget Inbox { get; } = new(session.Id, session.Host.Tracking.QueueBudget) { Session = session };

    /// <summary>Turns tracking on, or changes its options. Returns false if there is no memory for the prefixes.</summary>
    public async Task<bool> TurnOnAsync(TrackingMode mode, bool skipsOwnChanges, List<byte[]> prefixes, RedirectTarget? target)
    {
        if (Tracker is null) await hub.Changes.EnterAsync(session.Deadline.LeftToStart / 4).ConfigureAwait(false);
        Tracker tracker = Tracker ?? new Tracker(hub.QueueBudget, session.Connection.Wake)
        {
            IsRedirected = session.IsRedirected, Scope = session.Scope,
        };
        if (!hub.TryAdd(tracker, prefixes))
        {
            if (Tracker is null) hub.Changes.Leave();
            if (target != Target) target?.Leave(session);
            return false;
        }

        if (Tracker is null) rights = PresentRights(out _);
        if (target != Target) Target?.Leave(session);
        (tracker.Mode, tracker.SkipsOwnChanges) = (mode, skipsOwnChanges);
        (Tracker, Target, IsRedirectBroken, cachingBy) = (tracker, target, false, null);
        return true;
    }

    /// <summary>Turns tracking off.</summary>
    public void TurnOff()
    {
        if (Tracker is null) return;
        hub.Remove(Tracker);
        hub.Changes.Leave();
        Target?.Leave(session);
        (Tracker, Target, IsRedirectBroken, cachingBy) = (null, null, false, null);
    }

    /// <summary>Takes the choice of <c>CLIENT CACHING</c>. Inside a transaction, "no" must not hold for the reads before it.</summary>
    public void ChooseCaching()
    {
        if (session.Queue is null || Tracker!.Mode == TrackingMode.OptIn) cachingBy = session.RowAt(session.Next);
    }

    /// <summary>Runs the session's next commands, and sends the invalidations that are due before and after them.</summary>
    public async ValueTask RunNextAsync()
    {
        if (session.Next == 0 && session.Reply.Unflushed == 0)
        {
            await SendAsync().ConfigureAwait(false);
            if (session.Reply.Unflushed > 0) await session.Connection.FlushAsync().ConfigureAwait(false);
            session.Reply.BeginPipeline(); // the first reply is still to come
        }

        RedisCommand? first = session.RowAt(session.Next);
        int next = session.Next;
        if (Tracker is not null) hub.Begin(Tracker);
        await session.BeginUntrackedAsync().ConfigureAwait(false);
        await session.EndNextAsync().ConfigureAwait(false);
        bool keepsChoice = session.Queue is not null || session.Next == next
            || (first == cachingBy && first?.Has(CommandTraits.EndsTransaction) is false);
        if (!keepsChoice) cachingBy = null;
        await SendAsync().ConfigureAwait(false);
    }

    /// <summary>Notes the keys of a command or transaction that has ended. A refused command has no operation.</summary>
    public void Ended(CommandOperation? operation)
    {
        if (Tracker is { Mode: var mode } && operation is { Call: { } call })
        {
            bool isCached = mode != TrackingMode.Broadcast && HasCachingChoice == (mode == TrackingMode.OptIn);
            hub.Ended(Tracker, call, operation.Result, isCached);
        }

        if (session.Queue is null) cachingBy = null;
    }

    /// <summary>Holds invalidations of keys back while a blocking command makes a try. They may concern its reply.</summary>
    public void HoldKeys(bool isHeld)
    {
        if (Tracker is not { } tracker) return; // the connection has ended in the middle
        hub.HoldKeys(tracker, isHeld);
        if (!isHeld) tracker.Wake();
    }

    /// <summary>Writes the waiting invalidations, or passes them to the target. Call it only between replies.</summary>
    public async ValueTask SendAsync()
    {
        if (Tracker is not null)
        {
            hub.Changes.CatchUp();
            hub.Wake(); // so that a client's other connections are told before this one gets its reply
            if (hub.Take(Tracker) is { } own) await SendAsync(own, isOwn: true).ConfigureAwait(false);
        }

        if (Inbox.Take() is { } redirected) await SendAsync(redirected, isOwn: false).ConfigureAwait(false);
    }

    private async ValueTask SendAsync(Invalidations taken, bool isOwn)
    {
        (bool wasMuted, session.Reply.IsMuted) = (session.Reply.IsMuted, false); // CLIENT REPLY is only about replies
        try
        {
            if (PresentRights(out _) is { } permit) await permit.HoldsAsync().ConfigureAwait(false); // a node that was paused catches up
            RemoveForbidden(taken, isOwn);
            if (taken.IsEmpty) return;
            if (isOwn && Target is not null) await RedirectAsync(taken).ConfigureAwait(false);
            else if (session.Reply.IsVersion3 || (!isOwn && session.OnlyReceives)) await WriteAsync(taken).ConfigureAwait(false);
        }
        finally
        {
            taken.Clear();
            session.Reply.IsMuted = wasMuted;
        }
    }

    /// <summary>Names no key that the user may not read (P13). A user who could read it earlier must drop everything instead.</summary>
    private void RemoveForbidden(Invalidations taken, bool isOwn)
    {
        Permit? present = PresentRights(out Grant grant);
        bool dropsAll = isOwn && present != rights;
        if (isOwn) rights = present;
        foreach ((byte[] key, ushort group) in taken.Keys)
        {
            bool isReachable = Scope.OfKey(key) == grant.Scope; // a redirect may be from before the last login
            if (present is not null && isReachable && grant.For(Rights.Read, Databases.NameOf(key)) is not null) continue;
            taken.Remove(key);
            dropsAll |= !isOwn || group == Invalidations.Alone;
        }

        if (dropsAll) taken.AddAll();
    }

    private Permit? PresentRights(out Grant grant) => session.Login.Identify(out grant) is null ? grant.Present : null;

    private async ValueTask RedirectAsync(Invalidations taken)
    {
        RespWriter reply = session.Reply;
        if (reply.Unflushed > 0) await session.Connection.FlushAsync().ConfigureAwait(false);
        if (Target!.TryAdd(taken)) return;
        IsRedirectBroken = true;
        if (!reply.IsVersion3) return;
        reply.Push(2);
        reply.Bulk("tracking-redir-broken"u8);
        reply.Number(Target.Id);
    }

    private async ValueTask WriteAsync(Invalidations taken)
    {
        RespWriter reply = session.Reply;
        foreach (IGrouping<ushort, byte[]> group in taken.Keys.GroupBy(static one => one.Group, static one => one.Key))
        {
            foreach (byte[][] message in group.Chunk(group.Key == Invalidations.Alone ? 1 : int.MaxValue))
            {
                WriteHead();
                reply.Array(message.Length);
                foreach (byte[] key in message) reply.Bulk(Databases.NameOf(key));
            }
        }

        if (taken.IsAll)
        {
            WriteHead();
            reply.Null();
        }

        if (reply.Unflushed >= session.Host.FlushAt) await session.Connection.FlushAsync().ConfigureAwait(false);

        void WriteHead() => reply.Raw(
            reply.IsVersion3 ? ">2\r\n$10\r\ninvalidate\r\n"u8 : "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n"u8);
    }
}
