using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Gache.Bench.Bare.Limit;

/// <summary>Holds a copy of the data: it checks, writes and syncs each batch, answers, and then applies it.</summary>
internal static class Follower
{
    private const int BufferBytes = 1 << 20;

    /// <summary>Serves one leader until the leader closes the connection.</summary>
    /// <param name="args">
    /// The file, the port, and a certificate's file (or -). A port for clients and the leader's may follow, for a <see cref="Forwarder"/>.
    /// </param>
    public static int Run(string[] args)
    {
        var log = new LogFile(args[0]);
        using var state = new SharedState();
        using Socket listener = PeerStream.Listen(new IPEndPoint(IPAddress.Loopback, PortOf(args[1])));
        if (args is [_, _, _, string own, string ofLeader])
            new Thread(() => Forwarder.Run(PortOf(own), PortOf(ofLeader))) { IsBackground = true }.Start();

        while (true)
        {
            Stream leader = PeerStream.Accept(listener, PeerStream.ReadCertificate(args[2]));
            new Thread(() => Frame.ReceiveAll(leader, BufferBytes, received => Answer(leader, received, log, state))).Start();
        }
    }

    private static int PortOf(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static int Answer(Stream leader, ReadOnlySpan<byte> received, LogFile log, SharedState state)
    {
        int length = Frame.HeadBytes + Frame.ReadHead(received).BatchBytes;
        if (received.Length < length) return 0;
        ReadOnlySpan<byte> batch = received[Frame.HeadBytes..length];
        Batch.Check(batch);
        if (!batch.IsEmpty) log.Write(received[..length]);
        leader.Write(received[..Frame.HeadBytes]);
        if (!batch.IsEmpty) state.Apply(batch);
        return length;
    }
}
