using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Gache.Outside.LargeCommands;

/// <summary>The part of a reply that both servers must agree on.</summary>
internal enum Agreement
{
    /// <summary>Every byte.</summary>
    Exact,

    /// <summary>The elements of each array, in any order.</summary>
    AnyOrder,

    /// <summary>The pairs of each array, in any order.</summary>
    AnyOrderOfPairs,

    /// <summary>The types, and the lengths of arrays. The content depends on chance, the clock or the server's memory.</summary>
    Shape,
}

/// <summary>A reply, without its content.</summary>
/// <param name="FirstLine">Its first line.</param>
/// <param name="Hash">The hash of the part that must agree.</param>
/// <param name="Time">The time from sending until its first line.</param>
internal readonly record struct Digest(string FirstLine, int Hash, TimeSpan Time);

/// <summary>A client that hashes replies as they arrive, so that millions of elements take little time and memory.</summary>
internal sealed class DigestClient(int port) : IDisposable
{
    private const int TimeoutMilliseconds = 120_000;

    private TcpClient? tcp;
    private byte[] buffer = new byte[1 << 20];
    private int at;
    private int end;

    /// <summary>Sends a command. A lost connection gives an error, and the next command gets a new one.</summary>
    public Digest Ask(byte[] command, Agreement agreement)
    {
        var clock = Stopwatch.StartNew();
        try
        {
            tcp ??= new TcpClient("127.0.0.1", port) { ReceiveTimeout = TimeoutMilliseconds, SendTimeout = TimeoutMilliseconds };
            tcp.GetStream().Write(command);
            ReadOnlySpan<byte> line = ReadLine();
            clock.Stop();
            return new Digest(Encoding.UTF8.GetString(line), HashFrom(line, agreement), clock.Elapsed);
        }
        catch (Exception fault) when (fault is IOException or SocketException)
        {
            tcp?.Dispose();
            (tcp, at, end) = (null, 0, 0);
            return new Digest($"-{fault.Message}", 0, clock.Elapsed);
        }
    }

    public void Dispose() => tcp?.Dispose();

    private int HashFrom(ReadOnlySpan<byte> line, Agreement agreement)
    {
        byte type = line[0];
        int length = type is (byte)'*' or (byte)'$' ? int.Parse(line[1..], CultureInfo.InvariantCulture) : 0;
        if (type == '*') return HashOfArray(length, agreement);
        ReadOnlySpan<byte> content = type == '$' && length >= 0 ? Read(length) : line;
        var hash = default(HashCode);
        hash.Add(length < 0 ? 0 : type);
        if (agreement != Agreement.Shape) hash.AddBytes(content);
        return hash.ToHashCode();
    }

    private int HashOfArray(int length, Agreement agreement)
    {
        int sum = 0, inOrder = agreement switch { Agreement.AnyOrder => 1, Agreement.AnyOrderOfPairs => 2, _ => length };
        for (int i = 1, group = 0; i <= length; i++)
        {
            group = HashCode.Combine(group, HashFrom(ReadLine(), agreement));
            if (i % inOrder == 0 || i == length) (sum, group) = (unchecked(sum + group), 0);
        }

        return HashCode.Combine(length, sum);
    }

    private ReadOnlySpan<byte> ReadLine()
    {
        int length;
        while ((length = buffer.AsSpan(at, end - at).IndexOf((byte)'\r')) < 0) Receive();
        return Read(length);
    }

    /// <summary>Takes bytes, and the end of their line.</summary>
    private ReadOnlySpan<byte> Read(int length)
    {
        while (end - at < length + 2) Receive();
        at += length + 2;
        return buffer.AsSpan(at - length - 2, length);
    }

    private void Receive()
    {
        buffer.AsSpan(at, end - at).CopyTo(buffer);
        (at, end) = (0, end - at);
        if (end == buffer.Length) Array.Resize(ref buffer, 2 * end);
        end += tcp!.GetStream().ReadAtLeast(buffer.AsSpan(end), 1);
    }
}
