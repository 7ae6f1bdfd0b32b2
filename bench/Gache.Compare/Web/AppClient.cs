using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Compare.Loads;
using Gache.Compare.Network;
using Gache.Compare.Network.Hosts;
using Gache.Compare.Wires;

namespace Gache.Compare.Web;

/// <summary>A client of an application. It sends one command at a time, blocks its thread, and verifies each reply.</summary>
internal sealed class AppClient : IDisposable
{
    /// <summary>The number of keys. <see cref="SetKeysAsync"/> must write them before a client starts.</summary>
    public const int KeyCount = 10_000;

    /// <summary>A web request has this many reads before each of its two writes.</summary>
    public const int ReadsPerWrite = 15;

    private const int TimeoutMilliseconds = 30_000;
    private const string Ok = "+OK\r\n";

    private readonly Socket writer;
    private readonly Socket reader;
    private readonly byte[] buffer = new byte[1_024];
    private readonly string watchedKey = $"watched:{Guid.NewGuid():N}";

    /// <summary>Connects to the servers. If they are the same, it uses one connection.</summary>
    /// <param name="host">The host of the application; null for this machine.</param>
    /// <param name="forWrites">The server of writes and transactions.</param>
    /// <param name="forReads">The server of other reads.</param>
    public AppClient(NetworkHost? host, IPEndPoint forWrites, IPEndPoint forReads)
    {
        writer = Connect(host, forWrites);
        reader = forReads.Equals(forWrites) ? writer : Connect(host, forReads);
        Set(watchedKey);
    }

    /// <summary>The mean pause before each command. It stands for the application's own work.</summary>
    public TimeSpan Pause { get; set; }

    /// <summary>The time that this client has waited for replies so far.</summary>
    public TimeSpan Waited { get; private set; }

    public static Task SetKeysAsync(RespConnection connection, CancellationToken stop) =>
        connection.SetAsync(KeyCount, static n => (RedisWork.KeyOf(n), SpeedTrial.ValueOf(RedisWork.KeyOf(n))), stop);

    /// <summary>Returns the command that gives a key its value.</summary>
    public static string SetOf(string key) => RespConnection.Encode("SET", key, SpeedTrial.ValueOf(key));

    /// <summary>Runs a client on a thread of its own.</summary>
    /// <exception cref="CompareException">An answer was wrong or missing.</exception>
    public static async Task<T> RunAsync<T>(Func<AppClient> connect, Func<AppClient, T> run)
    {
        try
        {
            return await Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        catch (SocketException fault)
        {
            throw new CompareException($"a command failed: {fault.Message}");
        }

        T Run()
        {
            using AppClient client = connect();
            return run(client);
        }
    }

    public void Get() => Get(reader, RandomKey());

    public void Set() => Set(RandomKey());

    /// <summary>Changes a key in three round trips: <c>WATCH</c>, <c>GET</c>, and a transaction in one packet.</summary>
    public void CheckAndSet()
    {
        Expect(writer, RespConnection.Encode("WATCH", watchedKey), Ok);
        Get(writer, watchedKey);
        Expect(writer, RespConnection.Encode("MULTI") + SetOf(watchedKey) + RespConnection.Encode("EXEC"), $"{Ok}+QUEUED\r\n*1\r\n{Ok}");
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

    /// <summary>Sends reads and a share of writes at random times, and returns the commands a second that it has reached.</summary>
    public double SendAtRate(double perSecond, double shareOfWrites, CancellationToken end)
    {
        var clock = Stopwatch.StartNew();
        int count = 0;
        for (TimeSpan due = default; !end.IsCancellationRequested; count++)
        {
            // The times do not depend on the replies, so a slow server gets as many commands as a fast one.
            due += Around(TimeSpan.FromSeconds(1 / perSecond));
            Sleep(due - clock.Elapsed);
            if (Random.Shared.NextDouble() < shareOfWrites) Set();
            else Get();
        }

        return count / clock.Elapsed.TotalSeconds;
    }

    public void Dispose()
    {
        writer.Dispose();
        reader.Dispose();
    }

    private static Socket Connect(NetworkHost? host, IPEndPoint server)
    {
        Socket socket = host?.CreateSocket(SocketType.Stream) ?? new Socket(SocketType.Stream, ProtocolType.Tcp);
        (socket.NoDelay, socket.ReceiveTimeout) = (true, TimeoutMilliseconds);
        socket.Connect(server);
        return socket;
    }

    private static string RandomKey() => RedisWork.KeyOf(Random.Shared.Next(KeyCount));

    private static TimeSpan Around(TimeSpan mean) => 2 * Random.Shared.NextDouble() * mean;

    /// <summary>Sleeps for less than a second. <see cref="Thread.Sleep(TimeSpan)"/> knows only whole milliseconds.</summary>
    private static void Sleep(TimeSpan time)
    {
        if (time > TimeSpan.Zero) _ = Libc.Poll([], 0, new Libc.PollTimeout(0, (long)time.TotalNanoseconds), signals: 0);
    }

    private void Set(string key) => Expect(writer, SetOf(key), Ok);

    private void Get(Socket socket, string key)
    {
        string value = SpeedTrial.ValueOf(key);
        Expect(socket, RespConnection.Encode("GET", key), $"${value.Length}\r\n{value}\r\n");
    }

    private void Expect(Socket socket, string commands, string replies)
    {
        Sleep(Around(Pause));
        long began = Stopwatch.GetTimestamp();
        socket.Send(buffer.AsSpan(0, Encoding.ASCII.GetBytes(commands, buffer)));
        for (int received = 0; received < replies.Length;)
        {
            int length = socket.Receive(buffer);
            ReadOnlySpan<char> expected = replies.AsSpan(received, Math.Min(length, replies.Length - received));
            if (length == 0 || !Ascii.Equals(buffer.AsSpan(0, length), expected))
                throw new CompareException($"{socket.RemoteEndPoint} answers: {Encoding.UTF8.GetString(buffer, 0, length)}");

            received += length;
        }

        Waited += Stopwatch.GetElapsedTime(began);
    }
}
