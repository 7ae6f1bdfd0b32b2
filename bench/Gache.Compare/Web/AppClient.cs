using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Compare.Loads;
using Gache.Compare.Network;
using Gache.Compare.Network.Hosts;
using Gache.Compare.Wires;

namespace Gache.Compare.Web;

/// <summary>A connection of an application. It sends one command at a time, blocks its thread, and verifies each reply.</summary>
internal sealed class AppClient : IDisposable
{
    /// <summary>The number of keys. Each must have the value of <see cref="SpeedTrial.ValueOf"/> before a client starts.</summary>
    public const int KeyCount = 10_000;

    /// <summary>A web request has this many reads before each of its two writes.</summary>
    public const int ReadsPerWrite = 15;

    private const int TimeoutMilliseconds = 30_000;
    private const string Ok = "+OK\r\n";

    private readonly Socket socket;
    private readonly byte[] buffer = new byte[1_024];
    private readonly string watchedKey = $"watched:{Guid.NewGuid():N}";

    /// <summary>Connects from a zone to a server.</summary>
    public AppClient(NetworkHost zone, IPEndPoint server)
    {
        socket = zone.CreateSocket(SocketType.Stream);
        (socket.NoDelay, socket.ReceiveTimeout) = (true, TimeoutMilliseconds);
        socket.Connect(server);
        Set(watchedKey);
    }

    public void Get() => Get(RandomKey());

    public void Set() => Set(RandomKey());

    /// <summary>Changes a key in three round trips: <c>WATCH</c>, <c>GET</c>, and a transaction in one packet.</summary>
    public void CheckAndSet()
    {
        Expect(RespConnection.Encode("WATCH", watchedKey), Ok);
        Get(watchedKey);
        Expect(RespConnection.Encode("MULTI") + SetOf(watchedKey) + RespConnection.Encode("EXEC"), $"{Ok}+QUEUED\r\n*1\r\n{Ok}");
    }

    /// <summary>Sends the 30 reads and 2 writes of a web request.</summary>
    public void ServeRequest()
    {
        for (int write = 0; write < 2; write++)
        {
            for (int read = 0; read < ReadsPerWrite; read++) Get();
            Set();
        }
    }

    public void Dispose() => socket.Dispose();

    private static string RandomKey() => RedisWork.KeyOf(Random.Shared.Next(KeyCount));

    private static string SetOf(string key) => RespConnection.Encode("SET", key, SpeedTrial.ValueOf(key));

    private void Set(string key) => Expect(SetOf(key), Ok);

    private void Get(string key)
    {
        string value = SpeedTrial.ValueOf(key);
        Expect(RespConnection.Encode("GET", key), $"${value.Length}\r\n{value}\r\n");
    }

    private void Expect(string commands, string replies)
    {
        socket.Send(buffer.AsSpan(0, Encoding.ASCII.GetBytes(commands, buffer)));
        for (int received = 0; received < replies.Length;)
        {
            int length = socket.Receive(buffer);
            ReadOnlySpan<char> expected = replies.AsSpan(received, Math.Min(length, replies.Length - received));
            if (length == 0 || !Ascii.Equals(buffer.AsSpan(0, length), expected))
                throw new CompareException($"{socket.RemoteEndPoint} answers: {Encoding.UTF8.GetString(buffer, 0, length)}");

            received += length;
        }
    }
}
