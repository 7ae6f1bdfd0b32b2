namespace Gache.Bench.Bare.Limit;

/// <summary>
/// Lets all waiting reads share one round to the followers. Reads that arrive during a round wait for the next one. The next round starts
/// when most of the clients that were just answered have sent a new read, or when no further read comes for a millisecond.
/// </summary>
internal sealed class SharedRounds(Followers followers)
{
    private static readonly TimeSpan LongestPace = TimeSpan.FromMilliseconds(1);

    private Waiter? newest;
    private Waiter? asked;
    private int queued;
    private int wanted; // the next round waits for this many reads
    private int isUnderWay;
    private long begun;
    private long ended;

    /// <summary>Completes when a follower has answered a round that began after this call.</summary>
    public ValueTask<ulong> ConfirmAsync()
    {
        var waiter = new Waiter();
        ValueTask<ulong> task = waiter.Task;
        waiter.PushOn(ref newest);
        if (Interlocked.Increment(ref queued) >= Volatile.Read(ref wanted)) Begin();
        return task;
    }

    /// <summary>Handles a follower's answer.</summary>
    public void Answered(long round)
    {
        if (Interlocked.CompareExchange(ref ended, round, round - 1) != round - 1) return; // the other follower was faster
        Waiter? confirmed = asked;
        Interlocked.Exchange(ref isUnderWay, 0); // a full fence: a read that was queued just before, and saw a round under way, is seen below
        if (Volatile.Read(ref queued) >= Volatile.Read(ref wanted)) Begin();
        Waiter.CompleteAll(confirmed);
    }

    /// <summary>Starts the rounds that too few reads are waiting for. Runs as long as the process.</summary>
    public void Run()
    {
        for (long seen = 0; ; seen = Volatile.Read(ref begun))
        {
            int before = Volatile.Read(ref queued);
            Thread.Sleep(LongestPace); // a read that completes the number ends the wait itself
            if (seen == Volatile.Read(ref begun) && before == Volatile.Read(ref queued)) Begin();
        }
    }

    private void Begin()
    {
        while (Volatile.Read(ref newest) is not null && Interlocked.Exchange(ref isUnderWay, 1) == 0)
        {
            asked = Interlocked.Exchange(ref newest, null);
            if (asked is not null)
            {
                int count = 0;
                for (Waiter? each = asked; each is not null; each = each.Next) count++;
                Interlocked.Add(ref queued, -count);
                Volatile.Write(ref wanted, count * 7 / 8);
                Span<byte> frame = stackalloc byte[Frame.HeadBytes];
                Frame.WriteHead(frame, 0, ++begun);
                followers.Send(frame);
                return;
            }

            Interlocked.Exchange(ref isUnderWay, 0); // another thread took the reads
        }
    }
}
