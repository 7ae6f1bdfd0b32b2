using System.IO.Pipelines;
using Gache.Node.Clients;
using Gache.Primitives;
using Microsoft.AspNetCore.Http.Features;

namespace Gache.Server.Hosting.Clients;

/// <summary>
/// The clients that hold a part of a limited budget while they read an answer or send a body (P10). If another request finds no room in
/// that budget, the client that has stood still longest is cut off.
/// </summary>
/// <remarks>
/// Kestrel's own minimum rate is an average: a client that was quick at first may stand still for minutes. No client is cut off while there
/// is room, however slow it is, or for a budget of which it holds nothing. The object that counts a budget identifies it.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="pieceBytes">An answer is written to the client's connection in pieces of this many bytes.</param>
internal sealed class SlowClients(TimeProvider time, int pieceBytes = ApiSettings.LargestBufferBytes)
{
    /// <summary>The progress that a client must make, in bytes (<see cref="LongestStandstill"/>).</summary>
    public const int SliceBytes = 64 * 1024;

    /// <summary>
    /// A client stands still if it reads or sends less than <see cref="SliceBytes"/> in this time. It may then be cut off if others find no
    /// room.
    /// </summary>
    public static readonly TimeSpan LongestStandstill = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(20);

    private readonly Lock gate = new();
    private readonly LinkedList<Standstill> waiting = []; // the client that has stood still longest is first

    /// <summary>Sends a part of an answer's body. The memory may be used again when this returns.</summary>
    /// <param name="context">The request.</param>
    /// <param name="bytes">The bytes to send.</param>
    /// <param name="held">A budget of which the request holds a part meanwhile; null for none.</param>
    /// <param name="alsoHeld">A second such budget; null for none.</param>
    /// <returns>False if the client is gone, or was cut off.</returns>
    public async Task<bool> SendAsync(HttpContext context, ReadOnlyMemory<byte> bytes, object? held, object? alsoHeld = null)
    {
        PipeWriter writer = context.Response.BodyWriter;
        for (ReadOnlyMemory<byte> rest = bytes; !rest.IsEmpty;)
        {
            int count = Math.Min(rest.Length, pieceBytes);
            ValueTask<FlushResult> flush = writer.WriteAsync(rest[..count]);
            FlushResult taken = flush.IsCompletedSuccessfully
                ? flush.Result
                : await WaitAsync(context, flush.AsTask(), held, alsoHeld).ConfigureAwait(false);
            if (taken.IsCompleted || taken.IsCanceled) return false;
            rest = rest[count..];
        }

        return true;
    }

    /// <summary>Watches the sender of a body. Dispose the result when the body was read.</summary>
    /// <param name="context">The request.</param>
    /// <param name="held">The budget that the body's share comes from.</param>
    public Sender Receive(HttpContext context, object held) => Receive(context.Features.Get<IHttpRequestLifetimeFeature>(), held);

    /// <summary>Watches a client that sends something large. Dispose the result when it has arrived.</summary>
    /// <param name="client">Disconnects the client; null if it may not be cut off.</param>
    /// <param name="held">The budget that its share comes from.</param>
    public Sender Receive(IHttpRequestLifetimeFeature? client, object held) => new(this, client, held);

    /// <summary>Waits until a client has read enough of its answers.</summary>
    /// <param name="client">Disconnects the client.</param>
    /// <param name="flush">The pending write.</param>
    /// <param name="held">A budget of which the client holds a part meanwhile.</param>
    /// <param name="alsoHeld">A second such budget; null for none.</param>
    public async Task<FlushResult> WaitAsync(
        IHttpRequestLifetimeFeature client, Task<FlushResult> flush, object held, object? alsoHeld = null)
    {
        LinkedListNode<Standstill> place = Begin(new Standstill(client, held, alsoHeld));
        FlushResult taken;
        bool isCutOff;
        try
        {
            taken = await flush.ConfigureAwait(false);
        }
        finally
        {
            isCutOff = End(place);
        }

        // The client may have continued at the moment when it was cut off. End its request anyway, or the abort would hit the next request
        // of the connection.
        if (!isCutOff) return taken;
        client.Abort();
        return new FlushResult(isCanceled: true, isCompleted: true);
    }

    /// <summary>
    /// Makes room in a full budget. It cuts off the client that has stood still longest among those that hold some of the budget, if that
    /// is <see cref="LongestStandstill"/> or more. The client's share is free a moment later. Until then no other client is cut off for
    /// this budget.
    /// </summary>
    /// <returns>True if room is being made.</returns>
    public bool MakeRoom(object budget)
    {
        Standstill? slow = null;
        lock (gate)
        {
            foreach (Standstill one in waiting)
            {
                if (!one.IsCutOff && time.GetElapsedTime(one.Since) < LongestStandstill) return false;
                if (!Helps(one.Held) && !Helps(one.AlsoHeld)) continue;
                if (one.IsCutOff) return true;
                one.IsCutOff = true;
                slow = one;
                break;
            }
        }

        slow?.Request.Abort();
        return slow is not null;

        bool Helps(object? held) => held == budget || (budget is ByteBudget part && held is ByteBudget other && part.GainsFrom(other));
    }

