using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Requests;
using Gache.Store.Effects;
using Gache.Store.Paging;

namespace Gache.Replication.Waiting;

/// <summary>Wakes blocking commands when their keys have items, the oldest first. Waits begin on any thread.</summary>
/// <remarks>Only a leader has waits. They are no replicated state: whenever one ends, its node tries again and waits anew.</remarks>
public sealed class ItemWaits
{
    /// <summary>The memory of a wait for each of its keys, beside the command.</summary>
    private const int BytesOfKey = 64;

    /// <summary>The memory of a wait's own objects, and of the call that brought it.</summary>
    private const int BytesOfWait = 1_024;

    /// <summary>A woken command has this many ticks for its try. Then the next one is woken.</summary>
    private const int WakeupTicks = 10;

    /// <summary>Tries run in order while a key has at most this many items. A longer queue must not wait for one slow command.</summary>
    private const int ItemsInOrder = 8;

    /// <summary>A woken command with up to this many keys has its wake-up in all their lines. More would stop too many queues.</summary>
    private const int KeysInOrder = 8;

    /// <summary>A write looks at this many lines of a key for due items (P10). Each reader of a stream may have a line.</summary>
    private const int CheckedLines = 16;

    private readonly StepState state;
    private readonly Answers answers;
    private readonly Pacer pacer;
    private readonly Action<Action> postAfterPoll;
    private readonly Action<object?> giveUp;
    private readonly AppliedKeys applied;
    private readonly ItemLines lines = new();
    private readonly Dictionary<long, LinkedListNode<Wakeup>> wakeups = []; // by the arrival of their commands
    private readonly LinkedList<Wakeup> wakeupsByAge = [];
    private long bytes;
    private long numbers;
    private long lastWakeup;
    private bool isObserving;

    internal ItemWaits(StepState state, Answers answers, Pacer pacer, Action<Action> postAfterPoll)
    {
        (this.state, this.answers, this.pacer, this.postAfterPoll, applied) = (state, answers, pacer, postAfterPoll, new(state.Store));
        (answers.Tried, giveUp) = (EndWakeup, wait => GiveUp((ItemWait)wait!));
    }

    /// <summary>True if no command waits or has a wake-up. Read it in the step.</summary>
    public bool IsEmpty => lines.IsEmpty;

    /// <summary>The number of the wake-up that began last; 0 before the first. Any thread may read it.</summary>
    public long LastWakeup => Volatile.Read(ref lastWakeup);

    /// <summary>True if a woken command has yet to try. Read it in the step.</summary>
    internal bool HasWakeups => wakeups.Count > 0;

    /// <summary>Waits until a key of a command has items for it.</summary>
    /// <param name="permit">The permit for the command.</param>
    /// <param name="wait">The command.</param>
    /// <param name="gone">Ends the wait.</param>
    /// <returns>A task that may complete on the thread that ran the step.</returns>
    public Task<ItemWaitEnd> WaitAsync(Permit permit, ItemWait wait, CancellationToken gone)
    {
        ArgumentNullException.ThrowIfNull(permit);
        ArgumentNullException.ThrowIfNull(wait);
        if (state.HasEnded) return Task.FromResult(ItemWaitEnd.NotWoken);
        wait.GivingUp = gone.UnsafeRegister(giveUp, wait);
        postAfterPoll(() => Add(wait));
        pacer.ClientBlocked();
        return wait.Ended.Task;
    }

    /// <summary>Ends the wake-ups of woken commands that have read at another member. Any thread may call it.</summary>
    /// <param name="arrivals">The <see cref="ItemWait.Arrival"/> of each. Those without a wake-up are skipped.</param>
    public void EndWakeups(long[] arrivals) => postAfterPoll(() => Array.ForEach(arrivals, EndWakeup));

    /// <summary>Returns true if all items of one of a command's keys are due to commands that wait already. Call it in the step.</summary>
    /// <param name="wait">A command that has not tried yet.</param>
    /// <param name="keys">The state, within that command.</param>
    public bool MustStandInLine(ItemWait wait, AppliedKeys keys)
    {
        ArgumentNullException.ThrowIfNull(wait);
        for (int i = 0; i < wait.KeyCount; i++)
        {
            if (wait.Available(keys, i) is not (> 0 and var items)) continue;
            if (lines.Find(wait.KeyAt(i)) is { } line && items <= line.Count + line.Wakeups) return true;
        }

        return false;
    }

    /// <summary>Returns true if a command waits or has a wake-up for a key of a slot. Any thread may call it.</summary>
    /// <param name="slot">0 to 16,383.</param>
    public bool AreIn(int slot) => lines.AreIn(slot);

