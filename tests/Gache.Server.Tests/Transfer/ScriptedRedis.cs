using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;

namespace Gache.Server.Tests.Transfer;

/// <summary>Plays a healthy Redis with the strings a and b. A test replaces single replies.</summary>
internal sealed class ScriptedRedis : IDisposable
{
    /// <summary>The reply that sends nothing.</summary>
    public const string Silence = "silence";

    private readonly TcpListener listener = new(IPAddress.Loopback, 0);

    public ScriptedRedis()
    {
        listener.Start();
        _ = AcceptAsync();
    }

    public int Port => ((IPEndPoint)listener.LocalEndpoint).Port;

    /// <summary>Returns the reply to a command line; null for the usual one, and an empty text to close the connection.</summary>
    public Func<string, string?> Replace { get; set; } = static _ => null;

    /// <summary>Returns lines of INFO that replace the usual ones.</summary>
    public Func<string> Status { get; set; } = static () => "";

    public SslServerAuthenticationOptions? Tls { get; init; }

    public bool HasScanned { get; private set; }

    public static string Bulk(string text) => $"${text.Length}\r\n{text}";

    public static string ArrayOf(params string[] items) => string.Join("\r\n", [$"*{items.Length}", .. items]);

    public void Dispose() => listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true) _ = ServeAsync(await listener.AcceptTcpClientAsync()); // it ends with the listener
    }

    private async Task ServeAsync(TcpClient client)
    {
        using (client)
        {
            client.NoDelay = true;
            await using Stream stream = Tls is null ? client.GetStream() : new SslStream(client.GetStream());
            if (stream is SslStream tls) await tls.AuthenticateAsServerAsync(Tls!);
            using var reader = new StreamReader(stream, Encoding.Latin1);
            while (await reader.ReadLineAsync() is { } head)
            {
                string[] words = new string[int.Parse(head[1..], CultureInfo.InvariantCulture)];
                for (int i = 0; i < words.Length; i++)
                {
                    char[] word = new char[int.Parse((await reader.ReadLineAsync())![1..], CultureInfo.InvariantCulture) + 2];
                    await reader.ReadBlockAsync(word);
                    words[i] = new string(word)[..^2];
                }

                string reply = Replace(string.Join(' ', words)) ?? ReplyTo(words);
                HasScanned |= words[0] == "SCAN";
                if (reply.Length == 0) return;
                if (reply != Silence) await stream.WriteAsync(Encoding.Latin1.GetBytes(reply + "\r\n"));
            }
        }
    }

    private string ReplyTo(string[] words) => words switch
    {
        ["PING"] => "+PONG",
        ["INFO", ..] => Bulk(Describe()),
        ["HELLO", ..] => ArrayOf("+mode", "+standalone", "+role", "+master"),
        ["SELECT", _] => "-ERR DB index is out of range",
        ["SCAN", ..] => ArrayOf(Bulk("0"), ArrayOf(Bulk("a"), Bulk("b"))),
        ["DBSIZE"] => ":2",
        ["TYPE", var key] => key is "a" or "b" ? "+string" : "+none",
        ["PEXPIRETIME", _] => ":-1",
        ["MEMORY", ..] => ":50",
        ["GET", _] => Bulk("v"),
        _ => "-ERR unknown command",
    };

    private string Describe()
    {
        string[] lines = [.. Status().Split(' '), "redis_mode:standalone", "run_id:1", "role:master", "# Keyspace", "db0:keys=2,expires=0"];
        return string.Join("\r\n", lines.DistinctBy(static line => line.Split(':')[0]));
    }
}
