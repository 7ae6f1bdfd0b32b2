using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Commands;

/// <summary>Sends commands to a server, and measures the processor time that the server needs for them.</summary>
internal sealed class CommandMeter(MeasuredServer server, int port) : IDisposable
{
    private const int QuietMilliseconds = 10;
    private const int MaxWaits = 500;

    /// <summary>A server that needs less than this in <see cref="QuietMilliseconds"/> has finished its work in the background.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(0.5);

    private readonly List<BufferedStream> streams = [Connect(port)];
    private string? storedFill;

    /// <summary>The first error since the last call of <see cref="Store"/>, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>Starts this build, Valkey and the other build, if there is one. Then runs a comparison with their meters.</summary>
    /// <param name="bench">The workbench.</param>
    /// <param name="options">The options.</param>
    /// <param name="compare">Gets the meters in that order, and the title of Valkey.</param>
    /// <param name="stop">Ends the start.</param>
    public static async Task RunAsync(
        Workbench bench, CompareOptions options, Action<CommandMeter[], string> compare, CancellationToken stop)
    {
        Console.WriteLine(bench.Circumstances(options));
        RedisProgram peer = RedisProgram.FindFirst();
        string[] noRewrite = ["--auto-aof-rewrite-percentage", "0"];
        (MeasuredServer process, int port) = await peer.StartAsync(bench, noRewrite, stop).ConfigureAwait(false);
        using var ofPeer = new CommandMeter(process, port);
        using CommandMeter own = await StartAsync(bench, "own", Workbench.Built("GACHE_COMPARE_NODE"), stop).ConfigureAwait(false);
        using CommandMeter? other =
            options.Other is null ? null : await StartAsync(bench, "other", options.Other, stop).ConfigureAwait(false);
        CommandMeter[] meters = other is null ? [own, ofPeer] : [own, ofPeer, other];

        // The waits for a quiet server block, so they must not run on a thread of the sockets.
        await Task.Run(() => compare(meters, peer.Title), stop).ConfigureAwait(false);
    }

    /// <summary>Returns the microseconds for one command and the work that it leaves behind; null after an error.</summary>
    /// <param name="cases">The data.</param>
    /// <param name="size">The size of the data.</param>
    /// <param name="line">The command.</param>
    /// <param name="repeats">How often it is sent.</param>
    /// <param name="writes">True if the next command needs new data.</param>
    public double? Measure(CommandCases cases, int size, string line, int repeats, bool writes)
    {
        Store($"local n = {size} {cases.Fill}", writes);
        string payload = line.Contains("PAYLOAD", StringComparison.Ordinal) ? Ask("DUMP", "k")[0] : "";
        string ofSize = line.Replace("%", $"{size / 2}", StringComparison.Ordinal);
        TimeSpan used = TimeOf(() =>
        {
            for (int repeat = 1; repeat <= repeats && Error is null; repeat++)
            {
                string filled = ofSize.Replace("#", $"{repeat}", StringComparison.Ordinal);
                Ask([.. filled.Split(' ').Select(argument => argument == "PAYLOAD" ? payload : argument)]);
            }
        });
        return Error is null ? used.TotalMicroseconds / repeats : null;
    }

    /// <summary>Replaces all data, unless the server still has the data of this code.</summary>
    /// <param name="fill">Lua code that stores data. <c>r</c> calls a command.</param>
    /// <param name="willChange">True if the next command needs new data.</param>
    public void Store(string fill, bool willChange)
    {
        Error = null;
        if (storedFill != fill)
        {
            Ask("FLUSHALL", "SYNC");
            Ask("EVAL", $"local r = redis.call {fill}", "0");
            if (Error is not null) throw new CompareException($"{server.Name} cannot store the data: {Error}");
        }

        storedFill = willChange ? null : fill;
    }

    /// <summary>Returns the server's processor time for some requests, with the work that they leave behind.</summary>
    public TimeSpan TimeOf(Action send)
    {
        TimeSpan before = WaitUntilQuiet();
        send();
        return WaitUntilQuiet() - before;
    }

    /// <summary>Sends a command, and returns the strings of its reply.</summary>
    public List<string> Ask(params string[] command)
    {
        Send(streams[0], Encoding.Latin1.GetBytes(RespConnection.Encode(command)));
        List<string> strings = [];
        Receive(streams[0], 1, strings);
        return strings;
    }

    /// <summary>Sends pipelines from several clients. Each client waits for its replies before it sends its next pipeline.</summary>
    public void SendPipelines(byte[][] pipelines, int depth, int clients)
    {
        while (streams.Count < clients) streams.Add(Connect(port));
        for (int i = 0; i < pipelines.Length + clients; i++)
        {
            if (i >= clients) Receive(streams[i % clients], depth, strings: null);
            if (i < pipelines.Length) Send(streams[i % clients], pipelines[i]);
        }
    }

    public void Dispose() => streams.ForEach(static stream => stream.Dispose());

    private static async Task<CommandMeter> StartAsync(Workbench bench, string name, string program, CancellationToken stop)
    {
        string[] options = ["--redis-mode", "standalone", "--redis-flush"];
        GacheNodes node = await GacheNodes.StartAsync(bench, name, program, 1, stop, options: options).ConfigureAwait(false);
        return new CommandMeter(node.Processes[0], int.Parse(node.Addresses[0].Split(':')[1], CultureInfo.InvariantCulture));
    }

    private static BufferedStream Connect(int port) => new(new TcpClient("127.0.0.1", port) { NoDelay = true }.GetStream(), 64 * 1024);

    private static void Send(BufferedStream stream, byte[] commands)
    {
        stream.Write(commands);
        stream.Flush();
    }

    private void Receive(BufferedStream stream, int replies, List<string>? strings)
    {
        for (long left = replies; left > 0; left--)
        {
            string line = ReadLine(stream);
            int length = line[0] is '*' or '$' ? int.Parse(line[1..], CultureInfo.InvariantCulture) : -1;
            if (line[0] == '-') Error ??= line[1..];
            if (line[0] == '*') left += Math.Max(0, length);
            if (line[0] != '$' || length < 0) continue;
            byte[] bytes = new byte[length + 2];
            stream.ReadExactly(bytes);
            strings?.Add(Encoding.Latin1.GetString(bytes, 0, length));
        }
    }

    /// <summary>Returns the server's processor time at the end of its first quiet interval.</summary>
    private TimeSpan WaitUntilQuiet()
    {
        for (int waits = 0; ; waits++)
        {
            TimeSpan used = server.ExactProcessorTime;
            Thread.Sleep(QuietMilliseconds); // the interval that is measured
            TimeSpan then = server.ExactProcessorTime;
            if (then - used < QuietTime || waits == MaxWaits) return then;
        }
    }

    private string ReadLine(BufferedStream stream)
    {
        var line = new StringBuilder();
        for (int next; (next = stream.ReadByte()) != '\n';)
            line.Append(next >= 0 ? (char)next : throw new CompareException($"{server.Name} has closed the connection"));

        return line.ToString(0, line.Length - 1);
    }
}
