using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Gache.Bench.Bare.Limit;

/// <summary>The least that a node of three zones does for a web request: a read is local, and a write waits for two disks.</summary>
/// <remarks>
/// Each connection has a blocking thread, so a message wakes only the thread that handles it. No write waits for the round trip of
/// another. A write has gache's messages and syncs. Reads have no lease, and may be stale.
/// </remarks>
/// <param name="log">This node's log.</param>
/// <param name="leader">The leader's address for clients; null at the leader.</param>
internal sealed class ZoneServer(LogFile log, IPEndPoint? leader)
{
    private const int ClientPort = 6379;
    private const int PeerPort = 6380;
    private const int BufferBytes = 64 * 1024;

    private readonly ConcurrentDictionary<string, byte[]> values = [];
    private readonly ConcurrentDictionary<long, PendingWrite> unacknowledged = [];
    private long lastNumber;

    /// <summary>Serves until the process is ended.</summary>
    /// <param name="args">The file of the log, this node's IP address, and those of all nodes. The first of them leads.</param>
    public static int Run(string[] args)
    {
        IPAddress own = IPAddress.Parse(args[1]);
        IPAddress[] nodes = Array.ConvertAll(args[2..], IPAddress.Parse);
        bool leads = own.Equals(nodes[0]);
        var server = new ZoneServer(new LogFile(args[0]), leads ? null : new IPEndPoint(nodes[0], ClientPort));
        var followers = new Followers(server.Acknowledge);
        foreach (IPAddress node in leads ? nodes[1..] : []) followers.Add(PeerStream.Dial(new(node, PeerPort), certificate: null));
        if (!leads) new Thread(() => server.Follow(new IPEndPoint(own, PeerPort))).Start();

        using Socket listener = PeerStream.Listen(new IPEndPoint(own, ClientPort));
        while (true)
        {
            Stream client = PeerStream.Accept(listener, certificate: null);
            new Thread(() => server.Serve(client, followers)).Start();
        }
    }

    private void Follow(IPEndPoint own)
    {
        using Socket listener = PeerStream.Listen(own);
        using Stream peer = PeerStream.Accept(listener, certificate: null);
        Frame.ReceiveAll(peer, BufferBytes, received =>
        {
            int length = 0;
            while (received.Length >= length + Frame.HeadBytes && LengthOf(received[length..]) <= received.Length - length)
                length += LengthOf(received[length..]);

            if (length > 0) log.Write(received[..length]); // frames that arrive together share a sync
            for (ReadOnlySpan<byte> rest = received[..length]; !rest.IsEmpty; rest = rest[LengthOf(rest)..])
            {
                peer.Write(rest[..Frame.HeadBytes]);
                Execute(rest[Frame.HeadBytes..LengthOf(rest)].ToArray(), new ArrayBufferWriter<byte>());
            }

            return length;
        });

        static int LengthOf(ReadOnlySpan<byte> frame) => Frame.HeadBytes + Frame.ReadHead(frame).BatchBytes;
    }

    private void Serve(Stream client, Followers followers)
    {
        using Stream closing = client;
        using Stream? toLeader = leader is null ? null : PeerStream.Dial(leader, certificate: null);
        byte[] frame = new byte[BufferBytes];
        Memory<byte> commands = frame.AsMemory(Frame.HeadBytes);
        var replies = new ArrayBufferWriter<byte>();
        for (int filled = 0; client.Read(commands.Span[filled..]) is > 0 and int received; replies.ResetWrittenCount())
        {
            filled += received;
            (int length, bool hasWritten) = Execute(commands[..filled], replies);
            if (hasWritten && toLeader is not null)
            {
                toLeader.Write(commands.Span[..length]);
                toLeader.ReadExactly(new byte[replies.WrittenCount]);
            }

            if (hasWritten && toLeader is null) Replicate(frame.AsSpan(0, Frame.HeadBytes + length));
            else client.Write(replies.WrittenSpan);
            commands[length..filled].CopyTo(commands);
            filled -= length;
        }

        void Replicate(Span<byte> entry)
        {
            long number = Interlocked.Increment(ref lastNumber);
            PendingWrite write = unacknowledged[number] = new PendingWrite(client, [.. replies.WrittenSpan]);
            Frame.WriteHead(entry, entry.Length - Frame.HeadBytes, number);
            followers.Send(entry);
            log.Write(entry);
            write.CountSync();
        }
    }

    private void Acknowledge(long number)
    {
        if (unacknowledged.TryRemove(number, out PendingWrite? write)) write.CountSync();
    }

    /// <summary>Executes the complete commands, and returns their length. A transaction has one SET, and arrives in one piece.</summary>
    private (int Length, bool HasWritten) Execute(ReadOnlyMemory<byte> commands, ArrayBufferWriter<byte> replies)
    {
        ReadOnlyMemory<byte> rest = commands;
        (bool hasWritten, bool isQueued) = (false, false);
        for (List<ReadOnlyMemory<byte>> args = []; CommandParser.TryTake(ref rest, args);)
        {
            ReadOnlySpan<byte> name = args[0].Span;
            if (name.SequenceEqual("SET"u8)) (values[KeyOf(args)], hasWritten) = (args[2].ToArray(), true);
            if (name.SequenceEqual("GET"u8)) LimitSession.WriteBulk(replies, values[KeyOf(args)]);
            else replies.Write(name.SequenceEqual("EXEC"u8) ? "*1\r\n+OK\r\n"u8 : isQueued ? "+QUEUED\r\n"u8 : "+OK\r\n"u8);
            isQueued = name.SequenceEqual("MULTI"u8);
        }

        return (commands.Length - rest.Length, hasWritten);

        static string KeyOf(List<ReadOnlyMemory<byte>> args) => Encoding.Latin1.GetString(args[1].Span);
    }

    /// <summary>A write that waits for the leader's disk, and for that of the quicker follower.</summary>
    private sealed class PendingWrite(Stream client, byte[] replies)
    {
        private int missingSyncs = 2;

        public void CountSync()
        {
            if (Interlocked.Decrement(ref missingSyncs) == 0) client.Write(replies);
        }
    }
}
