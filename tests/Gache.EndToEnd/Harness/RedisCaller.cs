using System.Net.Sockets;

namespace Gache.EndToEnd.Harness;

/// <summary>A Redis client that stays at one node. It connects again when that node is back, and never repeats a command.</summary>
/// <param name="node">The node.</param>
/// <param name="token">The token to log in with; null for none.</param>
internal sealed class RedisCaller(Node node, string? token = null) : IDisposable
{
    /// <summary>Stands for each reply that is missing because the connection was lost.</summary>
    public const string Lost = "-outcome unknown: the connection was lost";

    private RespClient? connection;

    /// <summary>Returns true if a reply says that the command was not executed, and may succeed later.</summary>
    public static bool IsRefusal(string reply) => reply.Split(' ')[0] is "-CLUSTERDOWN" or "-TRYAGAIN" or "-NOTAPPLIED" or "-LOADING";

    /// <summary>Returns true if a reply says that the command may have been executed.</summary>
    public static bool IsUnknown(string reply) => reply[0] == '-' && reply.Contains("outcome unknown", StringComparison.Ordinal);

    /// <summary>Connects and logs in, if necessary. Returns false while the node is down or does not know the users yet.</summary>
    public async Task<bool> TryConnectAsync()
    {
        if (connection is not null) return true;
        try
        {
            connection = await RespClient.OpenAsync(node.Port);
            connection.Patience = Wait.Deadline;
            string reply = token is null ? "OK" : await connection.AskAsync("AUTH", token);
            if (reply == "OK") return true;
            Assert.True(IsRefusal(reply), $"{node.Name} refuses the login: {reply}");
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // The node is down.
        }

        Dispose();
        return false;
    }

    /// <summary>Sends commands whose arguments have no spaces as one pipeline, and returns their replies. Connect first.</summary>
    public async Task<string[]> AskAsync(params string[] commands)
    {
        string[] replies = [.. commands.Select(static _ => Lost)];
        try
        {
            await connection!.SendAllAsync([.. commands.Select(static command => RespClient.Encode(command.Split(' ')))]);
            for (int i = 0; i < replies.Length; i++) replies[i] = await connection.ReadAsync();
        }
        catch (IOException)
        {
            Dispose();
        }

        return replies;
    }

    /// <summary>Reads a subscriber's next message. Connect first.</summary>
    public async Task<string> ReadAsync()
    {
        try
        {
            return await connection!.ReadAsync();
        }
        catch (IOException)
        {
            Dispose();
            return Lost;
        }
    }

    /// <summary>Sends commands that may be repeated until none of them fails, and returns their replies.</summary>
    public Task<string[]> RepeatAsync(params string[] commands) => Wait.ForAsync($"{node.Name} answers {commands[0]}", async () =>
        await TryConnectAsync() && await AskAsync(commands) is var replies && !replies.Any(reply => IsRefusal(reply) || IsUnknown(reply))
            ? replies
            : null);

    /// <summary>Closes the connection.</summary>
    public void Dispose()
    {
        connection?.Dispose();
        connection = null;
    }
}
