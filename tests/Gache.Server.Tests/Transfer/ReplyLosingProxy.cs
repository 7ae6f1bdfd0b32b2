using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Gache.Server.Tests.Transfer;

/// <summary>Passes connections on. It closes one instead of passing the reply to the first command with each mark.</summary>
internal sealed class ReplyLosingProxy : IDisposable
{
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly int serverPort;
    private readonly List<string> marks;

    public ReplyLosingProxy(int serverPort, params string[] marks)
    {
        (this.serverPort, this.marks) = (serverPort, [.. marks]);
        listener.Start();
        _ = AcceptAsync();
    }

    public string Address => listener.LocalEndpoint.ToString()!;

    /// <summary>The marks that no command had yet.</summary>
    public IReadOnlyList<string> UnusedMarks => marks;

    public void Dispose() => listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true) _ = PassAsync(await listener.AcceptTcpClientAsync()); // it ends with the listener
    }

    private async Task PassAsync(TcpClient client)
    {
        using (client)
        using (var server = new TcpClient())
        {
            await server.ConnectAsync(IPAddress.Loopback, serverPort);
            bool losesReply = false;
            await Task.WhenAny(CopyAsync(client, server, NoteMark), CopyAsync(server, client, _ => !Volatile.Read(ref losesReply)));

            bool NoteMark(string sent)
            {
                lock (marks)
                    if (marks.RemoveAll(mark => sent.Contains(mark, StringComparison.Ordinal)) > 0) Volatile.Write(ref losesReply, true);

                return true;
            }
        }
    }

    private static async Task CopyAsync(TcpClient from, TcpClient to, Func<string, bool> passes)
    {
        const int Overlap = 32; // a mark may lie in two reads
        byte[] buffer = new byte[64 * 1024];
        string text = "";
        for (int count; (count = await from.GetStream().ReadAsync(buffer)) > 0;)
        {
            text = text[Math.Max(0, text.Length - Overlap)..] + Encoding.Latin1.GetString(buffer, 0, count);
            if (!passes(text)) return;
            await to.GetStream().WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
