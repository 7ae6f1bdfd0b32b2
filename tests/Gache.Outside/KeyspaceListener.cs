using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Turns all keyspace notifications of a server on, and collects them.</summary>
internal sealed class KeyspaceListener(RespClient subscriber, RespClient publisher) : IDisposable
{
    private const string Mark = "__keyevent@mark";

    public static async Task<KeyspaceListener> StartAsync(int port)
    {
        RespClient subscriber = await RespClient.OpenAsync(port);
        Assert.Equal("OK", await subscriber.AskLineAsync("CONFIG SET notify-keyspace-events EAn"));
        await subscriber.AskLineAsync("PSUBSCRIBE __keyevent@*");
        return new KeyspaceListener(subscriber, await RespClient.OpenAsync(port));
    }

    /// <summary>Returns the events since the last call. A message marks their end, because it follows the writes before it.</summary>
    public async Task<List<string>> TakeAsync()
    {
        Assert.Equal(":1", await publisher.AskAsync("PUBLISH", Mark, ""));
        List<string> events = [];
        while ((await subscriber.ReadAsync()).Split('"', 8) is var parts && parts[5] != Mark)
            events.Add($"{parts[5].Split('@')[1]} {parts[7][..^2]}");

        return events;
    }

    public void Dispose()
    {
        subscriber.Dispose();
        publisher.Dispose();
    }
}
