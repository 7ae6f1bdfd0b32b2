using Gache.Client.Transport;
using Gache.Client.Wire;

namespace Gache.Client.Locks;

/// <summary>The requests that take, renew and release one lock.</summary>
internal sealed class LockRequests
{
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(10); // the time that a node needs beyond the wait
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan LongestWaitMargin = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LongestTry = TimeSpan.FromSeconds(2); // of a renewal or a release; then another node is asked
    private static readonly TimeSpan ToRelease = TimeSpan.FromSeconds(5);

    private readonly WriteSessions sessions;
    private readonly GacheBytes name;
    private readonly GacheBytes holder;

    /// <exception cref="ArgumentException">The name or an option is not valid.</exception>
    public LockRequests(RequestSender sender, WriteSessions sessions, GacheBytes name, GacheLockOptions options)
    {
        if (KeyRequests.HasForbiddenPart(name))
            throw new ArgumentException("A lock name must not contain byte 0, or the path segments '.' and '..'.", nameof(name));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Ttl, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Ttl, TimeSpan.FromDays(30));
        (Sender, Ttl, Margin) = (sender, options.Ttl, options.Margin ?? options.Ttl / 6);
        ArgumentOutOfRangeException.ThrowIfLessThan(Margin, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Margin, Ttl / 2);
        this.sessions = sessions;
        this.name = name.Memory.ToArray(); // the lock outlives the call
        holder = options.Holder ?? $"{Environment.MachineName}:{Environment.ProcessId}\n";
    }

    public RequestSender Sender { get; }

    public TimeSpan Ttl { get; }

    public TimeSpan Margin { get; }

    public TimeSpan RenewEvery => Ttl / 3;

    /// <summary>The present time, from an unspecified start.</summary>
    public TimeSpan Now => Sender.Clock.GetElapsedTime(0);

    /// <summary>True once a renewal had no answer. A paused node may deliver it at any later time.</summary>
    public bool HasUnansweredRenewal { get; private set; }

    /// <summary>Begins the write that all tries of one round share.</summary>
    public NumberedWrite BeginTake() => sessions.Begin(name);

    /// <summary>Makes one try to take the lock. It waits up to <paramref name="wait"/>, but at most five minutes.</summary>
    public async Task<ApiReply> TakeAsync(string? id, TimeSpan wait, CancellationToken cancel)
    {
        // A node answers early, by a twentieth of the time. Ask for more, to stay in the queue for the whole time.
        wait = TimeMath.Min(wait, LongestWait);
        wait = TimeMath.Min(wait + TimeMath.Min(wait / 19, LongestWaitMargin), LongestWait);
        ApiRequest request = KeyRequests.Create(
            GacheOperation.Set(name, holder, Ttl, GacheCondition.IfMissing), id, wait > TimeSpan.Zero ? wait : null);
        request = request with { Name = "lock", TryTimeout = wait + Slack };
        ApiReply reply = await Sender.SendOnceAsync(request, cancel).ConfigureAwait(false);
        return reply is { Error: null, Revision: null or 0 } ? reply with { Error = reply.Unexpected() } : reply;
    }

    /// <summary>Makes one try to set the time that is left, if the lock is still ours. Returns the error, or null.</summary>
    public async Task<GacheException?> RenewAsync(ulong token, TimeSpan ttl, CancellationToken cancel)
    {
        ApiRequest request = KeyRequests.Create(GacheOperation.Touch(name, ttl, GacheCondition.IfRevision(token)), null);
        request = request with { Name = "renew-lock", TryTimeout = TimeMath.Min(LongestTry, RenewEvery) };
        ApiReply reply = await Sender.SendOnceAsync(request, cancel).ConfigureAwait(false);
        HasUnansweredRenewal |= reply.Error is { Outcome: GacheOutcome.Unknown };
        return reply.Error ?? (reply.Revision == token ? null : reply.Unexpected());
    }

    /// <summary>Deletes the lock if it is still ours. Returns false if no node confirmed that it is gone.</summary>
    public async Task<bool> ReleaseAsync(ulong token)
    {
        ApiRequest request = KeyRequests.Create(GacheOperation.Delete(name, GacheCondition.IfRevision(token)), null);
        request = request with { Name = "release-lock", TryTimeout = LongestTry, IsRepeatable = true };
        try
        {
            var budget = new RetryBudget(Sender, ToRelease);
            ApiReply reply = await Sender.SendAsync(request, budget, CancellationToken.None).ConfigureAwait(false);
            return reply.Error is null || ApiErrors.IsDeclined(reply.Error);
        }
        catch (ObjectDisposedException)
        {
            return false; // the application has disposed the client first
        }
    }
}