    /// <summary>Returns false if surely no command waits or has a wake-up for a stored key. Any thread may call it.</summary>
    /// <param name="slot">The key's slot.</param>
    /// <param name="key">The key.</param>
    public bool MayHave(int slot, ReadOnlySpan<byte> key) => lines.MayHave(slot, key);

    /// <summary>Returns true if all wake-ups up to a <see cref="LastWakeup"/> have ended. Call it in the step.</summary>
    public bool HaveEnded(long wakeup) => wakeupsByAge.First?.Value is not { } oldest || oldest.Number > wakeup;

    /// <summary>Finds the items of a key that are due to waiting or woken commands. Call it in the step.</summary>
    /// <param name="key">The key, as the store names it.</param>
    /// <param name="keys">The state, within a command that has not run yet. It has the pushes that are not applied.</param>
    /// <param name="due">Gets the items. It is created for the first ones.</param>
    public void FindDue(ReadOnlySpan<byte> key, AppliedKeys keys, ref List<DueItems>? due)
    {
        if (lines.FindAll(key) is not { } all) return;
        int linesLeft = CheckedLines;
        foreach (ItemLine line in all)
        {
            if (linesLeft-- == 0) return;
            if ((line.Count > 0 ? line.FindFirst() : line.Woken) is not var (wait, index)) continue;
            long items = wait.Available(keys, index);
            if (items != long.MaxValue) items = Math.Min(items, line.Count + line.Wakeups);
            if (items > 0) (due ??= []).Add(new DueItems(wait, index, items));
        }
    }

    /// <summary>Lets the try of a command begin, unless one that was woken earlier for the same items has yet to try.</summary>
    /// <remarks>Commands are woken together, and their tries come back in any order. The oldest must still get the first item.</remarks>
    internal bool TryBegin(long arrival)
    {
        if (!wakeups.TryGetValue(arrival, out LinkedListNode<Wakeup>? wakeup)) return true;
        wakeup.Value.HasTried = true;
        if (Array.Exists(wakeup.Value.Places, static place => place.Previous is not null)) return false;
        wakeup.Value.LeavePlaces();
        return true;
    }

    /// <summary>Does <see cref="TryBegin"/> for the tries of a request. Returns false if the request must be held.</summary>
    /// <remarks>A try without a wake-up must go behind the older ones of its step. A request with other commands is never held.</remarks>
    internal bool TryBeginWakeups(StoreRequest request)
    {
        bool mayBegin = true;
        foreach (long arrival in request.Arrivals) mayBegin &= wakeups.ContainsKey(arrival) && TryBegin(arrival);
        return mayBegin || request.Count > 1;
    }

    /// <summary>Wakes commands whose keys have changed. Called after apply.</summary>
    internal void SeeChanges()
    {
        if (!isObserving) return;
        long now = Planted.Is(PlantedFault.DeadWorkerKeepsWakeup) ? 0 : state.NowTick;
        while (wakeupsByAge.First?.Value is { } oldest && oldest.EndTick <= now) EndWakeup(oldest.Arrival);
        while (lines.TakeDue() is { } line) Wake(line);
        isObserving = !lines.IsEmpty;
        if (!isObserving) state.Store.StopObserving(lines);
    }

    /// <summary>Ends all waits, because this node does not lead any more.</summary>
    internal void EndAll()
    {
        foreach (ItemLine line in lines.All)
        {
            foreach (ItemWait wait in line.ToArray()) End(wait, ItemWaitEnd.NotWoken);
        }
    }

    private static long BytesOf(ItemWait wait) => BytesOfWait + wait.Bytes + ((long)wait.KeyCount * BytesOfKey);

    private void GiveUp(ItemWait wait)
    {
        wait.IsGivenUp = true;
        state.Post(() =>
        {
            if (wait.Ticket?.Wait is not null) Remove(wait);
        });
        wait.Ended.TrySetResult(ItemWaitEnd.NotWoken);
    }

    private void Add(ItemWait wait)
    {
        if (wait.IsGivenUp || !state.IsLeader || state.IsStopping || !Fits(wait))
        {
            Report(wait, ItemWaitEnd.NotWoken);
            return;
        }

        if (!isObserving) state.Store.Observe(lines);
        var ticket = new WaitTicket(wait, ++numbers);
        (isObserving, wait.Ticket, wait.Lines, bytes) = (true, ticket, new ItemLine?[wait.KeyCount], bytes + BytesOf(wait));
        for (int i = 0; i < wait.KeyCount; i++)
        {
            ItemLine line = lines.Of(wait.KeyAt(i));
            if (line.LastAdded == ticket.Number) continue;
            (wait.Lines[i] = line).Add(ticket, i);

            // An item may have come since the try. A line that had commands already has seen it.
            if (line.Count == 1 && !Planted.Is(PlantedFault.WaitMissesEarlierPush)) lines.Check(line);
        }
    }

