using System.Text;
using Gache.Compare.Wires;

namespace Gache.Compare.Network.Clusters;

/// <summary>A client for gache and Redis.</summary>
/// <param name="connection">The connection, which this client closes.</param>
/// <param name="waitsForSync">Whether each <c>SET</c> has a <c>WAITAOF 1 1</c> behind it, in the same packet.</param>
internal sealed class RespKeyClient(RespConnection connection, bool waitsForSync) : IKeyClient
{
    private const string Ok = "+OK\r\n";

    // One replica must answer, and both may.
    private static readonly Wait None = new("", [Ok]);
    private static readonly Wait ForReceipt = new(RespConnection.Encode("WAIT", "1", "0"), [$"{Ok}:1\r\n", $"{Ok}:2\r\n"]);
    private static readonly Wait ForSync =
        new(RespConnection.Encode("WAITAOF", "1", "1", "0"), [$"{Ok}*2\r\n:1\r\n:1\r\n", $"{Ok}*2\r\n:1\r\n:2\r\n"]);

    public Task WriteAsync(string key, string value, CancellationToken stop) => SetAsync(key, value, waitsForSync ? ForSync : None, stop);

    /// <summary>Sends <c>SET</c> with <c>WAIT 1</c> behind it.</summary>
    public Task WriteAndWaitAsync(string key, string value, CancellationToken stop) => SetAsync(key, value, ForReceipt, stop);

    public async Task<bool> HasAsync(string key, string value, CancellationToken stop) =>
        await connection.AskAsync(["GET", key], stop).ConfigureAwait(false) == $"${value.Length}\r\n{value}\r\n";

    /// <summary>Sends a command whose reply must be this number.</summary>
    public async Task ExpectAsync(long number, string[] command, CancellationToken stop)
    {
        string reply = await connection.AskAsync(command, stop).ConfigureAwait(false);
        if (reply != $":{number}\r\n") throw new CompareException($"{command[0]} is answered with {reply.Trim()} instead of {number}");
    }

    public void Dispose() => connection.Dispose();

    private async Task SetAsync(string key, string value, Wait wait, CancellationToken stop)
    {
        byte[] request = Encoding.ASCII.GetBytes(RespConnection.Encode("SET", key, value) + wait.Command);
        await connection.SendAsync(request, stop).ConfigureAwait(false);
        string replies = "";
        while (!wait.RightReplies.Contains(replies))
        {
            if (replies is not ("" or Ok)) throw new CompareException($"SET {key} is answered with {replies}");
            replies += Encoding.ASCII.GetString((await connection.ReceiveAsync(stop).ConfigureAwait(false)).Span);
        }
    }

    /// <summary>An encoded command that follows a <c>SET</c>, and the right replies to the two.</summary>
    private sealed record Wait(string Command, string[] RightReplies);
}
