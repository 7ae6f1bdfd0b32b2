using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Gache.Primitives;

/// <summary>Says which earlier answer a caller takes while look-ups are slow or fail. It may lead to another node by now.</summary>
#if GACHE_CLIENT
internal
#else
public
#endif
enum NameFallback
{
    /// <summary>None. An empty node must ask the nodes that have the names now.</summary>
    None,

    /// <summary>The last good one, unless DNS has since said that the name does not exist.</summary>
    WhileNameExists,

    /// <summary>The last good one. This is for Raft and for calls, which check whom they meet.</summary>
    Always,
}

/// <summary>Looks up host names for the whole process, so that slow or failing name servers do not cut it off from known hosts.</summary>
/// <remarks>
/// Each call starts a look-up, unless one is running or has just ended. Callers ask before each new connection, so a failed connection
/// leads to a new look-up. A look-up outlasts the caller that gave up on it, and the next caller gets its answer.
/// </remarks>
/// <param name="lookUp">Asks DNS once. Its task fails with a <see cref="SocketException"/>.</param>
/// <param name="time">The clock.</param>
#if GACHE_CLIENT
internal
#else
public
#endif
sealed class NameResolver(Func<string, Task<IPAddress[]>> lookUp, TimeProvider time)
{
    /// <summary>A look-up is slow after this time, and an answer counts as fresh for as long.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(200);

    /// <summary>The limit for a caller that does not ask again. The system waits five seconds for each name server that is down.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(12);

    private const int MaxNames = 4_096;

    private readonly ConcurrentDictionary<string, Name> names = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The resolver that asks the system. Each look-up has a thread of its own, because it blocks and cannot be stopped.</summary>
    public static NameResolver Shared { get; } = new(
        static host => Task.Factory.StartNew(
            () => AskSystem(host), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default),
        TimeProvider.System);

    /// <summary>Returns true if a name has had an address, so that a slow name server does not hold up a connection to it.</summary>
    public bool Knows(string host) => names.TryGetValue(host, out Name? name) && name.LastGood is not null;

    /// <summary>Returns true if a name has had an address, and DNS has since said that the name does not exist.</summary>
    public bool IsGone(string host) =>
        names.TryGetValue(host, out Name? name) && name.LastGood is not null && !name.HasFallback(NameFallback.WhileNameExists);

    /// <summary>Returns the addresses of a host, in the order that the system prefers. Do not change the array.</summary>
    /// <param name="host">A name or an address.</param>
    /// <param name="fallback">Which earlier answer will do.</param>
    /// <param name="limit">How long to wait if no earlier answer will do.</param>
    /// <param name="cancel">Ends the wait, but not the look-up.</param>
    /// <returns>At least one address, and false if that is an earlier answer.</returns>
    /// <exception cref="SocketException">The name does not exist, or the name servers did not answer in time.</exception>
    public async Task<(IPAddress[] Addresses, bool IsFresh)> ResolveAsync(
        string host, NameFallback fallback, TimeSpan limit, CancellationToken cancel)
    {
        if (IPAddress.TryParse(host, out IPAddress? literal)) return ([literal], true);
        if (!names.ContainsKey(host) && names.Count >= MaxNames) names.Clear();
        Name name = names.GetOrAdd(host, static _ => new Name());
        if (StartLookUp(host, name, fallback, limit) is { } waiter) await WaitAsync(name, waiter, cancel).ConfigureAwait(false);

        lock (name.Gate)
        {
            bool isFresh = name.Ended is { } ended && name.Failure is null && (!name.IsRunning || time.GetElapsedTime(ended) < Grace);
            if (isFresh || name.HasFallback(fallback)) return (name.LastGood!, isFresh);
            throw name is { IsRunning: false, Failure: SocketError.HostNotFound }
                ? new SocketException((int)SocketError.HostNotFound)
                : new SocketException((int)SocketError.TryAgain, "the name servers do not answer");
        }
    }

#if GACHE_CLIENT
    private static IPAddress[] AskSystem(string host) => Dns.GetHostAddresses(host);
#else
    private static IPAddress[] AskSystem(string host) => SystemNames.LookUp(host);
#endif