    /// <summary>Returns true if there is memory for a wait, and for the lines that it would begin (P10).</summary>
    private bool Fits(ItemWait wait)
    {
        long free = state.Options.MaxBlockedBytes - bytes - lines.Bytes - BytesOf(wait);
        for (int i = 0; i < wait.KeyCount; i++) free -= ItemLines.BytesOf(wait.KeyAt(i));

        // Lines that exist cost nothing. They are looked up only if that matters.
        for (int i = 0; i < wait.KeyCount && free < 0; i++)
            if (wait.KeyAt(i) is var key && lines.Find(key) is not null) free += ItemLines.BytesOf(key);

        return free >= 0;
    }

    private void Wake(ItemLine line)
    {
        (ItemWait first, int index) = line.FindFirst();
        applied.Begin(state.Now);
        applied.BeginCommand(line.Slot, outdated: null);
        long available = AvailableTo(first, index);

        // If the slot has left, the tries find its new owner.
        if (applied.EndCommand(out _) != CommandEnd.Done)
        {
            while (line.Count > 0) End(line.FindFirst().Wait, ItemWaitEnd.Woken);
            return;
        }

        // A dead machine may have very many workers in the line. Each missed wake-up lets one more command be woken for the same items.
        // So their number doubles with each round, and the first living worker is reached after few rounds.
        if (available == 0) line.MissedWakeups = 0;
        bool isOrdered = (available == long.MaxValue ? line.Count : available) <= ItemsInOrder;
        while (line.Wakeups - line.MissedWakeups < available && line.Count > 0)
        {
            (ItemWait next, int indexOfKey) = line.FindFirst();
            End(next, isOrdered ? ItemWaitEnd.Woken : ItemWaitEnd.WokenInAnyOrder);
            EndWakeup(next.Arrival); // two nodes may have chosen the same number
            if (available != long.MaxValue) pacer.ClientWoken(); // a reader takes no item, and so writes nothing

            // The command may take from any of its keys. So no later command may pass it through the line of another key.
            ItemLine[] held = next.KeyCount is > 1 and <= KeysInOrder ? [.. next.Lines.OfType<ItemLine>()] : [line];
            LinkedListNode<long>[] places = isOrdered ? Array.ConvertAll(held, one => one.Awaited.AddLast(next.Arrival)) : [];
            var wakeup = new Wakeup(++lastWakeup, next.Arrival, held, places, state.NowTick + WakeupTicks);
            wakeups.Add(next.Arrival, wakeupsByAge.AddLast(wakeup));
            foreach (ItemLine one in held) one.Wakeups++;
            line.Woken = (next, indexOfKey);
        }
    }

    /// <summary>A key on disk counts as one item. The try reads it outside the step, and the line is checked again then.</summary>
    private long AvailableTo(ItemWait wait, int index)
    {
        try
        {
            using PagerMode refusing = applied.RefuseColdData();
            return wait.Available(applied, index);
        }
        catch (ColdDataException)
        {
            return 1;
        }
    }

    private void EndWakeup(long arrival)
    {
        if (!wakeups.Remove(arrival, out LinkedListNode<Wakeup>? wakeup)) return;
        wakeupsByAge.Remove(wakeup);
        wakeup.Value.LeavePlaces();
        foreach (ItemLine line in wakeup.Value.Lines)
        {
            if (--line.Wakeups == 0) line.Woken = null;
            line.MissedWakeups = wakeup.Value.HasTried ? 0 : line.MissedWakeups + 1;
            lines.Check(line);
        }
    }

    private void End(ItemWait wait, ItemWaitEnd end)
    {
        Remove(wait);
        Report(wait, end);
    }

    private void Report(ItemWait wait, ItemWaitEnd end) => answers.AfterStep(() =>
    {
        wait.GivingUp.Unregister(); // not disposed: that would wait for a running callback, whose thread may run the step
        wait.Ended.TrySetResult(end);
    });

    private void Remove(ItemWait wait)
    {
        (wait.Ticket!.Wait, bytes) = (null, bytes - BytesOf(wait));
        foreach (ItemLine? line in wait.Lines)
        {
            line?.NoteEnded();
            if (line?.Count == 0) lines.Check(line); // to remove it
        }
    }

    /// <summary>The time in which a woken command may try before another one is woken for its item.</summary>
    private sealed record Wakeup(long Number, long Arrival, ItemLine[] Lines, LinkedListNode<long>[] Places, long EndTick)
    {
        /// <summary>True once the command's try has reached the leader.</summary>
        public bool HasTried { get; set; }

        /// <summary>Lets the tries of later commands begin.</summary>
        public void LeavePlaces()
        {
            foreach (LinkedListNode<long> place in Places) place.List?.Remove(place);
        }
    }
}
