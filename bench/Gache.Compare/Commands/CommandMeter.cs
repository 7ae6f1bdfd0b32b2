using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Commands;

/// <summary>Sends one command at a time to a server, and measures the processor time that the server needs for it.</summary>
internal sealed class CommandMeter(MeasuredServer server, int port) : IDisposable
{
    private const int QuietMilliseconds = 10;
    private const int MaxWaits = 500;

    /// <summary>A server that needs less than this in <see cref="QuietMilliseconds"/> has finished its work in the background.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(0.5);

    private readonly BufferedStream stream = new(new TcpClient("127.0.0.1", port) { NoDelay = true }.GetStream(), 64 * 1024);
    private (CommandCases Cases, int Size)? stored;

    /// <summary>The first error since the last measurement began, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>Returns the microseconds for one command and the work that it leaves behind; null after an error.</summary>
    /// <param name="cases">The data.</param>
    /// <param name="size">The size of the data.</param>
    /// <param name="line">The command.</param>
    /// <param name="repeats">How often it is sent.</param>
    /// <param name="writes">True if the next command needs new data.</param>
    public double? Measure(CommandCases cases, int size, string line, int repeats, bool writes)
    {
        Error = null;
        if (stored != (cases, size))
        {
            Ask("FLUSHALL", "SYNC");
            Ask("EVAL", $"local r, n = redis.call, {size} {cases.Fill}", "0");
            if (Error is not null) throw new CompareException($"{server.Name} cannot store the {cases.Name}: {Error}");
        }

        stored = writes ? null : (cases, size);
        string payload = line.Contains("PAYLOAD", StringComparison.Ordinal) ? Ask("DUMP", "k")[0] : "";
        TimeSpan before = WaitUntilQuiet();
        for (int repeat = 1; repeat <= repeats && Error is null; repeat++)
        {
            string filled = line.Replace("#", $"{repeat}", StringComparison.Ordinal).Replace("%", $"{size / 2}", StringComparison.Ordinal);
            Ask([.. filled.Split(' ').Select(argument => argument == "PAYLOAD" ? payload : argument)]);
        }

        return Error is null ? (WaitUntilQuiet() - before).TotalMicroseconds / repeats : null;
    }

    /// <summary>Sends a command, and returns the strings of its reply.</summary>
    public List<string> Ask(params string[] command)
    {
        stream.Write(Encoding.Latin1.GetBytes(RespConnection.Encode(command)));
        stream.Flush();
        List<string> strings = [];
        for (long left = 1; left > 0; left--)
        {
            string line = ReadLine();
            int length = line[0] is '*' or '$' ? int.Parse(line[1..], CultureInfo.InvariantCulture) : -1;
            if (line[0] == '-') Error ??= line[1..];
            if (line[0] == '*') left += Math.Max(0, length);
            if (line[0] != '$' || length < 0) continue;
            byte[] bytes = new byte[length + 2];
            stream.ReadExactly(bytes);
            strings.Add(Encoding.Latin1.GetString(bytes, 0, length));
        }

        return strings;
    }

    public void Dispose() => stream.Dispose();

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

    private string ReadLine()
    {
        var line = new StringBuilder();
        for (int next; (next = stream.ReadByte()) != '\n';)
            line.Append(next >= 0 ? (char)next : throw new CompareException($"{server.Name} has closed the connection"));

        return line.ToString(0, line.Length - 1);
    }
}
