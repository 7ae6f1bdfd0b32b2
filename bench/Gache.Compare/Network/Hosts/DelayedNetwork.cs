using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Gache.Compare.Report;

namespace Gache.Compare.Network.Hosts;

/// <summary>Three zones with a server and an application each, a client, and the thread that carries their packets.</summary>
/// <remarks>A packet between two zones waits for half of the round trip. The client's packets do not wait.</remarks>
internal sealed class DelayedNetwork : IDisposable
{
    public const int ServerCount = 3;

    private const int ClientNumber = ServerCount;
    private const int FirstApplication = ClientNumber + 1;
    private const int HostCount = FirstApplication + ServerCount;
    private const int Nobody = -1;

    /// <summary>More packets than these are dropped, as in a router. TCP's windows are smaller.</summary>
    private const int MaxDelayedPackets = 100_000;

    /// <summary>After so many packets of one host, the thread delivers what is due.</summary>
    private const int MaxPacketsInARow = 32;

    /// <summary>The longest wait. After it the thread checks whether it must end.</summary>
    private static readonly TimeSpan IdleWait = TimeSpan.FromMilliseconds(50);

    private readonly NetworkHost[] hosts = [.. Enumerable.Range(0, HostCount).Select(number => new NetworkHost(number))];
    private readonly Queue<Packet> delayed = new();
    private readonly long delayTicks;
    private readonly Thread thread;
    private volatile int cutOff = Nobody;
    private volatile bool isDisposed;

    public DelayedNetwork(TimeSpan roundTrip)
    {
        RoundTrip = roundTrip;
        delayTicks = (long)(roundTrip.TotalSeconds / 2 * Stopwatch.Frequency);
        thread = new Thread(Forward) { IsBackground = true, Name = "forwarder" };
        thread.Start();
    }

    public TimeSpan RoundTrip { get; }

    public IReadOnlyList<NetworkHost> Servers => hosts[..ServerCount];

    /// <summary>One more host in the zone of each server.</summary>
    public IReadOnlyList<NetworkHost> Applications => hosts[FirstApplication..];

    /// <summary>The host that reaches each server without delay.</summary>
    public NetworkHost Client => hosts[ClientNumber];

    /// <summary>Drops all packets from and to a server from now on, also those that are on their way.</summary>
    public void CutOff(int server) => cutOff = server;

    /// <summary>Returns the median time of a datagram from one server to another and back, in milliseconds.</summary>
    public async Task<double> MeasureRoundTripAsync(CancellationToken stop)
    {
        using Socket first = hosts[0].CreateSocket(SocketType.Dgram);
        using Socket second = hosts[1].CreateSocket(SocketType.Dgram);
        first.Bind(new IPEndPoint(IPAddress.Parse(hosts[0].Address), 0));
        second.Bind(new IPEndPoint(IPAddress.Parse(hosts[1].Address), 0));
        byte[] datagram = new byte[1];
        var times = new List<double>();
        for (var all = Stopwatch.StartNew(); times.Count < 5 || all.ElapsedMilliseconds < 300;)
        {
            var one = Stopwatch.StartNew();
            await first.SendToAsync(datagram, second.LocalEndPoint!, stop).ConfigureAwait(false);
            await second.ReceiveAsync(datagram, stop).ConfigureAwait(false);
            await second.SendToAsync(datagram, first.LocalEndPoint!, stop).ConfigureAwait(false);
            await first.ReceiveAsync(datagram, stop).ConfigureAwait(false);
            times.Add(one.Elapsed.TotalMilliseconds);
        }

        return Spread.Of(times).Median;
    }

    public void Dispose()
    {
        isDisposed = true;
        thread.Join();
        foreach (NetworkHost host in hosts) host.Dispose();
    }

    private static int ZoneOf(int host) => host % FirstApplication;

    private void Forward()
    {
        // A real-time thread wakes on time while the servers keep all processors busy. If Linux refuses, the delay is only less exact.
        const int FirstInFirstOut = 1; // SCHED_FIFO
        _ = Libc.SetScheduler(thread: 0, FirstInFirstOut, priority: 1);

        Libc.PollRequest[] devices = [.. hosts.Select(host => new Libc.PollRequest(host.Device, Libc.Readable, 0))];
        while (!isDisposed)
        {
            TimeSpan wait = DeliverDuePackets();
            if (Libc.Poll(devices, devices.Length, new Libc.PollTimeout(0, (long)wait.TotalNanoseconds), signals: 0) <= 0) continue;
            for (int from = 0; from < devices.Length; from++)
            {
                if (devices[from].Ready != 0) TakePackets(from);
            }
        }
    }

    /// <summary>Delivers the packets that have waited long enough, and returns how long the thread may sleep.</summary>
    private TimeSpan DeliverDuePackets()
    {
        while (delayed.TryPeek(out Packet next))
        {
            TimeSpan left = Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), next.DueAt);
            if (left > TimeSpan.Zero) return left < IdleWait ? left : IdleWait;
            Deliver(delayed.Dequeue());
        }

        return IdleWait;
    }

    private void TakePackets(int from)
    {
        const int LastByteOfDestination = 19;
        Span<byte> bytes = stackalloc byte[NetworkHost.MaxPacketBytes];
        for (int count = 0; count < MaxPacketsInARow; count++)
        {
            int length = (int)Libc.Read(hosts[from].Device, bytes, bytes.Length);
            if (length <= LastByteOfDestination) return;
            int to = bytes[LastByteOfDestination] - 1;
            bool isIPv4 = bytes[0] >> 4 == 4;
            if (!isIPv4 || to < 0 || to >= hosts.Length || delayed.Count >= MaxDelayedPackets) continue;

            var packet = new Packet(from, to, ArrayPool<byte>.Shared.Rent(length), length, Stopwatch.GetTimestamp() + delayTicks);
            bytes[..length].CopyTo(packet.Bytes);
            if (from == ClientNumber || to == ClientNumber || ZoneOf(from) == ZoneOf(to)) Deliver(packet);
            else delayed.Enqueue(packet);
        }
    }

    private void Deliver(Packet packet)
    {
        if (packet.From != cutOff && packet.To != cutOff) _ = Libc.Write(hosts[packet.To].Device, packet.Bytes, packet.Length);
        ArrayPool<byte>.Shared.Return(packet.Bytes);
    }

    private readonly record struct Packet(int From, int To, byte[] Bytes, int Length, long DueAt);
}
