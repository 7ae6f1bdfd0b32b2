using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Gache.Cluster.Watches;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Server.Hosting.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Gache.Server.Hosting.Clients;

/// <summary>
/// The clients that hold a limited resource while they read an answer or send a body (P10). If another request needs that resource, the
/// client that has stood still longest is cut off. See DESIGN.md, "Slow clients".
/// </summary>
/// <remarks>
/// No client is cut off while there is room, however slow it is, or for a resource of which it holds nothing. A resource is a
/// <see cref="Scarce"/>, or the object that counts some memory.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="pieceBytes">An answer is written to the client's connection in pieces of this many bytes.</param>
/// <param name="log">Logs the clients that are cut off; null for no log.</param>
internal sealed class SlowClients(TimeProvider time, int pieceBytes = ApiSettings.LargestBufferBytes, SlowClientLog? log = null)
{
    /// <summary>The progress that the sender of a body must make, in bytes (<see cref="LongestStandstill"/>).</summary>
    public const int SliceBytes = 64 * 1024;

    /// <summary>
    /// A client stands still if it reads nothing, or sends less than <see cref="SliceBytes"/>, in this time. It may then be cut off if
    /// others find no memory.
    /// </summary>
    public static readonly TimeSpan LongestStandstill = WatchBounds.InTheWay;

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(20);

    /// <summary>The kernel's clock is coarse. A smaller difference between it and this node's clock is no progress.</summary>
    private static readonly TimeSpan KernelTick = TimeSpan.FromMilliseconds(50);

    private readonly Lock gate = new();
    private readonly LinkedList<Standstill> waiting = []; // the client that has stood still longest is first

    /// <summary>Returns the socket of a request; null if another node has forwarded it.</summary>
    public static Socket? SocketOf(HttpContext context) => context.Features.Get<IConnectionSocketFeature>()?.Socket;

    /// <summary>Returns true if others get more of a resource once a client returns what it holds.</summary>
    public static bool Frees(object resource, object? held) =>
        held == resource || (resource is ByteBudget part && held is ByteBudget other && part.GainsFrom(other));

    /// <summary>Sends a part of an answer's body. The memory may be used again when this returns.</summary>
    /// <param name="context">The request.</param>
    /// <param name="bytes">The bytes to send.</param>
    /// <param name="held">A resource of which the request holds a part meanwhile; null for none.</param>
    /// <param name="alsoHeld">A second such resource; null for none.</param>
    /// <param name="holdsMore">Returns true for a further resource that the request holds at that moment. Any thread may call it.</param>
    /// <returns>False if the client is gone, or was cut off.</returns>
    public async Task<bool> SendAsync(
        HttpContext context, ReadOnlyMemory<byte> bytes, object? held, object? alsoHeld = null, Predicate<object>? holdsMore = null)
    {
        PipeWriter writer = context.Response.BodyWriter;
        for (ReadOnlyMemory<byte> rest = bytes; !rest.IsEmpty;)
        {
            int count = Math.Min(rest.Length, pieceBytes);
            ValueTask<FlushResult> flush = writer.WriteAsync(rest[..count]);
            FlushResult taken = flush.IsCompletedSuccessfully
                ? flush.Result
                : await WaitAsync(context, flush, HolderOf(held, alsoHeld, holdsMore)).ConfigureAwait(false);
            if (taken.IsCompleted || taken.IsCanceled) return false;
            rest = rest[count..];
        }

        return true;
    }

    /// <summary>Watches the sender of a body. Dispose the result when the body was read.</summary>
    /// <param name="context">The request.</param>
    /// <param name="held">The budget that the body's share comes from.</param>
    public Sender Receive(HttpContext context, object held) =>
        Receive(context.Features.Get<IHttpRequestLifetimeFeature>(), SocketOf(context), held);

    /// <summary>Watches a client that sends something large. Dispose the result when it has arrived.</summary>
    /// <param name="client">Disconnects the client; null if it may not be cut off.</param>
    /// <param name="socket">Its socket; null for none.</param>
    /// <param name="held">The budget that its share comes from.</param>
    public Sender Receive(IHttpRequestLifetimeFeature? client, Socket? socket, object held) => new(this, client, socket, held);

    /// <summary>Waits until the client of a request has read enough of its answer. See the other overload.</summary>
    public ValueTask<FlushResult> WaitAsync(HttpContext context, ValueTask<FlushResult> flush, Predicate<object> holds) =>
        flush.IsCompleted || context.Features.Get<IHttpRequestLifetimeFeature>() is not { } request
            ? flush
            : new(WaitAsync(request, SocketOf(context), flush.AsTask(), holds));