    /// <summary>Takes a share for an answer whose size is not known yet. Makes room if the budget is used up.</summary>
    /// <remarks>A reduced budget has only a few such shares, and a few clients use it up. So the request then waits for its turn.</remarks>
    /// <returns>False if there was no room.</returns>
    public ValueTask<bool> TakeAnswerShareAsync(BudgetShare share, int bytes, CancellationToken gone)
    {
        if (share.TryGrow(bytes)) return new(true);
        if (share.Budget.IsReduced) return new(WaitForRoomAsync(share, bytes, gone));
        MakeRoom(share.Budget);
        return new(false);
    }

    /// <summary>
    /// Takes a share of a budget. If the budget is used up, makes room once and waits up to <see cref="LongestStandstill"/>.
    /// </summary>
    /// <param name="share">The share.</param>
    /// <param name="bytes">The number of bytes to take.</param>
    /// <param name="gone">Cancelled when the client is gone.</param>
    /// <returns>False if there was no room.</returns>
    public async Task<bool> WaitForRoomAsync(BudgetShare share, int bytes, CancellationToken gone)
    {
        bool hasMadeRoom = false;
        long began = time.GetTimestamp();
        while (!share.TryGrow(bytes))
        {
            hasMadeRoom = hasMadeRoom || MakeRoom(share.Budget);
            if (time.GetElapsedTime(began) >= LongestStandstill) return false;
            await Task.Delay(LookAgain, gone).ConfigureAwait(false);
        }

        return true;
    }

    private async Task<FlushResult> WaitAsync(HttpContext context, Task<FlushResult> flush, object? held, object? alsoHeld)
    {
        if (held is null || context.Features.Get<IHttpRequestLifetimeFeature>() is not { } request)
            return await flush.ConfigureAwait(false);
        return await WaitAsync(request, flush, held, alsoHeld).ConfigureAwait(false);
    }

    private LinkedListNode<Standstill> Begin(Standstill one)
    {
        lock (gate)
        {
            one.Since = time.GetTimestamp();
            return waiting.AddLast(one);
        }
    }

    private void Renew(LinkedListNode<Standstill> place)
    {
        lock (gate)
        {
            if (place.Value.IsCutOff) return;
            waiting.Remove(place);
            place.Value.Since = time.GetTimestamp();
            waiting.AddLast(place);
        }
    }

    /// <summary>Removes a client that no longer stands still.</summary>
    /// <returns>True if the client was cut off meanwhile.</returns>
    private bool End(LinkedListNode<Standstill> place)
    {
        lock (gate) waiting.Remove(place);
        return place.Value.IsCutOff;
    }

    /// <summary>The sender of one body. It stands still until it has sent another <see cref="SliceBytes"/>, or the end.</summary>
    internal sealed class Sender(SlowClients clients, IHttpRequestLifetimeFeature? request, object held) : IDisposable
    {
        private LinkedListNode<Standstill>? place;
        private int arrived;

        /// <summary>Waits for more of the body.</summary>
        /// <param name="read">The pending read.</param>
        /// <param name="sofar">The number of bytes that arrived before.</param>
        /// <exception cref="OperationCanceledException">The sender was cut off.</exception>
        public async ValueTask<ReadResult> WaitAsync(ValueTask<ReadResult> read, int sofar)
        {
            if (read.IsCompletedSuccessfully || request is null) return await read.ConfigureAwait(false);
            if (place is null)
            {
                (place, arrived) = (clients.Begin(new Standstill(request, held, null)), sofar);
            }
            else if (sofar - arrived >= SliceBytes)
            {
                clients.Renew(place);
                arrived = sofar;
            }

            ReadResult result = await read.ConfigureAwait(false);
            if (!place.Value.IsCutOff) return result;
            request.Abort();
            throw new OperationCanceledException("the client stopped sending the request body, and other requests needed the memory");
        }

        /// <summary>Records that everything has arrived.</summary>
        /// <returns>False if the sender was cut off at that moment. Its request has ended.</returns>
        public bool TryEnd()
        {
            bool isCutOff = place is not null && clients.End(place);
            place = null;
            if (isCutOff) request?.Abort(); // as above
            return !isCutOff;
        }

        /// <inheritdoc/>
        public void Dispose() => TryEnd();
    }

    private sealed class Standstill(IHttpRequestLifetimeFeature request, object held, object? alsoHeld)
    {
        public IHttpRequestLifetimeFeature Request { get; } = request;

        public object Held { get; } = held;

        public object? AlsoHeld { get; } = alsoHeld;

        public long Since { get; set; }

        public bool IsCutOff { get; set; }
    }
}