    /// <summary>Starts a look-up if one is due. Returns null if the caller need not wait for it.</summary>
    private Waiter? StartLookUp(string host, Name name, NameFallback fallback, TimeSpan limit)
    {
        bool starts;
        Waiter? waiter;
        lock (name.Gate)
        {
            if (!name.IsRunning && name.Ended is { } ended && time.GetElapsedTime(ended) < Grace) return null;
            starts = !name.IsRunning;
            if (starts) (name.IsRunning, name.Began) = (true, time.GetTimestamp());
            TimeSpan wait = name.HasFallback(fallback) ? Grace - time.GetElapsedTime(name.Began) : limit;
            waiter = wait > TimeSpan.Zero ? new Waiter(new TaskCompletionSource(), wait) : null;
            if (waiter is not null) name.Waiters.Add(waiter);
        }

        if (starts) _ = LookUpAsync(host, name);
        return waiter;
    }

    private async Task LookUpAsync(string host, Name name)
    {
        IPAddress[] found = [];
        SocketError failure = SocketError.TryAgain;
        try
        {
            found = await lookUp(host).ConfigureAwait(false);
            failure = SocketError.HostNotFound; // if it has no address
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            if (fault is not SocketException { SocketErrorCode: not (SocketError.HostNotFound or SocketError.NoData) })
                failure = SocketError.HostNotFound;
        }
        finally
        {
            Waiter[] waiters;
            lock (name.Gate)
            {
#if !GACHE_CLIENT
                if (Planted.Is(PlantedFault.LateNameAnswerDropped) && time.GetElapsedTime(name.Began).TotalSeconds > 1) found = [];
#endif
                name.NoteAnswer(found, failure, time.GetTimestamp());
                waiters = [.. name.Waiters];
            }

            foreach (Waiter waiter in waiters) waiter.Woken.TrySetResult();
        }
    }

    /// <summary>Each waiter has a task of its own. The simulation needs that: a second waiter of one task continues on the pool.</summary>
    private async Task WaitAsync(Name name, Waiter waiter, CancellationToken cancel)
    {
        try
        {
            using ITimer timer = time.CreateTimer(_ => waiter.Woken.TrySetResult(), null, waiter.Limit, Timeout.InfiniteTimeSpan);
            using CancellationTokenRegistration cancelled = cancel.Register(() => waiter.Woken.TrySetCanceled(cancel));
            await waiter.Woken.Task.ConfigureAwait(false);
        }
        finally
        {
            lock (name.Gate) name.Waiters.Remove(waiter);
        }
    }

    private sealed record Waiter(TaskCompletionSource Woken, TimeSpan Limit);

    /// <summary>The look-up state of one name. Hold <see cref="Gate"/> to use it.</summary>
    private sealed class Name
    {
        private bool isGone; // it stays so while later look-ups get no answer

        public Lock Gate { get; } = new();

        public List<Waiter> Waiters { get; } = [];

        public bool IsRunning { get; set; }

        public long Began { get; set; }

        /// <summary>When the latest look-up ended; null before the first one has.</summary>
        public long? Ended { get; private set; }

        /// <summary>Why that look-up found nothing; null if it found addresses.</summary>
        public SocketError? Failure { get; private set; }

        public IPAddress[]? LastGood { get; private set; }

        public bool HasFallback(NameFallback fallback) =>
            LastGood is not null && (fallback == NameFallback.Always || (fallback == NameFallback.WhileNameExists && !isGone));

        public void NoteAnswer(IPAddress[] found, SocketError failure, long now)
        {
            (IsRunning, Ended, Failure) = (false, now, found.Length == 0 ? failure : null);
            if (found.Length > 0) (LastGood, isGone) = (found, false);
            else isGone |= failure == SocketError.HostNotFound;
        }
    }
}