    /// <summary>Waits until a client has read enough of its answers.</summary>
    /// <param name="client">Disconnects the client.</param>
    /// <param name="socket">Its socket; null for none.</param>
    /// <param name="flush">The pending write.</param>
    /// <param name="holds">Returns true for a resource that the end of the client would free. Any thread may call it.</param>
    public async Task<FlushResult> WaitAsync(
        IHttpRequestLifetimeFeature client, Socket? socket, Task<FlushResult> flush, Predicate<object> holds)
    {
        Standstill standstill = Begin(client.Abort, socket, holds);
        FlushResult taken;
        using (standstill) taken = await flush.ConfigureAwait(false);

        // The client may have continued at the moment when it was cut off. End its request anyway, or the abort would hit the next request
        // of the connection.
        if (!standstill.IsCutOff) return taken;
        client.Abort();
        return new FlushResult(isCanceled: true, isCompleted: true);
    }

    /// <summary>Notes that the node waits for a client from now on. Dispose the result when the wait ends.</summary>
    /// <param name="abort">Disconnects the client.</param>
    /// <param name="socket">Its socket; null for none.</param>
    /// <param name="holds">Returns true for a resource that the end of the client would free. Any thread may call it.</param>
    /// <param name="isSender">True if the node waits for the client's bytes. Otherwise it waits until the client reads.</param>
    public Standstill Begin(Action abort, Socket? socket, Predicate<object> holds, bool isSender = false)
    {
        var one = new Standstill(this, abort, socket, holds, isSender);
        lock (gate)
        {
            one.Since = time.GetTimestamp();
            waiting.AddLast(one.Place);
        }

        return one;
    }

    /// <summary>Logs that the node disconnects the client of a socket.</summary>
    public void Report(Socket? socket, SlowReason reason) => log?.Disconnected(ClientOf(socket), reason);

    /// <summary>
    /// Frees some of a resource that is used up. It cuts off the client that has stood still longest among those that hold some, if that is
    /// long enough. The client's share is free a moment later. Until then no other client is cut off for this resource.
    /// </summary>
    /// <returns>True if room is being made.</returns>
    public bool MakeRoom(object resource)
    {
        var scarce = resource as Scarce;
        Standstill? slow;
        lock (gate)
        {
            slow = FindSlowest(resource, scarce?.LongestStandstill ?? LongestStandstill);
            if (slow is null || slow.IsCutOff) return slow is not null;
            slow.IsCutOff = true;
        }

        Report(slow.Socket, scarce?.Reason ?? SlowReason.MemoryNeeded);
        slow.Abort();
        return true;
    }

    /// <summary>Takes one of a limited number of places. If none is free, and a client is cut off for it, waits for that place.</summary>
    /// <param name="places">The kind of place.</param>
    /// <param name="tryTake">Takes a place if one is free.</param>
    /// <param name="timeout">The longest wait; null for <see cref="LongestStandstill"/>.</param>
    /// <returns>False if there was no place.</returns>
    public async ValueTask<bool> TakePlaceAsync(Scarce places, Func<bool> tryTake, TimeSpan? timeout = null)
    {
        if (tryTake()) return true;
        if (!MakeRoom(places)) return false;
        for (TimeSpan waited = TimeSpan.Zero; waited < (timeout ?? LongestStandstill); waited += LookAgain)
        {
            await Task.Delay(LookAgain).ConfigureAwait(false);
            if (tryTake()) return true;
        }

        return false;
    }

