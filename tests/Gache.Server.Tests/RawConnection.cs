using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Server.Tests.Applications;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>An answer as it arrived on the connection.</summary>
internal sealed record RawAnswer(int Status, string Head, Dictionary<string, string> Headers, byte[] Body)
{
    public string Text => Encoding.UTF8.GetString(Body);

    public string? this[string header] => Headers.GetValueOrDefault(header);
}

/// <summary>Sends bytes to a port and reads the answer. It uses no HTTP client, which would correct the request.</summary>
internal sealed class RawConnection : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly CancellationTokenSource patience = new(Patience);
    private readonly List<byte> unread = [];
    private readonly byte[] buffer = new byte[16 * 1024];

    public static async Task<RawConnection> OpenAsync(IPEndPoint to)
    {
        var connection = new RawConnection();
        await connection.socket.ConnectAsync(to, connection.patience.Token);
        return connection;
    }

    public Task SendAsync(string latin1) => SendAsync(Encoding.Latin1.GetBytes(InsideApplication.WithLogin(latin1)));

    public async Task SendAsync(byte[] bytes)
    {
        for (int sent = 0; sent < bytes.Length;)
            sent += await socket.SendAsync(bytes.AsMemory(sent), patience.Token);
    }

    /// <summary>Tells the server that no more bytes follow.</summary>
    public void CloseSending() => socket.Shutdown(SocketShutdown.Send);

    /// <summary>Reads one answer. An interim answer (100) counts as one.</summary>
    public async Task<RawAnswer> ReadAsync(bool isHead = false)
    {
        int end;
        while ((end = IndexOfHeadEnd()) < 0)
        {
            if (!await FillAsync()) throw new EndOfStreamException("closed before an answer: " + Encoding.Latin1.GetString([.. unread]));
        }

        string head = Encoding.Latin1.GetString([.. unread[..end]]);
        unread.RemoveRange(0, end + 4);
        string[] lines = head.Split("\r\n");
        int status = int.Parse(lines[0].Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);
        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (string line in lines[1..]) headers.Add(line[..line.IndexOf(':', StringComparison.Ordinal)], line[(line.IndexOf(':', StringComparison.Ordinal) + 1)..].Trim());

        byte[] body = [];
        if (!isHead && status is not (100 or 204 or 304)) body = await ReadBodyAsync(headers);
        return new RawAnswer(status, head, headers, body);
    }

    /// <summary>Returns whether the other side closes the connection without sending anything more.</summary>
    public async Task<bool> IsClosedAsync()
    {
        try
        {
            return unread.Count == 0 && !await FillAsync();
        }
        catch (SocketException)
        {
            return true; // a reset also closes the connection
        }
    }

    /// <summary>Waits for the first bytes of an answer without consuming them.</summary>
    public async Task BeginsAsync() => Assert.True(await FillAsync());

    /// <summary>Returns all bytes until the connection is closed.</summary>
    public async Task<byte[]> ReadToEndAsync()
    {
        try
        {
            while (await FillAsync())
            {
                // reads on until the end
            }
        }
        catch (SocketException)
        {
            // a reset is also an end
        }

        return Take(unread.Count);
    }

    public void Dispose()
    {
        socket.Dispose();
        patience.Dispose();
    }

    private async Task<byte[]> ReadBodyAsync(Dictionary<string, string> headers)
    {
        if (headers.TryGetValue("Content-Length", out string? length))
        {
            int count = int.Parse(length, System.Globalization.CultureInfo.InvariantCulture);
            while (unread.Count < count) Assert.True(await FillAsync(), "closed within a body");
            return Take(count);
        }

        if (headers.GetValueOrDefault("Transfer-Encoding") == "chunked")
        {
            List<byte> whole = [];
            while (true)
            {
                int line;
                while ((line = unread.IndexOf((byte)'\n')) < 0) Assert.True(await FillAsync());
                int size = Convert.ToInt32(Encoding.Latin1.GetString([.. unread[..line]]).Trim(), 16);
                Take(line + 1);
                while (unread.Count < size + 2) Assert.True(await FillAsync());
                whole.AddRange(Take(size));
                Take(2);
                if (size == 0) return [.. whole];
            }
        }

        while (await FillAsync())
        {
            // reads until the connection is closed
        }

        return Take(unread.Count);
    }

    private byte[] Take(int count)
    {
        byte[] taken = [.. unread[..count]];
        unread.RemoveRange(0, count);
        return taken;
    }

    private async Task<bool> FillAsync()
    {
        int count = await socket.ReceiveAsync(buffer, patience.Token);
        unread.AddRange(buffer.AsSpan(0, count));
        return count > 0;
    }

    private int IndexOfHeadEnd()
    {
        for (int at = 0; at + 3 < unread.Count; at++)
            if (unread[at] == '\r' && unread[at + 1] == '\n' && unread[at + 2] == '\r' && unread[at + 3] == '\n') return at;

        return -1;
    }
}