    /// <summary>Takes a part of a budget, and cuts off as many stalled holders as that needs. It waits for no other holder.</summary>
    /// <param name="budget">The budget.</param>
    /// <param name="tryTake">Takes the part if it is free.</param>
    /// <returns>False if there was no room.</returns>
    public async ValueTask<bool> TakeAsync(ByteBudget budget, Func<bool> tryTake)
    {
        for (TimeSpan waited = TimeSpan.Zero; !tryTake(); waited += LookAgain)
        {
            if (waited >= LongestStandstill || !MakeRoom(budget)) return false;
            await Task.Delay(LookAgain).ConfigureAwait(false);
        }

        return true;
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

    /// <summary>Returns the address of a socket's client, for the log.</summary>
    private static string ClientOf(Socket? socket)
    {
        try
        {
            if (LoopConnection.Unmapped(socket?.RemoteEndPoint) is IPEndPoint address) return address.ToString();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection is closed already.
        }

        return socket?.AddressFamily == AddressFamily.Unix ? "at the Unix socket" : "of an unknown address";
    }

    private static Predicate<object> HolderOf(object? held, object? alsoHeld, Predicate<object>? holdsMore = null) =>
        resource => Frees(resource, held) || Frees(resource, alsoHeld) || holdsMore?.Invoke(resource) is true;

    /// <summary>Returns the holder of a resource that has stood still longest, or one that is being cut off already.</summary>
    private Standstill? FindSlowest(object resource, TimeSpan least)
    {
        for (LinkedListNode<Standstill>? place = waiting.First, next; place is not null; place = next)
        {
            (Standstill one, next) = (place.Value, place.Next);
            TimeSpan stood = time.GetElapsedTime(one.Since);
            if (!one.IsCutOff && stood < least) return null;
            if (!one.Holds(resource)) continue;

            // A flush ends only when a large part of the kernel's buffer is free. The kernel sees much smaller steps.
            if (one.IsCutOff || one.SinceSent() is not { } sinceSent || sinceSent > stood - KernelTick) return one;
            LinkedListNode<Standstill>? before = place.Previous;
            Renew(one, ago: sinceSent);
            next = before?.Next ?? waiting.First; // it may still be the first
        }

        return null;
    }

    private void Renew(Standstill one, TimeSpan ago)
    {
        lock (gate)
        {
            if (one.IsCutOff) return;
            waiting.Remove(one.Place);
            one.Since = time.GetTimestamp() - (long)(ago.TotalSeconds * time.TimestampFrequency);
            LinkedListNode<Standstill>? before = waiting.Last;
            while (before is not null && before.Value.Since > one.Since) before = before.Previous;
            if (before is null) waiting.AddFirst(one.Place);
            else waiting.AddAfter(before, one.Place);
        }
    }

    /// <summary>The sender of one body. It stands still until it has sent another <see cref="SliceBytes"/>, or the end.</summary>
    internal sealed class Sender(SlowClients clients, IHttpRequestLifetimeFeature? request, Socket? socket, object held) : IDisposable
    {
        private Standstill? standstill;
        private int arrived;

        /// <summary>Waits for more of the body.</summary>
        /// <param name="read">The pending read.</param>
        /// <param name="sofar">The number of bytes that arrived before.</param>
        /// <exception cref="OperationCanceledException">The sender was cut off.</exception>
        public async ValueTask<ReadResult> WaitAsync(ValueTask<ReadResult> read, int sofar)
        {
            if (read.IsCompletedSuccessfully || request is null) return await read.ConfigureAwait(false);
            if (standstill is null)
            {
                (standstill, arrived) = (clients.Begin(request.Abort, socket, HolderOf(held, null), isSender: true), sofar);
            }
            else if (sofar - arrived >= SliceBytes)
            {
                clients.Renew(standstill, ago: TimeSpan.Zero);
                arrived = sofar;
            }

            ReadResult result = await read.ConfigureAwait(false);
            if (!standstill.IsCutOff) return result;
            request.Abort();
            throw new OperationCanceledException("the client stopped sending the request body, and other requests needed the memory");
        }

        /// <summary>Records that everything has arrived.</summary>
        /// <returns>False if the sender was cut off at that moment. Its request has ended.</returns>
        public bool TryEnd()
        {
            standstill?.Dispose();
            bool isCutOff = standstill is { IsCutOff: true };
            standstill = null;
            if (isCutOff) request?.Abort(); // as above
            return !isCutOff;
        }

        /// <inheritdoc/>
        public void Dispose() => TryEnd();
    }

    /// <summary>One wait for a client. After its disposal, the client is no longer cut off for it.</summary>
    internal sealed class Standstill : IDisposable
    {
        private readonly SlowClients clients;
        private readonly bool isSender;

        /// <summary>Creates the wait. See <see cref="Begin"/>.</summary>
        public Standstill(SlowClients clients, Action abort, Socket? socket, Predicate<object> holds, bool isSender) =>
            (this.clients, Abort, Socket, Holds, this.isSender, Place) = (clients, abort, socket, holds, isSender, new(this));

        /// <summary>Disconnects the client.</summary>
        public Action Abort { get; }

        /// <summary>The client's socket; null for none.</summary>
        public Socket? Socket { get; }

        /// <summary>Returns true for a resource that the end of the client would free.</summary>
        public Predicate<object> Holds { get; }

        /// <summary>Its place among all waits.</summary>
        public LinkedListNode<Standstill> Place { get; }

        /// <summary>The timestamp of the client's last known progress.</summary>
        public long Since { get; set; }

        /// <summary>True if the client was chosen to make room.</summary>
        public bool IsCutOff { get; set; }

        /// <summary>Returns the time since the kernel last sent something to a reader; null if that is not known.</summary>
        public TimeSpan? SinceSent() => isSender ? null : TcpState.Of(Socket)?.SinceSent;

        /// <inheritdoc/>
        public void Dispose()
        {
            lock (clients.gate) clients.waiting.Remove(Place);
        }
    }
}
